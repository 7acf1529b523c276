/* The cold index: abridged headers, the format of entries, conversion, garbage collection and eviction. */
#include "node/mailbox/search/cold/cold_index.h"
#include "protocol/mime/pick.h"
#include "tests/unit/store/support_cold.h"

#include <unistd.h>

enum { BODIES = 20, NOISE_FIRST = 100, NOISE_ENTRIES = 160 /* two full segments, and a part of a third */ };

static const struct slice preview = SLICE_LITERAL("Dear Ann");
static const struct slice no_summary;
static struct cold_bucket bucket;
static struct cold_node node;
static struct services services;
static struct metrics *metrics;
static struct cold_index *x;
static struct buf bulky;

/* ---- entries ---- */

static void random_header(struct buf *out, unsigned *seed)
{
    static const char *const pieces[] = {"\r\nReceived:",
                                         "\nreceived :",
                                         "\r\nARC-Seal: ",
                                         "\r\nX-Info:",
                                         "\r\nSubject:",
                                         "\r\nDKIM-Signature: ",
                                         "\r\nReceived-SPF: ",
                                         "\r\nno field",
                                         "\r\n\t",
                                         "\n ",
                                         "\r",
                                         " ",
                                         ":",
                                         "0123456789012345678901234567890123456789012345678901234567890123456789"};
    buf_append_str(out, "Received: first");
    while (buf_len(out) < 4000) {
        *seed = *seed * 1664525U + 1013904223U;
        buf_append_str(out, pieces[(*seed >> 16) % (sizeof pieces / sizeof *pieces)]);
    }
}

static bool is_named(void *arg, struct slice name)
{
    return slice_ieq(*(struct slice *)arg, name);
}

static bool field_is_equal(struct slice a, struct slice b, struct slice name)
{
    struct buf picked[2] = {0};
    for (unsigned i = 0; i < 2; i++) {
        struct pick p = {.names = &name, .name_n = 1, .listed = true};
        pick_feed(&p, i ? a : b, &picked[i]);
        pick_close(&p);
    }
    bool is_equal = slice_eq(buf_slice(&picked[0]), buf_slice(&picked[1]));
    buf_close(&picked[0]);
    buf_close(&picked[1]);
    return is_equal;
}

static void a_field_is_exact_or_refused(void **state)
{
    enum { LISTED = 3 };
    static const char *const names[] = {"Subject", "DKIM-Signature", "Received-SPF", "Received", "ARC-Seal", "X-Info"};
    (void)state;
    for (unsigned round = 0, seed = 1; round < 300; round++) {
        struct buf header = {0};
        struct buf encoded = {0};
        struct cold_entry e;
        random_header(&header, &seed);
        cold_entry_encode(buf_slice(&header), preview, no_summary, &encoded);
        assert_true(cold_entry_decode(buf_slice(&encoded), no_summary, &e));
        assert_int_equal(e.header->n, buf_len(&header));
        assert_false(cold_header_suffices(bytes_slice(e.header), NULL));
        for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
            struct slice name = slice_str(names[i]);
            bool suffices =
                cold_header_suffices(bytes_slice(e.header), &(struct read_hint){.needs_field = is_named, .arg = &name});
            assert_int_equal(suffices, field_is_equal(bytes_slice(e.header), buf_slice(&header), name));
            assert_true(suffices || i >= LISTED);
        }
        cold_entry_close(&e);
        buf_close(&header);
        buf_close(&encoded);
    }
}

static void version_1_is_read(void **state)
{
    uint8_t golden[] = {0x01, 0x2f, 0x00, 0x00, 0x00, 0x08, 0x00, 0x43, 0x2f, 0x13, 0xa1, 0xc5, 0x68,
                        0x05, 0x56, 0x7b, 0x40, 0xc9, 0x3a, 0xb1, 0x48, 0xc1, 0x31, 0x2f, 0x0f, 0x00};
    struct cold_entry e;
    (void)state;
    assert_true(cold_entry_decode(slice_make(golden, sizeof golden), no_summary, &e));
    assert_true(
        slice_eq(bytes_slice(e.header), SLICE_LITERAL("List-Unsubscribe-Post: x\r\nMIME-Version: 1.0\r\n\r\n")));
    assert_true(slice_eq(bytes_slice(e.preview), preview));
    cold_entry_close(&e);
    for (size_t n = 0; n < sizeof golden; n++)
        assert_false(cold_entry_decode(slice_make(golden, n), no_summary, &e));
    for (size_t i = 0; i < 7; i++) { /* the version and the lengths */
        golden[i]++;
        assert_false(cold_entry_decode(slice_make(golden, sizeof golden), no_summary, &e));
        golden[i]--;
    }
}

static void version_2_is_read(void **state)
{
    uint8_t golden[] = {0x02, 0x62, 0x00, 0x00, 0x00, 0x08, 0x00, 0x3c, 0xb2, 0x80, 0xed, 0x14, 0x06, 0x25, 0x01,
                        0xd4, 0x31, 0xee, 0x4f, 0xbd, 0xfd, 0xa6, 0xdc, 0x75, 0xe7, 0xe0, 0x86, 0x28, 0xe4, 0x96,
                        0x69, 0xe8, 0x83, 0xa7, 0x81, 0x7a, 0xb4, 0x80, 0xc1, 0xa1, 0x1e, 0x3d, 0x13, 0xd5, 0x17,
                        0x14, 0xda, 0xda, 0x82, 0x6c, 0x70, 0x49, 0x4d, 0x2c, 0x52, 0x70, 0xcc, 0xcb, 0x03, 0x00};
    const struct slice summary = SLICE_LITERAL("\x02<1234567890@example.org>");
    const struct slice header = SLICE_LITERAL("Received:\x7f\x7f\x7f\r\nMessage-ID: <1234567890@example.org>\r\n"
                                              "Thread-Index: AdQx7k+9/abcdefghijklmnopq==\r\n\r\n");
    struct cold_entry e;
    (void)state;
    assert_true(cold_entry_decode(slice_make(golden, sizeof golden), summary, &e));
    assert_true(slice_eq(bytes_slice(e.header), header));
    assert_true(slice_eq(bytes_slice(e.preview), preview));
    cold_entry_close(&e);
    assert_false(cold_entry_decode(slice_make(golden, sizeof golden), no_summary, &e));
    assert_false(
        cold_entry_decode(slice_make(golden, sizeof golden), SLICE_LITERAL("\x02<1234567891@example.org>"), &e));
    for (size_t n = 0; n < sizeof golden; n++)
        assert_false(cold_entry_decode(slice_make(golden, n), summary, &e));
    for (size_t i = 0; i < 14; i++) { /* up to the length of the second run */
        golden[i] += 2;
        assert_false(cold_entry_decode(slice_make(golden, sizeof golden), summary, &e));
        golden[i] -= 2;
    }
}

static void both_versions_give_the_same_entry(void **state)
{
    static const char *const pieces[] = {"\x7f",           "=",        "\r\n ", "a", "AdQx7k+9/abcdefghijklmn",
                                         "\r\nReceived: ", "\r\nTo: ", "@"};
    (void)state;
    for (unsigned round = 0, seed = 1; round < 500; round++) {
        struct buf text = {0};
        struct cold_entry e[2];
        while (buf_len(&text) < 2 + round * round / 20) {
            seed = seed * 1664525U + 1013904223U;
            buf_append_str(&text, pieces[(seed >> 16) % (sizeof pieces / sizeof *pieces)]);
        }
        const struct slice header = buf_slice(&text), shown = slice_first(slice_from(header, 1), round % 60);
        for (unsigned i = 0; i < 2; i++) {
            struct buf encoded = {0};
            const struct slice summary = i ? slice_from(header, header.n / 4) : no_summary;
            cold_entry_encode(header, shown, summary, &encoded);
            assert_true(cold_entry_decode(buf_slice(&encoded), summary, &e[i]));
            buf_close(&encoded);
        }
        assert_true(slice_eq(bytes_slice(e[0].header), bytes_slice(e[1].header)));
        assert_true(slice_eq(bytes_slice(e[1].preview), shown));
        cold_entry_close(&e[0]);
        cold_entry_close(&e[1]);
        buf_close(&text);
    }
}

/* ---- the index ---- */

static void index_stop(void)
{
    cold_index_close(&x);
    if (metrics)
        metrics_free(&metrics);
}

static void reopen(uint64_t reserve)
{
    index_stop();
    metrics = metrics_new();
    x = cold_index_open(&services, node.f.dir, reserve, metrics);
}

static int setup(void **state)
{
    (void)state;
    cold_bucket_init(&bucket);
    cold_node_open(&node, &bucket, NULL);
    cold_append(&node, 0, BODIES, true);
    assert_int_equal(cold_run(&node), 0);
    services = (struct services){.store = node.f.s, .blobs = node.blobs->log};
    random_header(&bulky, &(unsigned){1});
    reopen(0);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    index_stop();
    buf_close(&bulky);
    cold_node_close(&node);
    cold_bucket_close(&bucket);
    return 0;
}

static void put(unsigned i, struct slice header)
{
    struct body_hash hash = cold_hash(i);
    cold_index_throttle(x);
    cold_index_put(x, &hash, header, preview);
}

static enum form { MISSING, WHOLE, ABRIDGED } form_of(unsigned i)
{
    struct body_hash hash = cold_hash(i);
    struct cold_entry e;
    if (!cold_index_get(x, &hash, &e))
        return MISSING;
    assert_true(slice_eq(bytes_slice(e.preview), preview));
    bool is_whole = cold_header_suffices(bytes_slice(e.header), NULL);
    cold_entry_close(&e);
    return is_whole ? WHOLE : ABRIDGED;
}

/* Entries of bodies that the state does not know. */
static void segments_fill(void)
{
    struct bytes *noise = cold_body(COLD_LARGE + COLD_HEADER_MAX / 1024);
    for (unsigned i = 0; i < NOISE_ENTRIES; i++)
        put(NOISE_FIRST + i, bytes_slice(noise));
    bytes_unref(&noise);
    reopen(0);
}

static void collect(void)
{
    segments_fill();
    while (cold_index_collect(x))
        continue;
}

static bool has_version_1(unsigned i)
{
    struct body_hash key = cold_hash(i);
    struct blob_log *log;
    key.b[0] ^= 1;
    index_stop();
    assert_int_equal(blob_open(path_in(node.f.dir, "cold-index/headers"),
                               &(struct blob_options){.segment_bytes = 1 << 22}, &log, &node.e),
                     0);
    bool has = blob_has(log, &key);
    blob_close(&log);
    reopen(0);
    return has;
}

/* Stores a body with that summary, and moves it to the bucket. */
static void message_add(unsigned i, const char *summary)
{
    node.summary = slice_str(summary);
    node.policy.pack_min = 1;
    cold_append(&node, i, i + 1, true);
    assert_int_equal(cold_run(&node), 0);
}

static void a_message_with_a_summary_gets_version_2(void **state)
{
    (void)state;
    message_add(BODIES, "first");
    put(BODIES, buf_slice(&bulky));
    put(0, buf_slice(&bulky));
    assert_true(!has_version_1(BODIES) && has_version_1(0));
    collect();
    assert_true(form_of(BODIES) == ABRIDGED && form_of(0) == ABRIDGED);
}

static void a_message_can_return_with_another_summary(void **state)
{
    const struct body_hash hash = cold_hash(BODIES);
    (void)state;
    message_add(BODIES, "first");
    put(BODIES, buf_slice(&bulky));
    assert_true(cold_index_has(x, &hash));
    cold_expunge(&node, "21");
    message_add(BODIES, "other");
    assert_false(cold_index_has(x, &hash));
    assert_int_equal(form_of(BODIES), MISSING);
    put(BODIES, buf_slice(&bulky));
    collect();
    assert_int_equal(form_of(BODIES), ABRIDGED);
}

static void purged_mail_is_collected(void **state)
{
    (void)state;
    put(0, buf_slice(&bulky));
    put(1, buf_slice(&bulky));
    put(2, SLICE_LITERAL("Received: a short header stays whole\r\n\r\n"));
    cold_expunge(&node, "1:2");
    collect();
    assert_int_equal(form_of(0), MISSING);
    assert_int_equal(form_of(1), MISSING);
    assert_int_equal(form_of(2), WHOLE);
}

static void the_oldest_are_evicted_when_space_is_short(void **state)
{
    const uint64_t reserve = (uint64_t)1 << 55;
    (void)state;
    put(0, buf_slice(&bulky));
    segments_fill();
    reopen(reserve);
    services.texts_bytes = 3 * reserve; /* that index gives way first */
    assert_int_equal(cold_index_trim(x), 0);
    services.texts_bytes = 0;
    assert_true(cold_index_trim(x) > 0);
    assert_int_equal(form_of(0), MISSING);
    assert_int_not_equal(form_of(NOISE_FIRST + NOISE_ENTRIES / 2), MISSING);
    assert_true(cold_index_trim(x) > 0);
    assert_int_equal(cold_index_trim(x), 0);
    assert_int_not_equal(form_of(NOISE_FIRST + NOISE_ENTRIES - 1), MISSING);
}

static void a_failed_write_is_reported(void **state)
{
    (void)state;
    reopen((uint64_t)1 << 55);
    assert_int_equal(cold_index_failure_take(x), 0);
    put(0, buf_slice(&bulky));
    int rc = 0;
    for (unsigned ms = 0; ms < 30000 && !(rc = cold_index_failure_take(x)); ms++)
        usleep(1000);
    assert_int_equal(rc, ERR_NOSPACE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_field_is_exact_or_refused),
        cmocka_unit_test(version_1_is_read),
        cmocka_unit_test(version_2_is_read),
        cmocka_unit_test(both_versions_give_the_same_entry),
        cmocka_unit_test_setup_teardown(a_message_with_a_summary_gets_version_2, setup, teardown),
        cmocka_unit_test_setup_teardown(a_message_can_return_with_another_summary, setup, teardown),
        cmocka_unit_test_setup_teardown(purged_mail_is_collected, setup, teardown),
        cmocka_unit_test_setup_teardown(the_oldest_are_evicted_when_space_is_short, setup, teardown),
        cmocka_unit_test_setup_teardown(a_failed_write_is_reported, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
