/* Pipelined IMAP commands share read barriers and write concurrently, but only where a client cannot tell.
 * pipeline_mutants.py shows that these tests notice a missing condition. */
#include "base/err.h"
#include "protocol/imap/store.h"
#include "tests/unit/protocol/support_imap_client.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { MESSAGES = 6 };

struct fixture {
    struct fake_backend *fb;
    uint64_t inbox;
    struct imap_client c;
};

static void say(struct fixture *f, const char *text)
{
    imap_client_send(&f->c, slice_str(text));
}

static void messages_add(struct fixture *f, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        fake_backend_message(f->fb, f->inbox, SLICE_LITERAL("Subject: x\r\n\r\ny\r\n"), 0, 1600000000000);
}

static void backend_open(struct fixture *f, unsigned messages)
{
    f->fb = fake_backend_new();
    f->inbox = fake_backend_find(f->fb, fake_backend_account(f->fb, "bob@example.org", "pw"), "INBOX");
    messages_add(f, messages);
}

static void selected_open(struct fixture *f, unsigned messages, bool condstore)
{
    backend_open(f, messages);
    imap_client_login(&f->c, f->fb, "bob@example.org", "pw");
    say(f, condstore ? "s SELECT INBOX (CONDSTORE)\r\n" : "s SELECT INBOX\r\n");
    assert_true(imap_client_saw(&f->c, "s OK"));
    imap_client_forget(&f->c);
    f->fb->calls[FAKE_SYNC] = 0;
}

static void fixture_close(struct fixture *f)
{
    imap_client_close(&f->c);
    fake_backend_free(&f->fb);
}

static unsigned barriers_for(struct fixture *f, const char *text)
{
    unsigned before = f->fb->calls[FAKE_SYNC];
    say(f, text);
    return f->fb->calls[FAKE_SYNC] - before;
}

/* ---- read barriers ---- */

static void one_barrier_serves_what_had_arrived(void **state)
{
    struct fixture f;
    (void)state;
    selected_open(&f, 1, false);
    assert_int_equal(barriers_for(&f,
                                  "a NOOP\r\nb STORE 1 +FLAGS.SILENT (\\Seen)\r\nc STATUS {5+}\r\nINBOX (UNSEEN)\r\n"
                                  "d COPY 1 Missing\r\ne CHECK\r\n"),
                     1);
    assert_true(imap_client_saw(&f.c, "* STATUS \"INBOX\" (UNSEEN 0)\r\nc OK"));
    assert_true(imap_client_saw(&f.c, "d NO [TRYCREATE]"));
    assert_true(imap_client_saw(&f.c, "e OK"));
    assert_int_equal(barriers_for(&f, "f NOOP\r\n"), 1);
    fixture_close(&f);
}

static void what_arrives_during_a_barrier_needs_the_next(void **state)
{
    static const char text[] = "a NOOP\r\nb NOOP\r\nc NOOP\r\n";
    (void)state;
    for (size_t split = strlen("a NOOP\r\n"); split < sizeof text; split++) {
        struct fixture f;
        selected_open(&f, 1, false);
        f.fb->held[FAKE_SYNC] = true;
        imap_client_send(&f.c, slice_make(text, split));
        say(&f, text + split);
        f.fb->held[FAKE_SYNC] = false;
        imap_client_pump(&f.c);
        assert_true(imap_client_saw(&f.c, "c OK"));
        assert_int_equal(f.fb->calls[FAKE_SYNC], split == strlen(text) ? 1 : 2);
        fixture_close(&f);
    }
}

static void a_failed_barrier_serves_nothing(void **state)
{
    struct fixture f;
    (void)state;
    selected_open(&f, 1, false);
    f.fb->fail_status[FAKE_SYNC] = ERR_UNAVAILABLE;
    f.fb->fail_n[FAKE_SYNC] = 2;
    assert_int_equal(barriers_for(&f, "a NOOP\r\nb NOOP\r\nc NOOP\r\nd NOOP\r\n"), 3);
    assert_true(imap_client_saw(&f.c, "b NO [UNAVAILABLE]"));
    assert_true(imap_client_saw(&f.c, "d OK"));
    fixture_close(&f);
}

/* The fake backend reports a change to the watch only after the operations that wait. */
static void a_covered_noop_does_not_wait_for_the_watch(void **state)
{
    struct fixture f;
    (void)state;
    selected_open(&f, 1, false);
    f.c.manual = true;
    say(&f, "a NOOP\r\nb IDLE\r\nDONE\r\nc SEARCH BODY y\r\nd NOOP\r\n");
    assert_true(fake_backend_run_one(f.fb));
    imap_client_pump(&f.c);
    assert_false(imap_client_saw(&f.c, "c OK"));
    messages_add(&f, 1);
    while (!imap_client_saw(&f.c, "d OK") && fake_backend_run_one(f.fb))
        imap_client_pump(&f.c);
    assert_true(imap_client_saw(&f.c, "* 2 EXISTS\r\nd OK"));
    fixture_close(&f);
}

static void the_login_barrier_serves_what_had_arrived(void **state)
{
    struct fixture f;
    (void)state;
    backend_open(&f, 1);
    imap_client_open(&f.c, f.fb, true);
    f.fb->held[FAKE_AUTH] = true;
    say(&f, "a LOGIN bob@example.org pw\r\nb SELECT INBOX\r\n");
    say(&f, "c NOOP\r\n");
    f.fb->held[FAKE_AUTH] = false;
    f.fb->held[FAKE_SYNC] = true;
    imap_client_pump(&f.c);
    assert_true(imap_client_saw(&f.c, "b OK"));
    assert_false(imap_client_saw(&f.c, "c OK"));
    f.fb->held[FAKE_SYNC] = false;
    fixture_close(&f);
}

/* The host replaces the bytes after COMPRESS with what they inflate to, here nothing. */
static void compressed_bytes_cover_nothing(void **state)
{
    struct fixture f;
    (void)state;
    selected_open(&f, 1, false);
    assert_int_equal(barriers_for(&f, "a NOOP\r\nb COMPRESS DEFLATE\r\n(empty blocks of DEFLATE)"), 1);
    assert_true(f.c.s->compress);
    f.c.s->compress = false;
    buf_clear(&f.c.in);
    assert_int_equal(barriers_for(&f, "c NOOP\r\n"), 1);
    fixture_close(&f);
}

/* ---- STORE ---- */

static unsigned concurrent_writes(struct fixture *f, const char *text)
{
    f->fb->held[FAKE_WRITE] = true;
    say(f, text);
    f->fb->held[FAKE_WRITE] = false;
    return f->c.s->pending;
}

static void which_stores_are_written_together(void **state)
{
    static const struct {
        const char *text;
        bool condstore;
        unsigned writes;
    } table[] = {
        {"a STORE 1 FLAGS (x)\r\nb STORE 2:3 -FLAGS (\\Seen)\nc store 4 +FLAGS.SILENT y\r\n", false, 3},
        {"a UID STORE 1 (UNCHANGEDSINCE 99) FLAGS (x)\r\nb UID STORE 2 (UNCHANGEDSINCE 0) FLAGS (x)\r\n", false, 2},
        {"a STORE 1 +FLAGS.SILENT (\\Seen x)\r\nb STORE 1 -FLAGS (\\Draft)\r\n", false, 2},
        {"a STORE 1 +FLAGS.SILENT (\\Seen x)\r\nb STORE 1 -FLAGS (\\Draft)\r\n", true, 1},
        {"a STORE 1 +FLAGS (\\Seen)\r\nb STORE 1 +FLAGS (\\Draft)\r\n", false, 1},
        {"a STORE 1 +FLAGS.SILENT (x)\r\nb STORE 1 -FLAGS (X)\r\n", false, 1},
        {"a STORE 1 FLAGS (x)\r\nb STORE 2 FLAGS (x)\r\nc STORE 1 FLAGS (y)\r\nd STORE 3 FLAGS (x)\r\n", false, 2},
        {"a STORE 1 FLAGS (x)\r\nb STORE 2 (UNCHANGEDSINCE 0) FLAGS (x)\r\n", false, 1},
        {"a STORE 1 FLAGS (x)\r\nb UID STORE 2 FLAGS (x)\r\n", false, 1},
        {"a STORE 1 FLAGS (x)\r\nb EXPUNGE\r\nc STORE 2 FLAGS (x)\r\n", false, 1},
        {"a STORE 1 FLAGS (x)\r\nb STORE 2 FLAGS x", false, 1},
        {"a STORE 1 FLAGS (x)\r\nb STORE 2 FLAGS (x) y\r\n", false, 1},
        {"a STORE 1 FLAGS (x)\r\nb STORE 2 FLAGS {1+}\r\nx\r\n", false, 1},
        {"a STORE 1 FLAGS (x)\r\nb STORE 2,999 FLAGS (x)\r\n", false, 1},
        {"a STORE 1 FLAGS (x)\r\n\nb STORE 2 FLAGS (x)\r\n", false, 1},
        {"a STORE 1:100 FLAGS (x)\r\nb STORE 101:128 FLAGS (x)\r\nc STORE 129 FLAGS (x)\r\n", false, 2},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        struct fixture f;
        selected_open(&f, STORE_BATCH_MESSAGES_MAX + 1, table[i].condstore);
        unsigned writes = concurrent_writes(&f, table[i].text);
        if (writes != table[i].writes)
            fail_msg("%u writes at once instead of %u: %s", writes, table[i].writes, table[i].text);
        fixture_close(&f); /* with the writes under way */
    }
}

static void a_long_pipeline_takes_several_batches(void **state)
{
    struct fixture f;
    struct buf text = {0}, expected = {0};
    (void)state;
    selected_open(&f, 100, false);
    for (unsigned i = 1; i <= 100; i++) {
        buf_printf(&text, "t%u STORE %u +FLAGS (\\Seen)\r\n", i, i);
        buf_printf(&expected, "* %u FETCH (FLAGS (\\Seen))\r\nt%u OK STORE completed\r\n", i, i);
    }
    buf_append_byte(&text, 0);
    buf_append_byte(&expected, 0);
    assert_int_equal(concurrent_writes(&f, (const char *)text.base), STORE_BATCH_COMMANDS_MAX);
    imap_client_expect(&f.c, (const char *)expected.base);
    buf_close(&text);
    buf_close(&expected);
    fixture_close(&f);
}

static const char three_stores[] = "a STORE 1 +FLAGS.SILENT (\\Seen)\r\nb STORE 2 +FLAGS.SILENT (\\Seen)\r\n"
                                   "c STORE 3 +FLAGS.SILENT (\\Seen)\r\n";

/* The first write succeeds, the second ends with this status, and the third succeeds. */
static void second_fails(struct fixture *f, int status)
{
    selected_open(f, MESSAGES, false);
    assert_int_equal(concurrent_writes(f, three_stores), 3);
    assert_true(fake_backend_run_one(f->fb));
    f->fb->fail_status[FAKE_WRITE] = status;
    f->fb->fail_n[FAKE_WRITE] = 1;
}

static void each_store_has_its_own_outcome(void **state)
{
    struct fixture f;
    (void)state;
    second_fails(&f, ERR_DENIED);
    imap_client_expect(&f.c, "a OK STORE completed\r\nb NO [NOPERM] Permission denied\r\nc OK STORE completed\r\n");
    fixture_close(&f);
    second_fails(&f, ERR_TIMEOUT);
    imap_client_expect(&f.c,
                       "a OK STORE completed\r\n* BYE Lost connection to the cluster, reconnect and check whether "
                       "the last command took effect\r\n");
    fixture_close(&f);
}

static void a_shutdown_waits_for_the_whole_batch(void **state)
{
    struct fixture f;
    (void)state;
    selected_open(&f, MESSAGES, false);
    assert_int_equal(concurrent_writes(&f, three_stores), 3);
    f.c.s->ops->shutdown(f.c.s);
    imap_client_expect(&f.c, "a OK STORE completed\r\nb OK STORE completed\r\nc OK STORE completed\r\n"
                             "* BYE Server is shutting down\r\n");
    fixture_close(&f);
}

/* A client takes the highest MODSEQ before a tagged response as its HIGHESTMODSEQ. */
static void condstore_reports_an_overtaking_store_first(void **state)
{
    struct fixture f;
    (void)state;
    selected_open(&f, MESSAGES, true);
    f.fb->newest_first = true;
    say(&f, "a STORE 1 +FLAGS.SILENT (\\Seen)\r\nb STORE 2 +FLAGS.SILENT (\\Draft)\r\n");
    struct slice seen = buf_slice(&f.c.seen), change = SLICE_LITERAL("* 2 FETCH (UID 2 FLAGS (\\Draft)");
    ENSURE(seen.p != NULL);
    const uint8_t *answer = memmem(seen.p, seen.n, "a OK", 4);
    assert_non_null(answer);
    assert_non_null(memmem(seen.p, (size_t)(answer - seen.p), change.p, change.n));
    fixture_close(&f);
}

/* Another client flags message 1 while the STOREs are on their way. */
static void a_silent_store_does_not_hide_a_simultaneous_change(void **state)
{
    static const struct {
        bool condstore;
        const char *text, *expected;
    } table[] = {
        {false, "a STORE 1 +FLAGS.SILENT (\\Seen)\r\n", "* 1 FETCH (UID 1 FLAGS (\\Flagged \\Seen))\r\na OK"},
        {true, "a STORE 1 +FLAGS.SILENT (\\Seen)\r\n", "* 1 FETCH (UID 1 FLAGS (\\Flagged \\Seen) MODSEQ"},
        {false, "a STORE 1:2 +FLAGS.SILENT (\\Seen)\r\nb STORE 1:2 +FLAGS.SILENT (\\Draft)\r\n",
         "* 1 FETCH (UID 1 FLAGS (\\Flagged \\Seen \\Draft))"},
        {false, "a STORE 2 +FLAGS.SILENT (\\Seen)\r\n", "* 1 FETCH (UID 1 FLAGS (\\Flagged))\r\na OK"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        struct fixture f;
        selected_open(&f, MESSAGES, table[i].condstore);
        assert_true(concurrent_writes(&f, table[i].text) > 0);
        fake_backend_flags(f.fb, f.inbox, 1, FLAG_FLAGGED);
        imap_client_pump(&f.c);
        assert_true(imap_client_saw(&f.c, table[i].expected));
        fixture_close(&f);
    }
}

static void modified_names_a_message_that_was_expunged_meanwhile(void **state)
{
    struct fixture f;
    (void)state;
    selected_open(&f, MESSAGES, true);
    assert_int_equal(concurrent_writes(&f, "a UID STORE 1 FLAGS (x)\r\nb UID STORE 2 (UNCHANGEDSINCE 0) FLAGS (x)\r\n"),
                     2);
    f.fb->newest_first = true;
    assert_true(fake_backend_run_one(f.fb));
    f.fb->held[FAKE_WRITE] = true;
    fake_backend_expunge(f.fb, f.inbox, 2);
    imap_client_pump(&f.c);
    f.fb->held[FAKE_WRITE] = false;
    imap_client_pump(&f.c);
    assert_true(imap_client_saw(&f.c, "* 2 EXPUNGE\r\na OK"));
    assert_true(imap_client_saw(&f.c, "b OK [MODIFIED 2]"));
    fixture_close(&f);
}

static unsigned pick(uint64_t *seed, unsigned n)
{
    *seed = *seed * 6364136223846793005ULL + 1442695040888963407ULL;
    return (unsigned)(*seed >> 33) % n;
}

static void store_make(uint64_t *seed, bool by_uid, struct buf *out)
{
    static const char *const modes[] = {"+", "-", "+", "-", ""};
    static const char *const flags[] = {"\\Seen", "\\Draft", "\\Seen \\Flagged", "x", "X", "y \\Draft"};
    unsigned first = 1 + pick(seed, MESSAGES - 1);
    buf_printf(out, "t%u %sSTORE %u:", pick(seed, 1000), by_uid ? "UID " : "", first);
    buf_printf(out, "%u ", first + pick(seed, 2));
    buf_append_str(out, modes[pick(seed, 5)]);
    buf_append_str(out, pick(seed, 3) ? "FLAGS.SILENT" : "FLAGS");
    buf_printf(out, " (%s)\r\n", flags[pick(seed, 6)]);
}

/* The reference gets the commands one by one. The other session's writes are applied in reverse. */
static void reordered_writes_give_the_same_responses(void **state)
{
    (void)state;
    for (uint64_t round = 0; round < 500; round++) {
        struct fixture serial, pipelined;
        struct buf all = {0};
        uint64_t seed = round;
        selected_open(&serial, MESSAGES, false);
        selected_open(&pipelined, MESSAGES, false);
        say(&serial, "k STORE 6 FLAGS (x y)\r\n");
        say(&pipelined, "k STORE 6 FLAGS (x y)\r\n");
        for (unsigned i = 0; i < 8; i++) {
            size_t at = buf_len(&all);
            store_make(&seed, round % 2, &all);
            imap_client_send(&serial.c, slice_from(buf_slice(&all), at));
        }
        pipelined.fb->newest_first = true;
        imap_client_send(&pipelined.c, buf_slice(&all));
        say(&serial, "f FETCH 1:* FLAGS\r\n");
        buf_append_byte(&serial.c.seen, 0);
        imap_client_talk(&pipelined.c, "f FETCH 1:* FLAGS\r\n", (const char *)buf_slice(&serial.c.seen).p);
        buf_close(&all);
        fixture_close(&serial);
        fixture_close(&pipelined);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_barrier_serves_what_had_arrived),
        cmocka_unit_test(what_arrives_during_a_barrier_needs_the_next),
        cmocka_unit_test(a_failed_barrier_serves_nothing),
        cmocka_unit_test(a_covered_noop_does_not_wait_for_the_watch),
        cmocka_unit_test(the_login_barrier_serves_what_had_arrived),
        cmocka_unit_test(compressed_bytes_cover_nothing),
        cmocka_unit_test(which_stores_are_written_together),
        cmocka_unit_test(a_long_pipeline_takes_several_batches),
        cmocka_unit_test(each_store_has_its_own_outcome),
        cmocka_unit_test(a_shutdown_waits_for_the_whole_batch),
        cmocka_unit_test(condstore_reports_an_overtaking_store_first),
        cmocka_unit_test(a_silent_store_does_not_hide_a_simultaneous_change),
        cmocka_unit_test(modified_names_a_message_that_was_expunged_meanwhile),
        cmocka_unit_test(reordered_writes_give_the_same_responses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
