/* Limits of IMAP sessions (docs/reference/limits.md): exactly so much is taken, and one more is refused in words that say which. */
#include "tests/unit/protocol/support_imap_client.h"

#include "protocol/imap/keepalive.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

/* The command is head, piece so many times, and tail. A '#' in piece is its number. */
struct row {
    const char *head, *piece, *tail;
    unsigned most; /* pieces */
    const char *refusal;
};

static struct fake_backend *fb;

static int setup(void **state)
{
    (void)state;
    fb = fake_backend_new();
    uint64_t account = fake_backend_account(fb, "bob@example.org", "secret");
    fake_backend_message(fb, fake_backend_find(fb, account, "INBOX"), SLICE_LITERAL("A: b\r\n\r\nc\r\n"), 0, 0);
    fake_backend_run(fb);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    fake_backend_free(&fb);
    return 0;
}

static void open_inbox(struct imap_client *c, const struct session_limits *limits)
{
    imap_client_open_limits(c, fb, true, limits);
    imap_client_send(c, SLICE_LITERAL("l LOGIN bob@example.org secret\r\ns SELECT INBOX\r\n"));
    assert_true(imap_client_saw(c, "s OK "));
    imap_client_forget(c);
}

/* The last line of the answer, without its tag; until the client forgets. */
static const char *ask(struct imap_client *c, const struct row *r, unsigned n)
{
    struct buf say = {0};
    buf_append_str(&say, r->head);
    for (unsigned i = 0; i < n; i++)
        for (const char *p = r->piece; *p; p++)
            *p == '#' ? buf_printf(&say, "%u", i) : buf_append_byte(&say, (uint8_t)*p);
    buf_printf(&say, "%s\r\n", r->tail);
    imap_client_forget(c);
    imap_client_send(c, buf_slice(&say));
    buf_close(&say);
    assert_true(buf_len(&c->seen) > 2);
    char *all = (char *)buf_slice(&c->seen).p;
    all[buf_len(&c->seen) - 2] = 0;
    const char *line = strrchr(all, '\n');
    return strchr(line != NULL ? line : all, ' ') + 1;
}

static void rows_try(const struct session_limits *limits, const struct row *rows, size_t n)
{
    for (const struct row *r = rows; r < rows + n; r++) {
        struct imap_client c;
        open_inbox(&c, limits);
        const char *told = ask(&c, r, r->most);
        if (strncmp(told, "OK ", 3) != 0)
            fail_msg("at the limit of \"%s\": %s", r->refusal, told);
        assert_int_equal(c.s->events[SESSION_OVER_LIMIT], 0);
        assert_string_equal(ask(&c, r, r->most + 1), r->refusal);
        assert_int_equal(c.s->events[SESSION_OVER_LIMIT], 1);
        imap_client_send(&c, SLICE_LITERAL("n NOOP\r\n"));
        assert_true(imap_client_saw(&c, "n OK "));
        imap_client_close(&c);
    }
}

#define OVER "BAD [LIMIT] More than "

static void test_defaults(void **state)
{
    static const struct row rows[] = {
        {"a SEARCH", " UNSEEN", "", 2000, OVER "2000 search keys (limits.search_keys)"},
        {"a SORT (SIZE) UTF-8", " ALL", "", 2000, OVER "2000 search keys (limits.search_keys)"},
        {"a SEARCH", " OR TO x#", " ALL", 1998, OVER "2000 search keys (limits.search_keys)"},
        {"a FETCH 1", ",1", " FLAGS", 19999, OVER "20000 ranges in a sequence set (limits.set_ranges)"},
        {"a SEARCH TEXT ", "x", "", 65536 - 16, OVER "65536 bytes in a command line (limits.command_line_kb)"},
        {"", "a", " NOOP", 64, OVER "64 bytes in a tag"},
        {"a SEARCH", " NOT", " ALL", 499, OVER "500 levels of search keys"},
        {"a FETCH 1 (FLAGS", " BODY.PEEK[]<#.1>", ")", 99, OVER "100 FETCH items"},
        {"a FETCH 1 BODY.PEEK[HEADER.FIELDS (a", " f#", ")]", 999, OVER "1000 header fields in a FETCH item"},
        {"a FETCH 1 BODY.PEEK[1", ".1", "]", 59, OVER "60 levels in a section"},
        {"a LIST \"\" (a", " p#", ")", 63, OVER "64 patterns"},
        {"a LIST \"\" ", "p", "", 2000, OVER "2000 bytes in a pattern"},
        {"a ESEARCH IN (mailboxes (INBOX", " m#", ")) ALL", 99, OVER "100 mailboxes named in a search"},
        {"a GETMETADATA INBOX (/shared/a", " /shared/e#", ")", 99, OVER "100 entries in a command"},
        {"a ID (\"a\" NIL", " \"f#\" NIL", ")", 29, OVER "30 ID fields"},
        {"a STORE 1 -FLAGS ", "k", "", 100, OVER "100 bytes in a keyword"},
        {"a STORE 1 -FLAGS", " k#", "", 1024, OVER "1024 keywords"},
        {"a APPEND INBOX", " {1+}\r\nx", "", 1000, OVER "1000 messages in a command"},
        {"a APPEND INBOX", " (\\Seen $Forwarded $NotJunk NonJunk) \"05-Jan-2026 07:00:00 +0800\" {1+}\r\nx", "", 1000,
         OVER "1000 messages in a command"},
        {"a UID FETCH 1", ",1000#:2000#", " FLAGS", 19999, OVER "20000 ranges in a sequence set (limits.set_ranges)"},
        {"a APPEND INBOX CATENATE (TEXT {1+}\r\nx", " TEXT {1+}\r\nx", ")", 999,
         "NO [LIMIT] More than 1000 message literals in a command"},
        {"a APPEND INBOX CATENATE (TEXT {1+}\r\nx", " URL {13+}\r\n/INBOX/;UID=1", ")", 64,
         OVER "64 non-message literals, send URLs as quoted strings"},
    };
    (void)state;
    rows_try(&session_limits_default, rows, sizeof rows / sizeof *rows);
}

static void test_lower(void **state)
{
    static const struct row rows[] = {
        {"a SEARCH", " ALL", "", 100, OVER "100 search keys (limits.search_keys)"},
        {"a SEARCH UID 1", ",1", "", 999, OVER "1000 ranges in a sequence set (limits.set_ranges)"},
        {"a SEARCH TEXT \"", ",", "\"", 16384 - 18 + 1000 * 22,
         OVER "16384 bytes in a command line (limits.command_line_kb)"},
        {"a SEARCH TEXT ", "x", "", 16384 - 16, OVER "16384 bytes in a command line (limits.command_line_kb)"},
        {"a SEARCH", " TO {1+}\r\nx", "", 30,
         "BAD [TOOBIG] More than 30 bytes of literals in a command (limits.literal_kb)"},
        {"a APPEND INBOX", " {1+}\r\nx", "", 10,
         "NO [TOOBIG] More than 10 bytes of messages in a command (limits.message_size_mb)"},
    };
    struct session_limits limits = session_limits_default;
    (void)state;
    limits.search_keys_max = 100;
    limits.ranges_max = 1000;
    limits.line_max = 16384;
    limits.literal_max = 30;
    limits.message_max = 10;
    rows_try(&limits, rows, sizeof rows / sizeof *rows);
}

/* The most that maild.conf allows. */
static void test_higher(void **state)
{
    static const struct row rows[] = {
        {"a SEARCH", " HEADER f# x", "", 10000, OVER "10000 search keys (limits.search_keys)"},
        {"a UID FETCH 1", ",1#0", " FLAGS", 99999, OVER "100000 ranges in a sequence set (limits.set_ranges)"},
        {"a SEARCH TEXT ", "x", "", 128 * 1024, OVER "131072 bytes of search strings"},
    };
    struct session_limits limits = session_limits_default;
    (void)state;
    limits.search_keys_max = 10000;
    limits.ranges_max = 100000;
    limits.line_max = 1 << 20;
    rows_try(&limits, rows, sizeof rows / sizeof *rows);
}

static void test_cancelupdate(void **state)
{
    static const struct row keep = {"", "u# SEARCH RETURN (UPDATE) 1\r\n", "n NOOP", 100, NULL};
    static const struct row cancel = {"a CANCELUPDATE", " \"u#\"", "", 100, OVER "100 tags in a command"};
    struct imap_client c;
    struct session_limits limits = session_limits_default;
    (void)state;
    limits.updates_max = keep.most;
    open_inbox(&c, &limits);
    assert_string_equal(ask(&c, &keep, keep.most), "OK NOOP completed");
    assert_string_equal(ask(&c, &cancel, cancel.most + 1), cancel.refusal);
    assert_string_equal(ask(&c, &cancel, cancel.most), "OK CANCELUPDATE completed");
    imap_client_close(&c);
}

/* A message behind what is over a limit is not taken for a literal that is too long. */
static void test_true_reason(void **state)
{
    static const struct row r = {"a APPEND INBOX", " {1+}\r\nx", " {100000}", 1000, OVER "1000 messages in a command"};
    struct imap_client c;
    (void)state;
    open_inbox(&c, &session_limits_default);
    assert_string_equal(ask(&c, &r, r.most), r.refusal);
    imap_client_close(&c);
}

static void test_before_login(void **state)
{
    struct imap_client c;
    (void)state;
    imap_client_open(&c, fb, true);
    imap_client_talk(&c, "a LOGIN {8193}\r\n", "a BAD [TOOBIG] More than 8192 bytes of literals before login\r\n");
    static const struct row set = {"a LOGIN x 1", ",1", "", 40000,
                                   OVER "65536 bytes in a command line (limits.command_line_kb)"};
    assert_string_equal(ask(&c, &set, set.most), set.refusal);
    imap_client_forget(&c);
    imap_client_talk(&c, "b LOGIN {8192}\r\n", "+ OK\r\n");
    assert_int_equal(c.s->ops->idle_timeout_ms(c.s), 180 * 1000);
    c.s->ops->timed_out(c.s);
    imap_client_expect(&c, "* BYE Disconnected for inactivity: 180 seconds before login\r\n");
    imap_client_close(&c);
}

static void test_idle(void **state)
{
    struct session_limits limits = session_limits_default;
    struct imap_client c;
    (void)state;
    assert_int_equal(limits.imap_idle_s, 31 * 60);
    limits.imap_idle_s = 7200;
    open_inbox(&c, &limits);
    assert_int_equal(c.s->ops->idle_timeout_ms(c.s), 7200 * 1000);
    c.s->ops->timed_out(c.s);
    imap_client_expect(&c, "* BYE Disconnected for inactivity: 7200 seconds (limits.imap_idle_s)\r\n");
    imap_client_close(&c);

    /* A node that drains ends the silent sooner: no limit is the reason. */
    open_inbox(&c, &limits);
    imap_client_send(&c, SLICE_LITERAL("a NO"));
    c.s->ops->shutdown(c.s);
    c.s->ops->timed_out(c.s);
    imap_client_expect(&c, "* BYE Server is shutting down\r\n");
    imap_client_close(&c);
}

static bool keepalive_comes(struct imap_client *c, int64_t *round, int64_t quiet_ms)
{
    imap_keepalive_tick(c->s, round, quiet_ms);
    imap_client_pump(c);
    bool comes = buf_len(&c->seen) > 0;
    if (comes)
        imap_client_expect(c, "* OK Still here\r\n");
    return comes;
}

static void test_keepalive(void **state)
{
    enum { FIRST, LATER, BUSY, NOT_IDLE, OTHER_USER, CLIENTS };
    struct imap_client c[CLIENTS];
    int64_t rounds[CLIENTS] = {0};
    unsigned counts[CLIENTS] = {0};
    (void)state;
    fake_backend_account(fb, "ann@example.org", "secret");
    for (unsigned i = 0; i < CLIENTS; i++) {
        fb->now_ms += 7000;
        imap_client_login(&c[i], fb, i == OTHER_USER ? "ann@example.org" : "bob@example.org", "secret");
        if (i != NOT_IDLE)
            imap_client_talk(&c[i], "a IDLE\r\n", "+ idling\r\n");
    }
    for (unsigned i = 0; i < CLIENTS; i++)
        assert_false(keepalive_comes(&c[i], &rounds[i], 0));
    for (unsigned second = 0; second < 600; second++) {
        bool comes[CLIENTS];
        fb->now_ms += 1000;
        for (unsigned i = 0; i < CLIENTS; i++) {
            comes[i] = keepalive_comes(&c[i], &rounds[i], IMAP_KEEPALIVE_QUIET_MS - (i == BUSY));
            counts[i] += comes[i];
        }
        assert_true(comes[FIRST] == comes[LATER] && !(comes[FIRST] && comes[OTHER_USER]));
    }
    assert_true(counts[FIRST] == 5 && counts[OTHER_USER] == 5 && counts[BUSY] == 0 && counts[NOT_IDLE] == 0);
    imap_client_talk(&c[FIRST], "DONE\r\n", "a OK IDLE completed\r\n");
    for (unsigned i = 0; i < CLIENTS; i++)
        imap_client_close(&c[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_defaults, setup, teardown),
        cmocka_unit_test_setup_teardown(test_lower, setup, teardown),
        cmocka_unit_test_setup_teardown(test_higher, setup, teardown),
        cmocka_unit_test_setup_teardown(test_cancelupdate, setup, teardown),
        cmocka_unit_test_setup_teardown(test_true_reason, setup, teardown),
        cmocka_unit_test_setup_teardown(test_before_login, setup, teardown),
        cmocka_unit_test_setup_teardown(test_idle, setup, teardown),
        cmocka_unit_test_setup_teardown(test_keepalive, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
