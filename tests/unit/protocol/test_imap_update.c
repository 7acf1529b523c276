/* CONTEXT=SEARCH (RFC 5267), a table each, by its sections: searches whose results a client is kept told of. */
#include "tests/unit/protocol/support_imap_others.h"

#include "base/log.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct fake_backend *fb;
static uint64_t inbox;
static bool short_turns; /* of the client's session */

static void bring(const char *subject, uint32_t flags)
{
    struct buf b = {0};
    buf_printf(&b, "Subject: %s\r\n\r\ntext of %s\r\n", subject, subject);
    fake_backend_message(fb, inbox, buf_slice(&b), flags, 0);
    buf_close(&b);
}

static int setup(void **state)
{
    (void)state;
    log_set_level(LOG_ERROR);
    fb = fake_backend_new();
    uint64_t bob = fake_backend_account(fb, "bob@example.org", "secret");
    fake_backend_account(fb, "ann@example.org", "secret");
    inbox = fake_backend_find(fb, bob, "INBOX");
    fake_backend_mailbox(fb, bob, "Box");
    for (unsigned i = 0; i < 4; i++)
        bring(i % 2 ? "odd" : "even", i == 0 ? FLAG_SEEN : 0);
    fake_backend_run(fb);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    assert_int_equal(fb->watches, 0);
    assert_int_equal(fb->open_views, 0);
    fake_backend_free(&fb);
    return 0;
}

static void open_selected(struct imap_client *c)
{
    imap_client_login(c, fb, "bob@example.org", "secret");
    imap_client_send(c, slice_str("s SELECT INBOX\r\n"));
    assert_true(imap_client_saw(c, "s OK "));
    imap_client_forget(c);
}

static void talk(const struct others_row *rows, size_t n)
{
    struct imap_client c;
    open_selected(&c);
    others_talk(&c, rows, n, short_turns);
    imap_client_close(&c);
}
#define TABLE(rows) talk(rows, sizeof rows / sizeof *rows)

static void test_grammar(void **state)
{
    (void)state;
    static const struct others_row rows[] = {
        /* 4.2: a hint, with nothing to see */
        {CLIENT, "a SEARCH RETURN (CONTEXT COUNT) UNSEEN\r\n",
         "* ESEARCH (TAG \"a\") COUNT 3\r\na OK SEARCH completed\r\n"},
        {CLIENT, "b SEARCH RETURN (CONTEXT) UNSEEN\r\n", "* ESEARCH (TAG \"b\") ALL 2:4\r\nb OK SEARCH completed\r\n"},
        /* 4.3 */
        {CLIENT, "c SEARCH RETURN (UPDATE COUNT) UNSEEN\r\n",
         "* ESEARCH (TAG \"c\") COUNT 3\r\nc OK SEARCH completed\r\n"},
        {CLIENT, "c SEARCH RETURN (UPDATE COUNT) SEEN\r\n", "c BAD Tag is already in use by an updating search\r\n"},
        {CLIENT, "c SEARCH RETURN (COUNT) SEEN\r\n", "* ESEARCH (TAG \"c\") COUNT 1\r\nc OK SEARCH completed\r\n"},
        {CLIENT, "d UID SEARCH RETURN (UPDATE (UID) MIN) 1:*\r\n",
         "* ESEARCH (TAG \"d\") UID MIN 1\r\nd OK SEARCH completed\r\n"},
        {CLIENT, "e SEARCH RETURN (UPDATE (NOPE)) ALL\r\n", "e BAD Unknown FETCH item\r\n"},
        {CLIENT, "f SEARCH RETURN (UPDATE (UID) ALL\r\n", "f BAD Missing )\r\n"},
        /* 4.4: a part of it */
        {CLIENT, "g SEARCH RETURN (UPDATE PARTIAL 1:2) UNSEEN\r\n",
         "* ESEARCH (TAG \"g\") PARTIAL (1:2 2:3)\r\ng OK SEARCH completed\r\n"},
        {CLIENT, "h SEARCH RETURN (PARTIAL 1:2 ALL) UNSEEN\r\n",
         "h BAD PARTIAL cannot be repeated or combined with ALL\r\n"},
        /* 4.3.5 */
        {CLIENT, "i CANCELUPDATE\r\n", "i BAD Missing space or argument\r\n"},
        {CLIENT, "j CANCELUPDATE \"nope\"\r\n", "j BAD No updating search has this tag\r\n"},
        {CLIENT, "k CANCELUPDATE \"c\" \"d\" \"g\"\r\n", "k OK CANCELUPDATE completed\r\n"},
        {CLIENT, "l CANCELUPDATE \"c\"\r\n", "l BAD No updating search has this tag\r\n"},
        {CLIENT, "c SEARCH RETURN (UPDATE COUNT) SEEN\r\n",
         "* ESEARCH (TAG \"c\") COUNT 1\r\nc OK SEARCH completed\r\n"},
        /* CONTEXT=SORT is not offered, nor is it over mailboxes */
        {CLIENT, "m SORT RETURN (UPDATE) (SUBJECT) UTF-8 ALL\r\n", "m BAD Unknown search return option\r\n"},
        {CLIENT, "n ESEARCH IN (personal) RETURN (UPDATE) ALL\r\n", "n BAD Unknown search return option\r\n"},
    };
    TABLE(rows);
}

/* 4.3.1 to 4.3.4 */
static void test_changes(void **state)
{
    (void)state;
    static const struct others_row rows[] = {
        {OTHER, "x SELECT INBOX\r\n", ""},
        {CLIENT, "u UID SEARCH RETURN (UPDATE COUNT) UNSEEN\r\n",
         "* ESEARCH (TAG \"u\") UID COUNT 3\r\nu OK SEARCH completed\r\n"},
        {CLIENT, "n SEARCH RETURN (UPDATE ALL) SUBJECT odd\r\n",
         "* ESEARCH (TAG \"n\") ALL 2,4\r\nn OK SEARCH completed\r\n"},
        /* flags; it is told after the change */
        {OTHER, "x STORE 2 +FLAGS (\\Seen)\r\n", ""},
        {OTHER, "x STORE 1 -FLAGS (\\Seen)\r\n", ""},
        {CLIENT, "a NOOP\r\n",
         "* 1 FETCH (UID 1 FLAGS ())\r\n* 2 FETCH (UID 2 FLAGS (\\Seen))\r\n"
         "* ESEARCH (TAG \"u\") UID REMOVEFROM (0 2)\r\n* ESEARCH (TAG \"u\") UID ADDTO (0 1)\r\n"
         "a OK NOOP completed\r\n"},
        /* one's own, too */
        {CLIENT, "b STORE 3 +FLAGS.SILENT (\\Seen)\r\n",
         "* ESEARCH (TAG \"u\") UID REMOVEFROM (0 3)\r\nb OK STORE completed\r\n"},
        {CLIENT, "b NOOP\r\n", "b OK NOOP completed\r\n"},
        /* what it does not depend on */
        {CLIENT, "c STORE 1 +FLAGS.SILENT (\\Flagged)\r\n", "c OK STORE completed\r\n"},
        /* new ones */
        {OTHER, "x APPEND INBOX {16+}\r\nSubject: odd\r\n\r\n\r\n", ""},
        {CLIENT, "d NOOP\r\n",
         "* 5 EXISTS\r\n* ESEARCH (TAG \"n\") ADDTO (0 5)\r\n"
         "* ESEARCH (TAG \"u\") UID ADDTO (0 5)\r\nd OK NOOP completed\r\n"},
        /* expunged ones leave first, while they have their number */
        {OTHER, "x STORE 2,3 +FLAGS.SILENT (\\Deleted)\r\n", ""},
        {OTHER, "x EXPUNGE\r\n", ""},
        {CLIENT, "e NOOP\r\n",
         "* ESEARCH (TAG \"n\") REMOVEFROM (0 2)\r\n* 3 EXPUNGE\r\n* 2 EXPUNGE\r\ne OK NOOP completed\r\n"},
        /* 4.3.5 */
        {CLIENT, "f CANCELUPDATE \"n\"\r\n", "f OK CANCELUPDATE completed\r\n"},
        {OTHER, "x APPEND INBOX (\\Seen) {16+}\r\nSubject: odd\r\n\r\n\r\n", ""},
        {CLIENT, "g NOOP\r\n", "* 4 EXISTS\r\ng OK NOOP completed\r\n"},
        /* it ends with the mailbox */
        {CLIENT, "h SELECT Box\r\n", NULL},
        {CLIENT, "i CANCELUPDATE \"u\"\r\n", "i BAD No updating search has this tag\r\n"},
    };
    TABLE(rows);
}

/* Sequence numbers and "$" mean what they meant (4.3). */
static void test_frozen(void **state)
{
    (void)state;
    static const struct others_row rows[] = {
        {OTHER, "x SELECT INBOX\r\n", ""},
        {CLIENT, "a SEARCH RETURN (SAVE) 4\r\n", "a OK SEARCH completed\r\n"},
        {CLIENT, "n SEARCH RETURN (UPDATE) 3:4 FLAGGED\r\n", "* ESEARCH (TAG \"n\")\r\nn OK SEARCH completed\r\n"},
        {CLIENT, "s UID SEARCH RETURN (UPDATE) $ FLAGGED\r\n",
         "* ESEARCH (TAG \"s\") UID\r\ns OK SEARCH completed\r\n"},
        {CLIENT, "b SEARCH RETURN (SAVE) 1\r\n", "b OK SEARCH completed\r\n"},
        {OTHER, "x STORE 1 +FLAGS (\\Deleted)\r\n", ""},
        {OTHER, "x EXPUNGE\r\n", ""},
        {OTHER, "x APPEND INBOX (\\Flagged) {1+}\r\nx\r\n", ""},
        {CLIENT, "c NOOP\r\n", "* 1 EXPUNGE\r\n* 4 EXISTS\r\nc OK NOOP completed\r\n"},
        {CLIENT, "d STORE 1:4 +FLAGS.SILENT (\\Flagged)\r\n",
         "* ESEARCH (TAG \"s\") UID ADDTO (0 4)\r\n* ESEARCH (TAG \"n\") ADDTO (0 2:3)\r\nd OK STORE completed\r\n"},
    };
    TABLE(rows);
}

/* RFC 5465 7: new messages are fetched at once; and it is pushed while the client idles, or listens. */
static void test_fetch(void **state)
{
    (void)state;
    static const struct others_row rows[] = {
        {CLIENT, "u UID SEARCH RETURN (UPDATE (UID BODY.PEEK[TEXT]) COUNT) TEXT odd UNSEEN\r\n",
         "* ESEARCH (TAG \"u\") UID COUNT 2\r\nu OK SEARCH completed\r\n"},
        {CLIENT, "a IDLE\r\n", "+ idling\r\n"},
        {OTHER, "x APPEND INBOX {4+}\r\n\r\nx\r\n\r\n", "* 5 EXISTS\r\n"},
        {OTHER, "x APPEND INBOX {5+}\r\n\r\nodd\r\n",
         "* 6 EXISTS\r\n* 6 FETCH (UID 6 BODY[TEXT] {3}\r\nodd)\r\n"
         "* ESEARCH (TAG \"u\") UID ADDTO (0 6)\r\n"},
        {OTHER, "x SELECT INBOX\r\n", ""},
        {OTHER, "x STORE 6 +FLAGS (\\Seen)\r\n",
         "* 6 FETCH (UID 6 FLAGS (\\Seen))\r\n* ESEARCH (TAG \"u\") UID REMOVEFROM (0 6)\r\n"},
        /* it is not new any more */
        {OTHER, "x STORE 6 -FLAGS (\\Seen)\r\n",
         "* 6 FETCH (UID 6 FLAGS ())\r\n* ESEARCH (TAG \"u\") UID ADDTO (0 6)\r\n"},
        {CLIENT, "DONE\r\n", "a OK IDLE completed\r\n"},
        {OTHER, "x STORE 6 +FLAGS (\\Deleted)\r\n", ""},
        {CLIENT, "b NOTIFY SET (selected (MessageNew MessageExpunge))\r\n", "b OK NOTIFY completed\r\n"},
        {OTHER, "x EXPUNGE\r\n", "* ESEARCH (TAG \"u\") UID REMOVEFROM (0 6)\r\n* 6 EXPUNGE\r\n"},
        {OTHER, "x APPEND INBOX {5+}\r\n\r\nodd\r\n",
         "* 6 EXISTS\r\n* 6 FETCH (UID 7 BODY[TEXT] {3}\r\nodd)\r\n"
         "* ESEARCH (TAG \"u\") UID ADDTO (0 7)\r\n"},
    };
    TABLE(rows);
}

/* 4.3.1: what is not kept up to date is said so. */
static void test_limits(void **state)
{
    (void)state;
    static const struct others_row rows[] = {
        {CLIENT, "a SEARCH RETURN (UPDATE COUNT) YOUNGER 100\r\n",
         "* NO [NOUPDATE \"a\"] Searches with OLDER or YOUNGER cannot be updated\r\n* ESEARCH (TAG \"a\") COUNT 0\r\na "
         "OK SEARCH "
         "completed\r\n"},
        {CLIENT, "b SEARCH RETURN (UPDATE COUNT) ALL\r\n",
         "* ESEARCH (TAG \"b\") COUNT 4\r\nb OK SEARCH completed\r\n"},
        {CLIENT, "c SEARCH RETURN (UPDATE COUNT) ALL\r\n",
         "* ESEARCH (TAG \"c\") COUNT 4\r\nc OK SEARCH completed\r\n"},
        {CLIENT, "d SEARCH RETURN (UPDATE COUNT) ALL\r\n",
         "* NO [NOUPDATE \"d\"] More than 2 updating searches (limits.search_updates)\r\n* ESEARCH (TAG "
         "\"d\") COUNT 4\r\nd OK SEARCH "
         "completed\r\n"},
        {CLIENT, "e CANCELUPDATE \"b\"\r\n", "e OK CANCELUPDATE completed\r\n"},
        {CLIENT,
         "f SEARCH RETURN (UPDATE COUNT) OR ALL SUBJECT "
         "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa\r\n",
         "* NO [NOUPDATE \"f\"] More than 60 bytes in an updating search (limits.notify_kb)\r\n* ESEARCH "
         "(TAG \"f\") COUNT 4\r\nf OK SEARCH "
         "completed\r\n"},
        {CLIENT, "d SEARCH RETURN (UPDATE COUNT) ALL\r\n",
         "* ESEARCH (TAG \"d\") COUNT 4\r\nd OK SEARCH completed\r\n"},
    };
    struct session_limits limits = session_limits_default;
    limits.notify_max = 60;
    limits.updates_max = 2;
    struct imap_client c;
    imap_client_open_limits(&c, fb, true, &limits);
    imap_client_send(&c, slice_str("l LOGIN bob@example.org secret\r\ns SELECT INBOX\r\n"));
    imap_client_forget(&c);
    others_talk(&c, rows, sizeof rows / sizeof *rows, short_turns);
    /* every other message of many */
    imap_client_talk(&c, "g CANCELUPDATE \"c\"\r\n", "g OK CANCELUPDATE completed\r\n");
    imap_client_talk(&c, "h SEARCH RETURN (UPDATE COUNT) SUBJECT odd\r\n",
                     "* ESEARCH (TAG \"h\") COUNT 2\r\nh OK SEARCH completed\r\n");
    for (unsigned i = 0; i < 100; i++)
        bring(i % 2 ? "odd" : "even", 0);
    fake_backend_run(fb);
    imap_client_send(&c, slice_str("i NOOP\r\n"));
    assert_true(imap_client_saw(
        &c, "* NO [NOUPDATE \"h\"] More than 30 ranges in the result of an updating search (limits.notify_kb)\r\n"));
    imap_client_forget(&c);
    imap_client_talk(
        &c, "j SEARCH RETURN (UPDATE COUNT) SUBJECT odd\r\n",
        "* NO [NOUPDATE \"j\"] More than 30 ranges in the result of an updating search (limits.notify_kb)\r\n"
        "* ESEARCH (TAG \"j\") COUNT 52\r\nj OK SEARCH completed\r\n");
    imap_client_talk(
        &c, "k SEARCH RETURN (SAVE) 1:20 SUBJECT odd\r\nl SEARCH RETURN (UPDATE COUNT) $ $ $ $\r\n",
        "k OK SEARCH completed\r\n"
        "* NO [NOUPDATE \"l\"] More than 30 ranges in the result of an updating search (limits.notify_kb)\r\n"
        "* ESEARCH (TAG \"l\") COUNT 10\r\nl OK SEARCH completed\r\n");
    imap_client_close(&c);
}

/* Thousands of changes are looked at in portions; a body that cannot be read ends it; who hangs up leaves nothing. */
static void test_slow(void **state)
{
    (void)state;
    struct imap_client c;
    open_selected(&c);
    imap_client_talk(&c, "u UID SEARCH RETURN (UPDATE COUNT) SUBJECT more\r\n",
                     "* ESEARCH (TAG \"u\") UID COUNT 0\r\nu OK SEARCH completed\r\n");
    for (unsigned i = 0; i < 2500; i++)
        bring("more", 0);
    fake_backend_run(fb);
    imap_client_talk(&c, "a NOOP\r\n",
                     "* 2504 EXISTS\r\n"
                     "* ESEARCH (TAG \"u\") UID ADDTO (0 5:1004)\r\n"
                     "* ESEARCH (TAG \"u\") UID ADDTO (0 1005:2004)\r\n"
                     "* ESEARCH (TAG \"u\") UID ADDTO (0 2005:2504)\r\na OK NOOP completed\r\n");
    imap_client_talk(&c, "b CANCELUPDATE \"u\"\r\n", "b OK CANCELUPDATE completed\r\n");
    imap_client_talk(&c, "v UID SEARCH RETURN (UPDATE COUNT) 1:4 BODY even\r\n",
                     "* ESEARCH (TAG \"v\") UID COUNT 2\r\nv OK SEARCH completed\r\n");
    fb->held[FAKE_BODY] = true;
    imap_client_talk(&c, "c STORE 1 +FLAGS.SILENT (\\Flagged)\r\n", ""); /* it searches */
    imap_client_talk(&c, "d NOOP\r\n", "");
    /* A change meanwhile does not prolong the wait. */
    fake_backend_expunge(fb, inbox, 2504);
    fb->held[FAKE_BODY] = false;
    imap_client_pump(&c);
    imap_client_expect(&c, "c OK STORE completed\r\n* 2504 EXPUNGE\r\nd OK NOOP completed\r\n");
    fb->fail_status[FAKE_BODY] = ERR_UNAVAILABLE;
    fb->fail_n[FAKE_BODY] = 1000;
    imap_client_talk(&c, "f STORE 1 -FLAGS.SILENT (\\Flagged)\r\n",
                     "* NO [NOUPDATE \"v\"] Some messages are temporarily unavailable for searching\r\n"
                     "f OK STORE completed\r\n");
    fb->fail_n[FAKE_BODY] = 0;
    imap_client_talk(&c, "v UID SEARCH RETURN (UPDATE COUNT) 1:4 BODY even\r\n",
                     "* ESEARCH (TAG \"v\") UID COUNT 2\r\nv OK SEARCH completed\r\n");
    fb->held[FAKE_BODY] = true;
    imap_client_talk(&c, "h STORE 1 +FLAGS.SILENT (\\Flagged)\r\n", "");
    fb->held[FAKE_BODY] = false;
    imap_client_close(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_grammar, setup, teardown),
        cmocka_unit_test_setup_teardown(test_changes, setup, teardown),
        cmocka_unit_test_setup_teardown(test_frozen, setup, teardown),
        cmocka_unit_test_setup_teardown(test_fetch, setup, teardown),
        cmocka_unit_test_setup_teardown(test_limits, setup, teardown),
        cmocka_unit_test_setup_teardown(test_slow, setup, teardown),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    short_turns = true;
    return failed + cmocka_run_group_tests(tests, NULL, NULL);
}
