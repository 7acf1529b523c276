/* The index of texts: its files, and the rounds that make it of a state and a log of bodies. */
#include "node/core/runtime/disk_space.h"
#include "node/core/runtime/body_source.h"
#include "base/clock.h"
#include "node/mailbox/search/texts/lookup.h"
#include "node/mailbox/search/texts/attached.h"
#include "node/core/sandbox/child.h"
#include "node/core/sandbox/parsers.h"
#include "node/core/sandbox/sandbox.h"
#include "node/mailbox/search/texts/message_map.h"
#include "node/mailbox/search/texts/texts.h"
#include "node/mailbox/search/converter.h"
#include "node/mailbox/search/fts/internal.h"
#include "node/mailbox/search/indexer.h"
#include "protocol/mime/summary.h"
#include "store/tiering.h"
#include "tests/unit/node/support_sandbox.h"
#include "tests/unit/store/support_blob.h"
#include "tests/unit/store/support_state.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

static void test_map_bytes(void **state)
{
    const struct slice golden = SLICE_LITERAL("\1\2\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0\4\0\0\0\0\0\0\0\1\1\0\0\0"
                                              "\5\0\0\0\0\0\0\0\6\0\0\0\2\0\0\0\0\0\0\0"
                                              "\x08\xc8\x01\x15\x03");
    struct message_map map;
    struct buf out = {0};
    (void)state;
    struct map_cursor c = message_map_enter(golden, 5, 6);
    assert_true(message_map_next(&c) && c.entry.uid == 1 && c.entry.content == 100);
    assert_true(message_map_next(&c) && c.entry.uid == 3 && c.entry.content == 98);
    assert_int_equal(c.entry.flags, MAP_LACKS_MESSAGE | MAP_IN_BUCKET);
    assert_false(message_map_next(&c));
    for (size_t n = 1; n < golden.n; n++) {
        assert_int_equal(message_map_decode(slice_first(golden, n), &map), ERR_CORRUPT);
        message_map_close(&map);
    }
    assert_int_equal(message_map_decode(golden, &map), 0);
    assert_true(map.head.created_ms == 2 && map.head.converter == 3 && map.head.swept == 4 && map.head.is_building);
    message_map_encode(&map, &out);
    assert_true(slice_eq(buf_slice(&out), golden));
    message_map_close(&map);
    buf_close(&out);
}

/* ---- rounds ---- */

struct bench {
    struct fx fx;
    struct blob_bench *blobs;
    struct services services;
    struct metrics *metrics;
    struct indexer *indexer;
    uint64_t account, inbox;
    int64_t skipped_ms;
};

static void message_of(unsigned n, struct buf *out)
{
    buf_printf(out, "Subject: number %u\r\n\r\nThis one has word%uword in it, and little else.\r\n", n, n);
}

struct put {
    struct blob_append append;
    unsigned left;
};

static void put_done(struct task *task)
{
    container_of(task, struct put, append.task)->left--;
}

static void body_put(struct bench *b, const struct body_hash *hash, struct slice message)
{
    struct put p = {{.task.run = put_done, .home = &b->blobs->home, .record = blob_encode(hash, message)}, 1};
    blob_append(b->blobs->log, &p.append);
    blob_bench_wait(b->blobs, &p.left);
    assert_int_equal(p.append.status, 0);
    bytes_unref(&p.append.record);
}

static struct body_hash append_message(struct bench *b, uint64_t mailbox, struct slice message, bool with_body)
{
    struct buf summary = {0};
    Merlion__Append m = MERLION__APPEND__INIT;
    Merlion__AppendMessage one = MERLION__APPEND_MESSAGE__INIT, *list = &one;
    Merlion__Body body = MERLION__BODY__INIT;
    mime_summary_build(message, &summary);
    struct body_hash hash = body_hash_of(message);
    body.hash = (ProtobufCBinaryData){sizeof hash.b, hash.b};
    body.summary = (ProtobufCBinaryData){buf_len(&summary), (uint8_t *)(uintptr_t)buf_slice(&summary).p};
    body.size = message.n;
    body.until_ms = INT64_MAX;
    one.body = &body;
    one.internal_ms = 1;
    m.mailbox = mailbox;
    m.messages = &list;
    m.n_messages = 1;
    COMMAND(c, append, APPEND, m);
    assert_int_equal(fx_run(&b->fx, &c), 0);
    if (with_body)
        body_put(b, &hash, message);
    buf_close(&summary);
    return hash;
}

static void append(struct bench *b, uint64_t mailbox, unsigned n, bool with_body)
{
    struct buf message = {0};
    message_of(n, &message);
    append_message(b, mailbox, buf_slice(&message), with_body);
    buf_close(&message);
}

static void body_come(struct bench *b, unsigned n)
{
    struct buf message = {0};
    message_of(n, &message);
    struct body_hash hash = body_hash_of(buf_slice(&message));
    body_put(b, &hash, buf_slice(&message));
    buf_close(&message);
}

static int setup(void **state)
{
    struct bench *b = mem_zalloc(sizeof *b);
    void *blobs;
    fx_open(&b->fx);
    fx_format(&b->fx, STORE_FORMAT_TIERING);
    blob_bench_setup(&blobs);
    b->blobs = blobs;
    b->blobs->o.no_sync = true;
    blob_bench_open(b->blobs);
    fx_domain(&b->fx, "x.test", NULL);
    b->account = fx_user(&b->fx, "ann@x.test", 0);
    struct store_view *v;
    struct store_account a;
    assert_int_equal(store_view_open(b->fx.s, &v), 0);
    assert_int_equal(store_account_get(v, b->account, &a), 0);
    b->inbox = a.inbox;
    store_view_close(&v);
    b->metrics = metrics_new();
    b->services = (struct services){.store = b->fx.s, .blobs = b->blobs->log, .texts = texts_open(b->fx.dir)};
    b->services.parsers = parsers_new(b->metrics);
    b->indexer = indexer_new(&b->services, 0, b->metrics);
    *state = b;
    return 0;
}

static int teardown(void **state)
{
    struct bench *b = *state;
    void *blobs = b->blobs;
    indexer_free(&b->indexer);
    parsers_free(&b->services.parsers);
    texts_close(&b->services.texts);
    metrics_free(&b->metrics);
    blob_bench_teardown(&blobs);
    fx_close(&b->fx);
    mem_free(b);
    return 0;
}

/* A day later, so that all that is put off is due. */
static void index_run(struct bench *b)
{
    b->skipped_ms += 25 * 3600 * 1000;
    indexer_set_ready(b->indexer, true);
    indexer_run(b->indexer, clock_steady_ms() + b->skipped_ms);
}

static void indexer_restart(struct bench *b, uint64_t reserve)
{
    indexer_free(&b->indexer);
    b->indexer = indexer_new(&b->services, reserve, b->metrics);
}

static struct text_lookup *search(struct bench *b, const char *text)
{
    struct text_lookup *s =
        text_lookup_new(&b->services, b->account, &(struct fts_term){FTS_BODY, TEXT_EXACT, slice_str(text)}, 1);
    while (s->ops->step(s))
        continue;
    return s;
}

/* The documents that have the text. */
static unsigned hits(struct bench *b, const char *text, enum fts_part part)
{
    struct text_lookup *s = search(b, text);
    unsigned n = 0;
    for (uint64_t content = 1; content <= 10000; content++) /* more than any test delivers */
        n += s->ops->verdict(s, 0, content, part == FTS_ATTACHED) == FTS_YES;
    text_lookup_free(&s);
    return n;
}

static unsigned indexed(struct bench *b)
{
    return hits(b, "little else", FTS_MESSAGE);
}

/* The messages of a mailbox in the map, which must agree with the store. */
static unsigned mapped(struct bench *b, const char *name)
{
    struct text_lookup *s = search(b, "x");
    struct store_view *v;
    struct store_mailbox box;
    struct store_message m;
    uint64_t content;
    unsigned n = 0;
    assert_int_equal(store_view_open(b->fx.s, &v), 0);
    assert_int_equal(store_mailbox_find(v, b->account, slice_str(name), &box), 0);
    s->ops->enter(s, box.id, box.uidvalidity);
    for (uint32_t uid; s->ops->next(s, &uid, &content); n++) {
        assert_int_equal(store_message_get(v, box.id, uid, &m), 0);
        assert_int_equal(m.email_id, content);
    }
    store_view_close(&v);
    text_lookup_free(&s);
    return n;
}

static void fill(struct bench *b, unsigned from, unsigned end)
{
    for (unsigned i = from; i < end; i++)
        append(b, b->inbox, i, true);
    index_run(b);
}

static void test_grows(void **state)
{
    struct bench *b = *state;
    fill(b, 0, INDEX_BATCH - 1);
    assert_int_equal(texts_size(b->services.texts, b->account), 0);
    fill(b, INDEX_BATCH - 1, INDEX_BATCH);
    index_run(b);
    fill(b, INDEX_BATCH, INDEX_BATCH + 5);
    index_run(b);
    assert_int_equal(indexed(b), INDEX_BATCH);
    fill(b, INDEX_BATCH + 5, 2 * INDEX_BATCH);
    assert_int_equal(indexed(b), 2 * INDEX_BATCH);
    assert_int_equal(mapped(b, "INBOX"), 2 * INDEX_BATCH);
    assert_int_equal(hits(b, "word77word", FTS_MESSAGE), 1);
}

/* A node that joined has no bodies at first. */
static void test_bodies_come(void **state)
{
    struct bench *b = *state;
    for (unsigned i = 0; i < 100; i++)
        append(b, b->inbox, i, i >= 10);
    index_run(b);
    assert_int_equal(indexed(b), 90);
    indexer_restart(b, 0);
    for (unsigned i = 0; i < 10; i++)
        body_come(b, i);
    index_run(b);
    assert_int_equal(indexed(b), 100);
}

static void test_rebuilds(void **state)
{
    struct bench *b = *state;
    static const char *const faults[] = {
        "truncate -s 9000 texts/accounts/*", "rm -r texts",
        "echo junk | dd of=$(echo texts/accounts/*) bs=1 seek=900 conv=notrunc status=none"};
    fill(b, 0, 100);
    for (size_t i = 0; i < sizeof faults / sizeof *faults; i++) {
        shell_in(b->fx.dir, "%s", faults[i]);
        assert_int_equal(indexed(b) + mapped(b, "INBOX"), 0);
        index_run(b);
        assert_int_equal(indexed(b), 100);
        assert_int_equal(indexer_failing(b->indexer), 0);
    }
    assert_int_equal(metrics_sum(b->metrics, "merlion_texts_corrupt_total", ""), 2);
}

static void test_write_failure_is_reported(void **state)
{
    struct bench *b = *state;
    shell_in(b->fx.dir, "touch texts");
    fill(b, 0, 100);
    assert_int_equal(indexer_failing(b->indexer), 1);
    shell_in(b->fx.dir, "rm texts");
    index_run(b);
    assert_int_equal(indexer_failing(b->indexer), 0);
    assert_int_equal(indexed(b), 100);
}

static void test_purged_mail_leaves(void **state)
{
    struct bench *b = *state;
    fx_keep_days(&b->fx, 0);
    fill(b, 0, 100);
    assert_int_equal(fx_expunge(&b->fx, b->inbox, "1:10", true), 0);
    fx_upkeep(&b->fx);
    fx_keep_days(&b->fx, 14);
    assert_int_equal(fx_expunge(&b->fx, b->inbox, "81:100", true), 0);
    index_run(b);
    assert_int_equal(mapped(b, "INBOX"), 70);
    assert_int_equal(indexed(b), 90); /* retained mail stays */
    assert_int_equal(hits(b, "word7word", FTS_MESSAGE), 0);
}

static int needs_purge(struct bench *b)
{
    char path[PATH_MAX];
    struct fts *f;
    texts_path(b->services.texts, b->account, path);
    assert_int_equal(fts_open(path, FTS_READ, &f), 0);
    int rc = fts_needs_purge(f);
    fts_close(&f);
    return rc;
}

static void test_words_leave_within_a_week(void **state)
{
    struct bench *b = *state;
    fx_keep_days(&b->fx, 0);
    fill(b, 0, 1100);
    assert_int_equal(fx_expunge(&b->fx, b->inbox, "8", true), 0);
    fx_upkeep(&b->fx);
    for (unsigned day = 1; day <= 7; day++) {
        index_run(b);
        assert_true(indexed(b) == 1099 && needs_purge(b) == (day < 7));
    }
}

static void test_ngram_files_are_deleted(void **state)
{
    struct bench *b = *state;
    shell_in(b->fx.dir, "mkdir -p texts cold-index/search && touch texts/0000000000000007 cold-index/search/segment");
    index_run(b);
    shell_in(b->fx.dir, "test ! -e texts/0000000000000007 -a ! -e cold-index/search");
}

static void test_recovery_keeps_documents(void **state)
{
    struct bench *b = *state;
    fill(b, 0, 100);
    assert_int_equal(store_renew(b->fx.s, 1900000000, 1), 0);
    assert_int_equal(mapped(b, "INBOX"), 0);
    indexer_restart(b, 0);
    index_run(b);
    assert_int_equal(mapped(b, "INBOX"), 100);
    assert_int_equal(metrics_sum(b->metrics, "merlion_texts_indexed_total", ""), 100);
}

/* The disk is for mail first. */
static void test_gives_way(void **state)
{
    struct bench *b = *state;
    fill(b, 0, 100);
    assert_true(b->services.texts_bytes > 0);
    indexer_restart(b, UINT64_MAX / 8);
    index_run(b);
    assert_int_equal(texts_size(b->services.texts, b->account) + b->services.texts_bytes, 0);
}

static void test_shrinks_while_paused(void **state)
{
    struct bench *b = *state;
    fx_keep_days(&b->fx, 0);
    fill(b, 0, 1100);
    const uint64_t before = b->services.texts_bytes;
    indexer_restart(b, disk_space_without_bodies(b->fx.dir, 0).free * 5 / 8);
    for (unsigned done = 0; done < 1100; done += STORE_STEP)
        assert_int_equal(fx_expunge(&b->fx, b->inbox, "11:1100", true), 0);
    fx_upkeep(&b->fx);
    fill(b, 1100, 1200);
    assert_int_equal(indexed(b), 10);
    assert_true(b->services.texts_bytes < before);
    indexer_restart(b, 0);
    index_run(b);
    assert_int_equal(indexed(b), 110);
}

/* ---- shared mail and large batches ---- */

static uint64_t total(struct bench *b, const char *metric)
{
    return (uint64_t)metrics_sum(b->metrics, metric, "");
}

/* Makes the new user the one that is searched. */
static uint64_t member_add(struct bench *b, unsigned n)
{
    char address[32];
    struct store_view *v;
    struct store_account a;
    snprintf(address, sizeof address, "member%u@x.test", n);
    b->account = fx_user(&b->fx, address, 0);
    assert_int_equal(store_view_open(b->fx.s, &v), 0);
    assert_int_equal(store_account_get(v, b->account, &a), 0);
    store_view_close(&v);
    return b->inbox = a.inbox;
}

enum { MEMBERS = 16 };

static void post(struct bench *b, const uint64_t inboxes[MEMBERS], unsigned from, unsigned end)
{
    for (unsigned n = from; n < end; n++)
        for (unsigned i = 0; i < MEMBERS; i++)
            append(b, inboxes[i], n, i == 0);
    index_run(b);
}

static void test_posts_wait_and_are_parsed_once(void **state)
{
    struct bench *b = *state;
    const uint64_t first = b->account;
    uint64_t inboxes[MEMBERS] = {b->inbox};
    for (unsigned i = 1; i < MEMBERS; i++)
        inboxes[i] = member_add(b, i);
    post(b, inboxes, 0, INDEX_BATCH);
    fill(b, 1000, 1000 + INDEX_BATCH - 1);
    assert_int_equal(b->services.texts_bytes + total(b, "merlion_texts_backlog"), 0);
    fill(b, 2000, 2001);
    assert_int_equal(indexed(b), 2 * INDEX_BATCH);
    post(b, inboxes, INDEX_BATCH, 255);
    assert_int_equal(total(b, "merlion_texts_indexed_total"), 255 + INDEX_BATCH);
    post(b, inboxes, 255, 256);
    index_run(b);
    assert_int_equal(total(b, "merlion_texts_indexed_total"), MEMBERS * 256 + INDEX_BATCH);
    assert_int_equal(total(b, "merlion_parser_jobs_total"), 256 + INDEX_BATCH);
    b->account = first;
    assert_int_equal(indexed(b), 256);
    assert_int_equal(hits(b, "word77word", FTS_MESSAGE), 1);
}

/* Three commits, two of them on the writer's thread, and more than the cache of documents holds. */
static void test_backlog_survives_a_failed_writer(void **state)
{
    struct bench *b = *state;
    struct rlimit before;
    for (unsigned n = 0; n < INDEX_BATCH; n++) {
        struct buf message = {0};
        message_of(n, &message);
        for (unsigned line = 0; line < 2000; line++)
            buf_printf(&message, "%u averyveryveryveryverylongword andanotheronethatisjustaslong again\r\n",
                       line * n % 997);
        append_message(b, b->inbox, buf_slice(&message), true);
        append_message(b, b->inbox, buf_slice(&message), false);
        buf_close(&message);
    }
    signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){80 << 10, before.rlim_max}), 0);
    index_run(b);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    assert_int_equal(indexer_failing(b->indexer), 1);
    assert_int_equal(total(b, "merlion_texts_indexed_total") + indexed(b), 0);
    index_run(b); /* deletes the file, which has no map */
    index_run(b);
    assert_int_equal(indexer_failing(b->indexer), 0);
    assert_int_equal(total(b, "merlion_texts_indexed_total"), INDEX_BATCH);
    assert_int_equal(indexed(b), INDEX_BATCH);
    assert_int_equal(hits(b, "word7word", FTS_MESSAGE), 1);
}

/* ---- attachments ---- */

static struct body_hash attach(struct bench *b, const char *name, const char *text)
{
    char message[400];
    int n = snprintf(message, sizeof message,
                     "Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\nSee there.\r\n--b\r\n"
                     "Content-Type: application/octet-stream; name=\"%s\"\r\n"
                     "Content-Transfer-Encoding: quoted-printable\r\n\r\n%s\r\n--b--\r\n",
                     name, text);
    return append_message(b, b->inbox, slice_make(message, (size_t)n), true);
}

static void expect_attached(struct bench *b, const struct body_hash *hash, const char *want)
{
    struct slice text = {0};
    struct bytes *all = attached_read(b->services.attached, hash, &text);
    if (all ? text.n < strlen(want) || memcmp(text.p, want, strlen(want)) != 0 : want[0])
        fail_msg("%.*s instead of %s", (int)text.n, (const char *)text.p, want);
    bytes_unref(&all);
}

static void convert(struct bench *b, const char *script, unsigned wait_ms)
{
    const char *program = path_in(b->fx.dir, "convert");
    if (script)
        file_write(program, script);
    shell_in(b->fx.dir, "chmod 755 convert");
    attached_close(&b->services.attached);
    b->services.attached = attached_open(b->fx.dir, program);
    struct converter *c = converter_new(&b->services, program, 0, b->metrics);
    converter_round(c, wait_ms);
    converter_free(&c);
}

/* Each attachment once, whatever becomes of the converter; another program makes all anew; what is expunged goes. */
static void test_attachments(void **state)
{
    sandbox_require();
    struct bench *b = *state;
    static const char loud[] =
        "#!/bin/sh\ncase $2 in txt) tr a-z A-Z;; hang) sleep 9;; bad) echo half; exit 1;; esac\n";
    struct body_hash hang = attach(b, "a.HANG", "x");
    convert(b, loud, 200);
    struct body_hash text = attach(b, "a.txt", "gr=C3=BCn"), bad = attach(b, "a.bad", "x");
    struct body_hash last = attach(b, "=?utf-8?Q?b=C3=B6.txt", "last");
    convert(b, loud, 20000);
    expect_attached(b, &text, "GR\xc3\xbcN");
    expect_attached(b, &hang, "");
    expect_attached(b, &bad, "");
    expect_attached(b, &last, "LAST");
    assert_true(attached_has(b->services.attached, &hang)); /* nobody tries again */
    assert_int_equal(metrics_sum(b->metrics, "merlion_attachments_unread_total", ""), 2);
    struct body_hash new = attach(b, "c.txt", "new");
    convert(b, NULL, 20000);
    expect_attached(b, &new, "NEW");
    assert_int_equal(metrics_sum(b->metrics, "merlion_attachments_read_total", ""), 3);
    fill(b, 0, INDEX_BATCH);
    assert_int_equal(hits(b, "last", FTS_ATTACHED), 1);
    convert(b, "#!/bin/sh\necho again\n", 20000);
    indexer_restart(b, 0);
    index_run(b);
    assert_int_equal(hits(b, "last", FTS_ATTACHED), 0);
    assert_int_equal(hits(b, "again", FTS_ATTACHED), 5);
    expect_attached(b, &text, "again");
    expect_attached(b, &hang, "again");
    fx_keep_days(&b->fx, 0);
    assert_int_equal(fx_expunge(&b->fx, b->inbox, "2", true), 0);
    fx_upkeep(&b->fx);
    struct converter *c = converter_new(&b->services, path_in(b->fx.dir, "convert"), 0, b->metrics);
    for (unsigned i = 0; i < 256; i++)
        converter_round(c, 20000);
    converter_free(&c);
    assert_false(attached_has(b->services.attached, &text));
    assert_true(attached_has(b->services.attached, &last));
    /* Without a converter nothing is left. */
    struct converter *off = converter_new(&b->services, NULL, 0, b->metrics);
    converter_round(off, 0);
    converter_free(&off);
    assert_false(attached_any(b->services.attached));
    attached_close(&b->services.attached);
}

/* An upgrade keeps the text, until the operator deletes it. */
static void test_packaged_converter(void **state)
{
    static const char packaged[] = "/usr/lib/merlion/attachment-text";
    struct bench *b = *state;
    struct body_hash hash = {0};
    struct attached *a = attached_open(b->fx.dir, "/bin/cat");
    uint64_t mark = attached_mark(a);
    assert_int_equal(attached_add(a, &hash, slice_str("old")), 0);
    attached_done_set(a, 7);
    attached_close(&a);
    a = attached_open(b->fx.dir, packaged);
    assert_true(attached_mark(a) == mark && attached_has(a, &hash) && attached_done(a) == 7);
    attached_close(&a);
    shell_in(b->fx.dir, "rm -r texts/attached");
    a = attached_open(b->fx.dir, packaged);
    assert_true(attached_mark(a) != mark && attached_mark(a) != 0 && attached_done(a) == 0);
    attached_close(&a);
}

/* ---- cold bodies ---- */

static void make_cold(struct bench *b, const struct body_hash *hash)
{
    struct store_view *v;
    struct store_content content;
    struct store_tiering t;
    uint8_t nonce[PACK_NONCE_SIZE] = {1};
    uint32_t offset = 0, length = 100;
    assert_int_equal(store_view_open(b->fx.s, &v), 0);
    assert_int_equal(store_content_get(v, hash, &content), 0);
    store_tiering_get(v, &t);
    store_view_close(&v);
    Merlion__TieringSet set = MERLION__TIERING_SET__INIT;
    set.version = t.version;
    set.enabled = true;
    set.bucket = set.keys = (ProtobufCBinaryData){1, nonce};
    COMMAND(c, tiering_set, TIERING_SET, set);
    assert_int_equal(fx_run(&b->fx, &c), 0);
    assert_int_equal(store_view_open(b->fx.s, &v), 0);
    store_tiering_get(v, &t);
    store_view_close(&v);
    Merlion__PackBegin begin = MERLION__PACK_BEGIN__INIT;
    begin.id = t.next_pack;
    begin.version = t.version;
    begin.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
    begin.key = 1;
    begin.bytes = length;
    COMMAND(d, pack_begin, PACK_BEGIN, begin);
    assert_int_equal(fx_run(&b->fx, &d), 0);
    Merlion__PackPlace place = MERLION__PACK_PLACE__INIT;
    place.pack = begin.id;
    place.n_email_ids = place.n_offsets = place.n_lengths = 1;
    place.email_ids = &content.email_id;
    place.offsets = &offset;
    place.lengths = &length;
    place.horizon = content.email_id;
    COMMAND(e, pack_place, PACK_PLACE, place);
    assert_int_equal(fx_run(&b->fx, &e), 0);
}

static const struct slice cold_message = SLICE_LITERAL("Content-Type: application/octet-stream; name=a.txt\r\n\r\nold");
static bool bucket_is_down;

static void bucket_get(struct cold_source *c, struct body_get *g, uint64_t account, uint64_t count)
{
    (void)c;
    (void)account;
    (void)count;
    g->status = bucket_is_down ? ERR_UNAVAILABLE : 0;
    g->body = bucket_is_down ? NULL : bytes_copy(cold_message);
    task_post(g->home, &g->task);
}

static void test_cold_attachments(void **state)
{
    sandbox_require();
    struct bench *b = *state;
    struct cold_source bucket = {.get = bucket_get};
    struct body_hash old = append_message(b, b->inbox, cold_message, false), new = attach(b, "b.txt", "new");
    b->services.cold = &bucket;
    make_cold(b, &old);
    bucket_is_down = true;
    convert(b, "#!/bin/sh\ntr a-z A-Z\n", 20000);
    expect_attached(b, &new, "NEW");
    assert_false(attached_has(b->services.attached, &old));
    bucket_is_down = false;
    convert(b, NULL, 20000);
    expect_attached(b, &old, "OLD");
    attached_close(&b->services.attached);
}

/* Even a single message is indexed before its body is dropped. One without a local body waits for the bucket. */
static void test_cold_bodies(void **state)
{
    struct bench *b = *state;
    struct cold_source bucket = {.get = bucket_get};
    struct body_hash old = append_message(b, b->inbox, cold_message, false);
    struct body_hash new = append_message(b, b->inbox, SLICE_LITERAL("\r\nlittle else"), true);
    struct store_view *v;
    struct store_content content;
    b->services.cold = &bucket;
    index_run(b);
    make_cold(b, &old);
    make_cold(b, &new);
    assert_int_equal(store_view_open(b->fx.s, &v), 0);
    assert_int_equal(store_content_get(v, &new, &content), 0);
    store_view_close(&v);
    assert_false(texts_release(b->services.texts, content.email_id));
    bucket_is_down = true;
    index_run(b);
    assert_true(texts_release(b->services.texts, content.email_id));
    assert_int_equal(indexed(b), 1);
    assert_int_equal(metrics_sum(b->metrics, "merlion_texts_indexed_total", ""), 1);
    bucket_is_down = false;
    index_run(b);
    assert_int_equal(metrics_sum(b->metrics, "merlion_texts_indexed_total", ""), 2);
}

static void test_documents_without_links_are_indexed_again(void **state)
{
    struct bench *b = *state;
    struct cold_source bucket = {.get = bucket_get};
    struct body_hash cold = append_message(b, b->inbox, cold_message, false);
    char path[PATH_MAX];
    struct fts *f;
    b->services.cold = &bucket;
    bucket_is_down = false;
    make_cold(b, &cold);
    fill(b, 0, 100);
    texts_path(b->services.texts, b->account, path);
    assert_int_equal(fts_open(path, FTS_WRITE, &f), 0);
    fts_exec(f, "UPDATE shards SET finished = 0");
    fts_close(&f);
    assert_int_equal(indexed(b), 0);
    indexer_restart(b, 0);
    index_run(b);
    index_run(b);
    assert_int_equal(indexed(b), 100);
    assert_int_equal(metrics_sum(b->metrics, "merlion_texts_indexed_total", ""), 2 * 101);
    assert_int_equal(metrics_sum(b->metrics, "merlion_texts_bucket_reads_total", ""), 2);
    assert_int_equal(needs_purge(b), 0);
}

int main(int argc, char **argv)
{
    if (argc > 2 && strcmp(argv[1], SANDBOX_WORD) == 0)
        return sandbox_run(argv + 2);
    if (argc == 2 && strcmp(argv[1], PARSER_WORD) == 0)
        parser_child_main();
    log_set_level(LOG_ERROR);
#define ROUNDS(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_map_bytes),
        ROUNDS(test_grows),
        ROUNDS(test_bodies_come),
        ROUNDS(test_rebuilds),
        ROUNDS(test_write_failure_is_reported),
        ROUNDS(test_purged_mail_leaves),
        ROUNDS(test_words_leave_within_a_week),
        ROUNDS(test_documents_without_links_are_indexed_again),
        ROUNDS(test_ngram_files_are_deleted),
        ROUNDS(test_recovery_keeps_documents),
        ROUNDS(test_gives_way),
        ROUNDS(test_shrinks_while_paused),
        ROUNDS(test_posts_wait_and_are_parsed_once),
        ROUNDS(test_backlog_survives_a_failed_writer),
        ROUNDS(test_attachments),
        ROUNDS(test_packaged_converter),
        ROUNDS(test_cold_bodies),
        ROUNDS(test_cold_attachments),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
