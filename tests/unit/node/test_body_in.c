/* A message on its way in: whatever the portions, the same comes of it; it stops when the pool is slow, counts in the budget,
 * and leaves nothing behind. */
#include "node/transport/delivery/body_in.h"

#include "node/backend.h"
#include "node/mailbox/mailstore/mailstore.h"
#include "protocol/mime/binary.h"
#include "protocol/mime/summary.h"
#include "protocol/mime/text.h"
#include "tests/unit/support_folder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

enum { BUDGET = 8 << 20, LARGE = 1000000, PART = 60000 };

/* A worker without its thread: this one runs its loop. */
struct bench {
    const char *folder;
    struct services services;
    struct loop loop;
    struct backend *backend;
    struct backend_client client;
    unsigned rooms;
    bool ended;
    struct body_ending ending;
};

static void on_room(void *arg)
{
    ((struct bench *)arg)->rooms++;
}

static void on_ended(struct body_ending *e)
{
    container_of(e, struct bench, ending)->ended = true;
}

static int bench_open(void **state)
{
    struct bench *b = mem_zalloc(sizeof *b);
    struct err_detail e;
    b->folder = folder_make();
    assert_int_equal(loop_init(&b->loop, "test"), 0);
    assert_int_equal(blob_open(b->folder, &(struct blob_options){.no_sync = true}, &b->services.blobs, &e), 0);
    b->services.compute = compute_new(2);
    b->services.budget = budget_new(BUDGET);
    b->backend = backend_new(&b->services, &b->loop);
    b->client.account = 7;
    b->ending.done = on_ended;
    *state = b;
    return 0;
}

static int bench_close(void **state)
{
    struct bench *b = *state;
    compute_free(&b->services.compute); /* what it had comes home */
    while (task_queue_run(&b->loop.queue))
        continue;
    assert_int_equal(budget_used(b->services.budget), 0);
    blob_close(&b->services.blobs);
    shell_in(b->folder, "! ls bodies | grep part"); /* nothing is left of what was not finished */
    folder_remove(b->folder);
    budget_free(&b->services.budget);
    backend_free(&b->backend);
    loop_close(&b->loop);
    mem_free(b);
    return 0;
}

static void turn(struct bench *b)
{
    uv_run(&b->loop.uv, UV_RUN_ONCE);
}

static struct body_in *begin(struct bench *b, unsigned ours)
{
    struct body_in_config c = {.client = &b->client, .ours = ours, .delivery = true, .room = on_room, .arg = b};
    return backend_body_begin(b->backend, &c);
}

/* As a session does it: stops when it is full, until there is room. */
static void feed(struct bench *b, struct body_in *in, struct slice octets, size_t portion)
{
    for (; octets.n > 0; octets = slice_from(octets, portion)) {
        unsigned rooms = b->rooms;
        if (!backend_body_feed(in, slice_first(octets, portion)))
            while (b->rooms == rooms)
                turn(b);
    }
}

static struct buf message(size_t n)
{
    struct buf text = {0};
    buf_append_str(&text,
                   "Received: ours\r\nSubject: s\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\n");
    for (unsigned i = 0; buf_len(&text) < n; i++)
        buf_printf(&text, i % 100 ? "%u\r\n" : "--b\r\nContent-ID: %u\r\n\r\n", i * 2654435761u);
    buf_truncate(&text, n);
    return text;
}

static void on_appended(struct task *t)
{
    container_of(t, struct blob_append, task)->home = NULL;
}

static struct bytes *body_of(struct bench *b)
{
    struct bytes *body;
    struct blob_append a = {.task.run = on_appended, .home = &b->loop.queue, .draft = b->ending.draft};
    if (a.draft) {
        blob_draft_until(a.draft, 1);
        blob_append(b->services.blobs, &a);
        while (a.home)
            turn(b);
        assert_int_equal(a.status, 0);
        assert_int_equal(blob_read(b->services.blobs, &b->ending.result.name, &body), 0);
    } else {
        assert_int_equal(blob_decode(bytes_slice(b->ending.result.record), true, &body), 0);
    }
    return body;
}

/* came: what makes it the same message when it comes again */
static void expect_both(struct bench *b, struct slice text, struct slice octets_came)
{
    struct stage_result *r = &b->ending.result;
    struct body_hash name = body_hash_of(text);
    struct fingerprint expected = {};
    fingerprint_key_set(&expected, (uint8_t[FINGERPRINT_KEY_SIZE]){}); /* the bench is no member of a cluster */
    fingerprint_feed(&expected, octets_came);
    struct body_hash came = fingerprint_end(&expected);
    struct buf summary = {0};
    assert_int_equal(b->ending.status, 0);
    assert_true(body_hash_eq(&r->name, &name) && body_hash_eq(&r->came, &came));
    mime_summary_build(text, &summary);
    assert_true(slice_eq(buf_slice(&r->summary), buf_slice(&summary)));
    struct bytes *body = body_of(b);
    assert_true(slice_eq(bytes_slice(body), text));
    bytes_unref(&body);
    buf_close(&summary);
}

static void expect_made(struct bench *b, struct slice text, unsigned ours)
{
    expect_both(b, text, slice_from(text, ours));
}

static void end(struct bench *b, struct body_in *in, bool here)
{
    b->ended = false;
    b->ending = (struct body_ending){.done = on_ended};
    body_in_end(in, &b->ending, here, true);
    assert_false(b->ended);
    while (!b->ended)
        turn(b);
}

static void any_portions(void **state)
{
    static const size_t sizes[] = {
        20, 5000, BLOB_BLOCK, BLOB_BLOCK + 1, BODY_IN_SMALL, BODY_IN_SMALL + 1, 3 * BLOB_BLOCK, LARGE};
    static const size_t portions[] = {997, 65536, LARGE};
    struct bench *b = *state;
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++)
        for (size_t k = 0; k < sizeof portions / sizeof *portions; k++)
            for (unsigned here = 0; here < 2; here++) {
                struct buf text = message(sizes[i]);
                struct body_in *in = begin(b, 16);
                feed(b, in, buf_slice(&text), portions[k]);
                assert_int_equal(body_in_size(in), sizes[i]);
                end(b, in, here);
                expect_made(b, buf_slice(&text), 16);
                assert_int_equal(b->ending.whole != NULL, sizes[i] <= BLOB_BLOCK);
                assert_true(b->ending.draft || budget_used(b->services.budget) > 0);
                body_in_free(&in);
                assert_int_equal(budget_used(b->services.budget), 0);
                buf_close(&text);
            }
}

/* Amid a message, with a piece of it at the pool or not. */
static void abandoned(void **state)
{
    struct bench *b = *state;
    struct buf text = message(LARGE);
    for (size_t n = 1; n < LARGE; n = n * 3 + 1) {
        struct body_in *in = begin(b, 0);
        backend_body_feed(in, slice_first(buf_slice(&text), n));
        backend_body_abandon(&in);
        assert_null(in);
    }
    buf_close(&text);
}

/* What is over the budget is dropped at once, and its octets are taken without being kept. */
static void over_budget(void **state)
{
    struct bench *b = *state;
    struct buf text = message(LARGE);
    struct body_in *in[2 * BUDGET / PART], *small = begin(b, 0);
    random_bytes(text.base, LARGE); /* does not pack */
    for (unsigned i = 0; i < 2 * BUDGET / PART; i++) {
        in[i] = begin(b, 0);
        feed(b, in[i], slice_first(buf_slice(&text), PART), 50000);
    }
    for (unsigned i = 0; i < 2 * BUDGET / PART; i++) {
        end(b, in[i], false);
        assert_int_equal(b->ending.status, i < BUDGET / PART ? 0 : ERR_NOSPACE);
        body_in_free(&in[i]);
    }
    feed(b, small, slice_first(buf_slice(&text), 1000), 1000);
    end(b, small, true);
    assert_int_equal(b->ending.status, 0);
    body_in_free(&small);
    buf_close(&text);
}

/* What is large is on the disk, not in memory, whatever comes of it. */
static void goes_to_disk(void **state)
{
    struct bench *b = *state;
    struct buf text = message(12 * LARGE);
    struct body_in *in[4];
    random_bytes(text.base + LARGE, 10 * LARGE);
    for (unsigned i = 0; i < 4; i++) {
        in[i] = begin(b, 16);
        for (size_t at = 0; at < buf_len(&text); at += LARGE) {
            feed(b, in[i], slice_first(slice_from(buf_slice(&text), at), LARGE), 60000);
            assert_true(budget_used(b->services.budget) < BUDGET / 2);
        }
    }
    backend_body_abandon(&in[3]);
    atomic_store(&b->client.gone, false);
    for (unsigned i = 0; i < 3; i++) {
        end(b, in[i], false);
        assert_non_null(b->ending.draft);
        expect_made(b, buf_slice(&text), 16);
        body_in_free(&in[i]);
    }
    buf_close(&text);
}

static void disk_is_full(void **state)
{
    struct bench *b = *state;
    struct err_detail e;
    struct buf text = message(4 * LARGE);
    random_bytes(text.base, 4 * LARGE);
    blob_close(&b->services.blobs);
    assert_int_equal(
        blob_open(b->folder, &(struct blob_options){.reserve_bytes = UINT64_MAX / 2}, &b->services.blobs, &e), 0);
    struct body_in *in = begin(b, 0);
    feed(b, in, buf_slice(&text), 50000);
    end(b, in, false);
    assert_int_equal(b->ending.status, ERR_NOSPACE);
    body_in_free(&in);
    buf_close(&text);
}

static void client_gone(void **state)
{
    struct bench *b = *state;
    struct buf text = message(LARGE);
    struct body_in *in = begin(b, 0);
    feed(b, in, buf_slice(&text), 50000);
    atomic_store(&b->client.gone, true);
    end(b, in, false);
    assert_int_equal(b->ending.status, ERR_CANCELED);
    body_in_free(&in);
    buf_close(&text);
}

/* ---- mail that is checked ---- */

struct reading {
    struct body_reading reading;
    bool done;
};

static void on_read(struct body_reading *r)
{
    container_of(r, struct reading, reading)->done = true;
}

static int read_all(struct bench *b, struct body_in *in)
{
    struct reading r = {.reading.done = on_read};
    body_in_read(in, &r.reading);
    assert_false(r.done);
    while (!r.done)
        turn(b);
    return r.reading.status;
}

/* What a filter sees of it. */
struct looking {
    struct body_look look;
    struct buf seen;
    _Atomic int state; /* 1: a piece came; 2: that was all */
};

static void on_look(struct body_look *l, struct bytes *octets)
{
    struct looking *k = container_of(l, struct looking, look);
    int state = octets ? 1 : 2;
    buf_append_slice(&k->seen, bytes_slice(octets));
    bytes_unref(&octets);
    atomic_store(&k->state, state);
}

static void look_all(struct body_in *in, struct slice text)
{
    struct looking k = {.look.done = on_look};
    while (atomic_load(&k.state) != 2) {
        atomic_store(&k.state, 0);
        body_in_look(in, &k.look);
        while (atomic_load(&k.state) == 0) /* the log's thread */
            usleep(100);
    }
    assert_true(slice_eq(buf_slice(&k.seen), text));
    buf_close(&k.seen);
}

#define SIGNATURE "DKIM-Signature: v=1; a=rsa-sha256; c=%s; d=a.b; s=c; h=from; bh=%043d=; b=YQ==\r\n"

/* Its signatures read it as it comes; then something is put before it, and the same comes of it as if that had come first. */
static void checked(void **state)
{
    static const size_t sizes[] = {300, 5000, BLOB_BLOCK, BLOB_BLOCK + 1, LARGE, 3 * LARGE};
    struct bench *b = *state;
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++)
        for (unsigned here = 0; here < 2; here++) {
            struct buf header = {0}, text = message(sizes[i]), all = {0};
            struct dkim_signature s[DKIM_SIGNATURES_MAX];
            struct arena a = {0};
            uint8_t hash[SIGN_HASH];
            buf_printf(&header, SIGNATURE SIGNATURE "\r\n", "simple/simple", 0, "relaxed/relaxed", 0);
            struct body_in_config c = {.client = &b->client,
                                       .delivery = true,
                                       .checked_header = buf_slice(&header),
                                       .room = on_room,
                                       .arg = b};
            struct body_in *in = backend_body_begin(b->backend, &c);
            feed(b, in, buf_slice(&text), 50000);
            assert_int_equal(read_all(b, in), 0);
            assert_int_equal(dkim_read(buf_slice(&header), &a, s), 2);
            for (unsigned k = 0; k < 2; k++) {
                struct dkim_body *body = dkim_body_new(s[k].body_relaxed, UINT64_MAX);
                dkim_body_feed(body, buf_slice(&text));
                dkim_body_end(&body, hash);
                assert_memory_equal(dkim_bodies_hash(body_in_signed(in), &s[k]), hash, SIGN_HASH);
            }
            buf_append_str(&all, "Received: ours\r\nX-Scanned: by a filter\r\n\r\n");
            look_all(in, buf_slice(&text));
            backend_body_front(in, buf_slice(&all), buf_slice(&header));
            buf_append_slice(&all, buf_slice(&text));
            buf_append_slice(&header, buf_slice(&text));
            end(b, in, here);
            expect_both(b, buf_slice(&all), buf_slice(&header));
            assert_int_equal(b->ending.whole != NULL, sizes[i] <= BLOB_BLOCK);
            if (b->ending.whole)
                assert_true(slice_eq(bytes_slice(b->ending.whole), buf_slice(&all)));
            body_in_free(&in);
            assert_int_equal(budget_used(b->services.budget), 0);
            arena_close(&a);
            buf_close(&header);
            buf_close(&text);
            buf_close(&all);
        }
}

/* A stranger's DNS may be slow on purpose: what is checked meanwhile, however large, lies on the disk and keeps no room from
 * others. */
static void checked_goes_to_disk(void **state)
{
    struct bench *b = *state;
    struct buf text = message(3 * BUDGET), all = {0};
    struct body_in_config c = {
        .client = &b->client, .delivery = true, .checked_header = SLICE_LITERAL("\r\n"), .room = on_room, .arg = b};
    struct body_in *in[5];
    random_bytes(text.base + LARGE, BUDGET);
    for (unsigned i = 0; i < 5; i++) {
        in[i] = backend_body_begin(b->backend, &c);
        for (size_t at = 0; at < buf_len(&text); at += LARGE) {
            feed(b, in[i], slice_first(slice_from(buf_slice(&text), at), LARGE), 50000);
            assert_true(budget_used(b->services.budget) < BUDGET / 2);
        }
        if (i < 4)
            assert_int_equal(read_all(b, in[i]), 0);
    }
    assert_true(budget_used(b->services.budget) < BUDGET / 16);
    backend_body_abandon(&in[4]);
    backend_body_abandon(&in[3]);
    atomic_store(&b->client.gone, false);
    buf_append_str(&all, "Received: ours\r\n");
    for (unsigned i = 0; i < 3; i++)
        backend_body_front(in[i], buf_slice(&all), (struct slice){0});
    buf_append_slice(&all, buf_slice(&text));
    for (unsigned i = 0; i < 3; i++) {
        end(b, in[i], i == 1);
        expect_made(b, buf_slice(&all), 16);
        body_in_free(&in[i]);
    }
    buf_close(&text);
    buf_close(&all);
}

static void on_revoked(void *arg)
{
    assert_non_null(*(struct backend_memory **)arg);
    backend_memory_end(arg);
}

/* A command that holds all is told so from its loop, unless it has ended by then. */
static void command_gives_way(void **state)
{
    struct bench *b = *state;
    struct backend_client other = {.account = 8};
    for (int ends = 0; ends < 2; ends++) {
        struct backend_memory *m = backend_memory_begin(b->backend, &other, on_revoked, &m);
        assert_true(backend_memory_take(m, BUDGET));
        struct body_in *in = begin(b, 0);
        backend_body_feed(in, SLICE_LITERAL("x"));
        assert_non_null(m);
        if (ends)
            backend_memory_end(&m);
        assert_true(task_queue_run(&b->loop.queue));
        assert_null(m);
        backend_body_abandon(&in);
    }
}

/* With so much of the budget in other hands: is a message written to a draft, and so twice? None waits for room in vain. */
static void memory_is_scarce(void **state)
{
    static const struct {
        size_t others, size;
        bool draft;
    } table[] = {{BUDGET / 30, 6 * BLOB_BLOCK, false},
                 {BUDGET / 4, 6 * BLOB_BLOCK, true},
                 {BUDGET / 4, BLOB_BLOCK, false},
                 {BUDGET / 4, BODY_IN_SMALL, true}};
    struct bench *b = *state;
    struct backend_client other = {.account = 8};
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        struct backend_memory *m = backend_memory_begin(b->backend, &other, on_revoked, &m);
        struct buf text = message(table[i].size);
        struct body_in *in = begin(b, 0);
        random_bytes(text.base + 1000, table[i].size - 1000);
        assert_true(backend_memory_take(m, table[i].others));
        feed(b, in, buf_slice(&text), 10000);
        end(b, in, true);
        assert_int_equal(b->ending.draft != NULL, table[i].draft);
        expect_made(b, buf_slice(&text), 0);
        body_in_free(&in);
        backend_memory_end(&m);
        buf_close(&text);
    }
}

#define OURS "Received: ours\r\n"
#define BINARY_HEADER "Content-Transfer-Encoding: binary (a label that is longer than its replacement)\r\n\r\n"

static struct buf binary_message(size_t body_n)
{
    struct buf text = {0};
    buf_append_str(&text, OURS BINARY_HEADER);
    random_bytes(buf_reserve(&text, body_n), body_n);
    buf_commit(&text, body_n);
    return text;
}

static struct mime_binary_encoder *encoder_of(struct slice text)
{
    struct mime_binary_scanner *s = mime_binary_scanner_new(MIME_BYTES_BINARY);
    mime_binary_scanner_feed(s, text);
    const struct mime_binary_plan *plan = mime_binary_scanner_end(s);
    struct mime_binary_encoder *e = mime_binary_encoder_new(plan, 0, plan->header_n);
    mime_binary_scanner_free(&s);
    return e;
}

static void converted_case(struct bench *b, size_t body_n, bool is_checked, bool here)
{
    struct buf text = binary_message(body_n), stored = {0}, came = {0};
    struct slice all = buf_slice(&text), header = slice_first(all, all.n - body_n);
    struct mime_binary_encoder *e = encoder_of(all);
    struct body_in_config c = {
        .client = &b->client, .ours = sizeof OURS - 1, .delivery = true, .room = on_room, .arg = b};

    mime_binary_encoder_feed(e, all, &stored);
    mime_binary_encoder_free(&e);
    if (is_checked)
        c.checked_header = SLICE_LITERAL(BINARY_HEADER);
    struct body_in *in = backend_body_begin(b->backend, &c);
    feed(b, in, slice_from(all, is_checked ? header.n : 0), 50000);
    if (is_checked) {
        assert_int_equal(read_all(b, in), 0);
        look_all(in, slice_from(all, header.n)); /* filters see it as it came */
        backend_body_front(in, header, c.checked_header);
        buf_append_slice(&came, c.checked_header);
    }
    backend_body_convert(in, encoder_of(all));
    end(b, in, here);
    buf_append_slice(&came, slice_from(buf_slice(&stored), is_checked ? header_length(buf_slice(&stored)) : c.ours));
    expect_both(b, buf_slice(&stored), buf_slice(&came));
    assert_int_equal(body_in_size(in), buf_len(&stored));
    assert_null(b->ending.whole);
    body_in_free(&in);
    assert_int_equal(budget_used(b->services.budget), 0);
    buf_close(&text);
    buf_close(&stored);
    buf_close(&came);
}

/* The name, summary and size are those of the converted message, also when it is larger than the budget. */
static void converted(void **state)
{
    static const size_t sizes[] = {0, 300, 50000, BLOB_BLOCK, BODY_IN_SMALL, LARGE, BUDGET + LARGE};
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++)
        for (unsigned way = 0; way < 4; way++)
            converted_case(*state, sizes[i], way & 1, (way & 2) && sizes[i] <= BODY_IN_SMALL);
}

/* bench_close checks that nothing is left. */
static void converted_and_abandoned(void **state)
{
    struct bench *b = *state;
    for (size_t n = 300; n <= 3 * LARGE; n *= 100) {
        struct buf text = binary_message(n);
        struct body_in *in = begin(b, 0);
        feed(b, in, buf_slice(&text), 50000);
        backend_body_convert(in, encoder_of(buf_slice(&text)));
        backend_body_abandon(&in);
        assert_null(in);
        buf_close(&text);
    }
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, bench_open, bench_close)
int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(any_portions),      TEST(abandoned),        TEST(over_budget), TEST(client_gone),
        TEST(goes_to_disk),      TEST(disk_is_full),     TEST(checked),     TEST(checked_goes_to_disk),
        TEST(command_gives_way), TEST(memory_is_scarce), TEST(converted),   TEST(converted_and_abandoned)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
