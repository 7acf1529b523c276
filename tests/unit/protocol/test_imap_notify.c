/* NOTIFY (RFC 5465), a table each, by its sections: what a client says, and what it hears of what others do. */
#include "tests/unit/protocol/support_imap_others.h"

#include "base/log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct fake_backend *fb;
static uint64_t bob, ann, inbox;
static bool short_turns; /* of the client's session */

#define MAIL "Subject: hi\r\nFrom: a@example.org\r\n\r\ntext\r\n"

static int setup(void **state)
{
    (void)state;
    log_set_level(LOG_ERROR);
    fb = fake_backend_new();
    bob = fake_backend_account(fb, "bob@example.org", "secret");
    ann = fake_backend_account(fb, "ann@example.org", "secret");
    inbox = fake_backend_find(fb, bob, "INBOX");
    fake_backend_mailbox(fb, bob, "Box");
    fake_backend_mailbox(fb, bob, "Lists");
    fake_backend_mailbox(fb, bob, "Lists/a");
    fake_backend_message(fb, inbox, SLICE_LITERAL(MAIL), 0, 0);
    fake_backend_run(fb);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    assert_int_equal(fb->watches, 0);
    assert_int_equal(fb->listeners, 0);
    assert_int_equal(fb->open_views, 0);
    fake_backend_free(&fb);
    return 0;
}

static void talk(const struct others_row *rows, size_t n)
{
    struct imap_client c;
    imap_client_login(&c, fb, "bob@example.org", "secret");
    others_talk(&c, rows, n, short_turns);
    imap_client_close(&c);
}
#define TABLE(rows) talk(rows, sizeof rows / sizeof *rows)

static void test_grammar(void **state)
{
    (void)state;
    static const struct others_row rows[] = {
        /* 8 */
        {CLIENT, "a NOTIFY\r\n", "a BAD Missing space or argument\r\n"},
        {CLIENT, "b NOTIFY SET\r\n", "b BAD Missing space or argument\r\n"},
        {CLIENT, "c NOTIFY SET (everything (MessageNew MessageExpunge))\r\n", "c BAD Unknown mailbox filter\r\n"},
        {CLIENT, "d NOTIFY SET (personal ())\r\n", "d BAD Expected an atom\r\n"},
        {CLIENT, "e notify set (Selected none) (inboxes NONE)\r\n", "e OK NOTIFY completed\r\n"},
        {CLIENT, "f NOTIFY NONE\r\n", "f OK NOTIFY completed\r\n"},
        {CLIENT, "g NOTIFY SET (mailboxes () (MailboxName))\r\n", "g BAD Expected a string or an atom\r\n"},
        /* 5: what goes together */
        {CLIENT, "h NOTIFY SET (personal (MessageNew))\r\n",
         "h BAD MessageNew and MessageExpunge require each other, and FlagChange requires both\r\n"},
        {CLIENT, "i NOTIFY SET (personal (FlagChange))\r\n",
         "i BAD MessageNew and MessageExpunge require each other, and FlagChange requires both\r\n"},
        /* 6.1: one of them, and messages alone */
        {CLIENT, "j NOTIFY SET (selected NONE) (selected-delayed NONE)\r\n",
         "j BAD Only one SELECTED or SELECTED-DELAYED filter is allowed\r\n"},
        {CLIENT, "k NOTIFY SET (selected (MailboxName))\r\n",
         "k BAD Only message events are allowed for the selected mailbox\r\n"},
        {CLIENT, "l NOTIFY SET (personal (MessageNew (UID) MessageExpunge))\r\n",
         "l BAD Fetch attributes are allowed only for the selected mailbox\r\n"},
        {CLIENT, "m NOTIFY SET (selected (MessageNew (UID NOPE) MessageExpunge))\r\n", "m BAD Unknown FETCH item\r\n"},
        /* 3.1: all that there is */
        {CLIENT, "n NOTIFY SET (personal (MailboxName AnnotationChange))\r\n",
         "n NO [BADEVENT (MessageNew MessageExpunge FlagChange MailboxName SubscriptionChange MailboxMetadataChange "
         "ServerMetadataChange)] Unsupported NOTIFY event\r\n"},
    };
    TABLE(rows);
}

/* 3.1, 5.1 to 5.3: of mailboxes that are not selected. */
static void test_messages(void **state)
{
    (void)state;
    static const struct others_row rows[] = {
        {CLIENT,
         "a NOTIFY SET STATUS (mailboxes (Box Nope) (MessageNew MessageExpunge)) (subtree Lists (FlagChange "
         "MessageNew MessageExpunge)) (personal NONE)\r\n",
         "* STATUS \"Box\" (MESSAGES 0 UIDNEXT 1 UIDVALIDITY 1005 UNSEEN 0)\r\n"
         "* STATUS \"Lists\" (MESSAGES 0 UIDNEXT 1 UIDVALIDITY 1006 UNSEEN 0 HIGHESTMODSEQ 5)\r\n"
         "* STATUS \"Lists/a\" (MESSAGES 0 UIDNEXT 1 UIDVALIDITY 1007 UNSEEN 0 HIGHESTMODSEQ 6)\r\n"
         "a OK NOTIFY completed\r\n"},
        {OTHER, "x APPEND Box {1+}\r\nx\r\n", "* STATUS \"Box\" (MESSAGES 1 UIDNEXT 2 UIDVALIDITY 1005 UNSEEN 1)\r\n"},
        {OTHER, "x APPEND Lists/a {1+}\r\nx\r\n",
         "* STATUS \"Lists/a\" (MESSAGES 1 UIDNEXT 2 UIDVALIDITY 1007 UNSEEN 1)\r\n"},
        {OTHER, "x APPEND INBOX {1+}\r\nx\r\n", ""},
        /* flags where they were asked for */
        {OTHER, "x SELECT Box\r\n", ""},
        {OTHER, "x STORE 1 +FLAGS (\\Seen)\r\n", ""},
        {OTHER, "x SELECT Lists/a\r\n", ""},
        {OTHER, "x STORE 1 +FLAGS (\\Seen \\Deleted)\r\n", "* STATUS \"Lists/a\" (UIDVALIDITY 1007 UNSEEN 0)\r\n"},
        {OTHER, "x EXPUNGE\r\n", "* STATUS \"Lists/a\" (MESSAGES 0 UIDNEXT 2 UIDVALIDITY 1007 UNSEEN 0)\r\n"},
        /* a mailbox that is made later is one of them (6.5), and what the client does itself is no news (5) */
        {OTHER, "x CREATE Lists/b\r\n", ""},
        {OTHER, "x APPEND Lists/b {1+}\r\nx\r\n",
         "* STATUS \"Lists/b\" (MESSAGES 1 UIDNEXT 2 UIDVALIDITY 1010 UNSEEN 1)\r\n"},
        {CLIENT, "b APPEND Lists/b {1+}\r\nx\r\n", "b OK [APPENDUID 1010 2] APPEND completed\r\n"},
        /* with CONDSTORE */
        {CLIENT, "c ENABLE CONDSTORE\r\n", "* ENABLED CONDSTORE\r\nc OK ENABLE completed\r\n"},
        {OTHER, "x APPEND Lists {1+}\r\nx\r\n",
         "* STATUS \"Lists\" (MESSAGES 1 UIDNEXT 2 UIDVALIDITY 1006 UNSEEN 1 HIGHESTMODSEQ 18)\r\n"},
        /* the selected mailbox is the business of SELECTED alone */
        {CLIENT, "d UNSELECT\r\n", "d BAD No mailbox selected\r\n"},
        {CLIENT, "e NOTIFY NONE\r\n", "e OK NOTIFY completed\r\n"},
        {OTHER, "x APPEND Lists {1+}\r\nx\r\n", ""},
    };
    TABLE(rows);
}

static void select_inbox(struct imap_client *c, const char *before)
{
    imap_client_login(c, fb, "bob@example.org", "secret");
    imap_client_send(c, slice_str(before));
    imap_client_send(c, slice_str("s SELECT INBOX\r\n"));
    assert_true(imap_client_saw(c, "s OK "));
    imap_client_forget(c);
}

/* 6.1.1, 5.2 */
static void test_selected(void **state)
{
    (void)state;
    static const struct others_row rows[] = {
        /* what there was meanwhile comes at once (3.1) */
        {OTHER, "x APPEND INBOX {1+}\r\nx\r\n", ""},
        {CLIENT,
         "a NOTIFY SET (selected (MessageNew (UID BODY.PEEK[HEADER.FIELDS (subject)] FLAGS) MessageExpunge)) "
         "(personal (MessageNew MessageExpunge FlagChange))\r\n",
         "* 2 EXISTS\r\na OK NOTIFY completed\r\n"
         "* 2 FETCH (UID 2 FLAGS () BODY[HEADER.FIELDS (subject)] {2}\r\n\r\n)\r\n"},
        {OTHER, "x APPEND INBOX (\\Flagged) {15+}\r\nSubject: a\r\n\r\nx\r\n",
         "* 3 EXISTS\r\n* 3 FETCH (UID 3 FLAGS (\\Flagged) BODY[HEADER.FIELDS (subject)] {14}\r\nSubject: "
         "a\r\n\r\n)\r\n"},
        {OTHER, "x SELECT INBOX\r\n", ""},
        {OTHER, "x STORE 1 +FLAGS (\\Deleted)\r\n", ""}, /* no FlagChange there */
        {OTHER, "x EXPUNGE\r\n", "* 1 EXPUNGE\r\n"},
        {CLIENT, "b NOOP\r\n", "b OK NOOP completed\r\n"},
        /* nothing of what the client brings itself */
        {CLIENT, "c APPEND INBOX {1+}\r\nx\r\n", "* 3 EXISTS\r\nc OK [APPENDUID 1002 4] APPEND completed\r\n"},
        {CLIENT, "d UID COPY 4 INBOX\r\n", "* 4 EXISTS\r\nd OK [COPYUID 1002 4 5] COPY completed\r\n"},
        {OTHER, "x APPEND Box {1+}\r\nx\r\n", "* STATUS \"Box\" (MESSAGES 1 UIDNEXT 2 UIDVALIDITY 1005 UNSEEN 1)\r\n"},
        /* 4: the same while it idles */
        {CLIENT, "e IDLE\r\n", "+ idling\r\n"},
        {OTHER, "x APPEND INBOX {1+}\r\nx\r\n",
         "* 5 EXISTS\r\n* 5 FETCH (UID 6 FLAGS () BODY[HEADER.FIELDS (subject)] {2}\r\n\r\n)\r\n"},
        {OTHER, "x APPEND Lists {1+}\r\nx\r\n",
         "* STATUS \"Lists\" (MESSAGES 1 UIDNEXT 2 UIDVALIDITY 1006 UNSEEN 1)\r\n"},
        {CLIENT, "DONE\r\n", "e OK IDLE completed\r\n"},
        /* flags, too */
        {CLIENT, "f NOTIFY SET (selected (MessageNew MessageExpunge FlagChange))\r\n",
         "* 1 FETCH (UID 2 FLAGS ())\r\n* 2 FETCH (UID 3 FLAGS (\\Flagged))\r\n* 3 FETCH (UID 4 FLAGS ())\r\n"
         "* 4 FETCH (UID 5 FLAGS ())\r\n* 5 FETCH (UID 6 FLAGS ())\r\nf OK NOTIFY completed\r\n"},
        {OTHER, "x STORE 1 +FLAGS (\\Seen)\r\n", "* 1 FETCH (UID 2 FLAGS (\\Seen))\r\n"},
        /* a client that says nothing of the selected mailbox does not want to hear of it */
        {CLIENT, "g NOTIFY SET (personal (MailboxName))\r\n", "g OK NOTIFY completed\r\n"},
        {OTHER, "x STORE 2 +FLAGS (\\Deleted)\r\n", ""},
        {OTHER, "x EXPUNGE\r\n", ""},
        {OTHER, "x APPEND INBOX {1+}\r\nx\r\n", ""},
        {CLIENT, "h NOOP\r\n", "h OK NOOP completed\r\n"},
        {CLIENT, "i SEARCH ALL\r\n", "* SEARCH 1 3 4 5\r\ni OK [EXPUNGEISSUED] SEARCH completed\r\n"},
        /* 5: a snapshot, until it asks again */
        {CLIENT, "j NOTIFY SET (selected (MessageNew MessageExpunge))\r\n",
         "* 2 EXPUNGE\r\n* 5 EXISTS\r\nj OK NOTIFY completed\r\n"},
    };
    struct imap_client c;
    select_inbox(&c, "");
    others_talk(&c, rows, sizeof rows / sizeof *rows, short_turns);
    imap_client_close(&c);
}

/* 6.1.2 */
static void test_delayed(void **state)
{
    (void)state;
    static const struct others_row rows[] = {
        {CLIENT, "a NOTIFY SET (selected-delayed (MessageNew MessageExpunge FlagChange))\r\n",
         "a OK NOTIFY completed\r\n"},
        {OTHER, "x APPEND INBOX {1+}\r\nx\r\n", "* 2 EXISTS\r\n"},
        {OTHER, "x SELECT INBOX\r\n", ""},
        {OTHER, "x STORE 1 +FLAGS (\\Deleted)\r\n", "* 1 FETCH (UID 1 FLAGS (\\Deleted))\r\n"},
        {OTHER, "x EXPUNGE\r\n", ""},
        {CLIENT, "b FETCH 2 UID\r\n", "* 2 FETCH (UID 2)\r\nb OK FETCH completed\r\n"},
        {CLIENT, "c IDLE\r\n", "+ idling\r\n* 1 EXPUNGE\r\n"},
        {CLIENT, "DONE\r\n", "c OK IDLE completed\r\n"},
        {OTHER, "x STORE 1 +FLAGS (\\Deleted)\r\n", "* 1 FETCH (UID 2 FLAGS (\\Deleted))\r\n"},
        {OTHER, "x EXPUNGE\r\n", ""},
        {CLIENT, "d NOOP\r\n", "* 1 EXPUNGE\r\nd OK NOOP completed\r\n"},
    };
    struct imap_client c;
    select_inbox(&c, "");
    others_talk(&c, rows, sizeof rows / sizeof *rows, short_turns);
    imap_client_close(&c);
}

/* 5.4, 5.5 */
static void test_names(void **state)
{
    (void)state;
    static const struct others_row rows[] = {
        {CLIENT, "a NOTIFY SET (mailboxes Quiet NONE) (personal (MailboxName)) (subscribed (SubscriptionChange))\r\n",
         "a OK NOTIFY completed\r\n"},
        {OTHER, "x CREATE Box/new\r\n",
         "* LIST (\\HasNoChildren) \"/\" \"Box/new\"\r\n* LIST (\\HasChildren) \"/\" \"Box\"\r\n"},
        {OTHER, "x RENAME Box/new Other\r\n",
         "* LIST (\\HasNoChildren) \"/\" \"Other\" (\"OLDNAME\" (\"Box/new\"))\r\n"},
        {OTHER, "x SUBSCRIBE Other\r\n", "* LIST (\\Subscribed \\HasNoChildren) \"/\" \"Other\"\r\n"},
        {OTHER, "x UNSUBSCRIBE Other\r\n", "* LIST (\\HasNoChildren) \"/\" \"Other\"\r\n"},
        {OTHER, "x DELETE Lists/a\r\n",
         "* LIST (\\NonExistent) \"/\" \"Lists/a\"\r\n* LIST (\\HasNoChildren) \"/\" \"Lists\"\r\n"},
        {OTHER, "x CREATE Trash (USE (\\Trash))\r\n", "* LIST (\\HasNoChildren \\Trash) \"/\" \"Trash\"\r\n"},
        {OTHER, "x CREATE &AOQ-\r\n", "* LIST (\\HasNoChildren) \"/\" \"&AOQ-\"\r\n"},
        {OTHER, "x RENAME INBOX Old\r\n", "* LIST (\\HasNoChildren) \"/\" \"Old\" (\"OLDNAME\" (\"INBOX\"))\r\n"},
        {OTHER, "x CREATE Quiet\r\n", ""},
        /* what the client does itself */
        {CLIENT, "b CREATE Mine\r\n", "b OK [MAILBOXID (Me)] CREATE completed\r\n"},
        {CLIENT, "c SUBSCRIBE Mine\r\n", "c OK SUBSCRIBE completed\r\n"},
        {OTHER, "x APPEND Box {1+}\r\nx\r\n", ""},
    };
    TABLE(rows);
}

/* 5.6, 5.7 */
static void test_metadata(void **state)
{
    (void)state;
    static const struct others_row rows[] = {
        {CLIENT, "a NOTIFY SET (mailboxes Box (MailboxMetadataChange ServerMetadataChange))\r\n",
         "a OK NOTIFY completed\r\n"},
        {OTHER, "x SETMETADATA Box (/shared/comment \"x\")\r\n", "* METADATA \"Box\" /shared/comment\r\n"},
        {OTHER, "x SETMETADATA Box (/shared/comment NIL)\r\n", "* METADATA \"Box\" /shared/comment\r\n"},
        {OTHER, "x SETMETADATA INBOX (/private/comment \"x\")\r\n", ""},
        {OTHER, "x SETMETADATA \"\" (/private/comment \"x\")\r\n", "* METADATA \"\" /private/comment\r\n"},
        {CLIENT, "b SETMETADATA Box (/shared/comment \"y\")\r\n", "b OK SETMETADATA completed\r\n"},
    };
    TABLE(rows);
}

/* 3.1, 5.4, 5.9: what others share, as far as they do. */
static void test_acl(void **state)
{
    (void)state;
    static const struct others_row rows[] = {
        {CLIENT,
         "a NOTIFY SET STATUS (subtree Shared (MessageNew MessageExpunge FlagChange)) (personal (MailboxName))\r\n",
         "* LIST (\\HasNoChildren \\NoAccess) \"/\" \"Shared/ann@example.org/Seen\"\r\n"
         "* STATUS \"Shared/ann@example.org/Box\" (MESSAGES 0 UIDNEXT 1 UIDVALIDITY 1009 UNSEEN 0 HIGHESTMODSEQ 8)\r\n"
         "a OK NOTIFY completed\r\n"},
        {ANN, "x APPEND Box {1+}\r\nx\r\n",
         "* STATUS \"Shared/ann@example.org/Box\" (MESSAGES 1 UIDNEXT 2 UIDVALIDITY 1009 UNSEEN 1)\r\n"},
        {ANN, "x APPEND Seen {1+}\r\nx\r\n", ""},
        {ANN, "x APPEND INBOX {1+}\r\nx\r\n", ""},
        /* he may not read it any more */
        {ANN, "x SETACL Box bob@example.org l\r\n", ""},
        {ANN, "x APPEND Box {1+}\r\nx\r\n", ""},
        {ANN, "x SETACL Box bob@example.org \"\"\r\n",
         "* LIST (\\NonExistent \\NoAccess) \"/\" \"Shared/ann@example.org/Box\"\r\n"},
        {ANN, "x APPEND Box {1+}\r\nx\r\n", ""},
        {ANN, "x RENAME Box Hidden\r\n", ""},
        {ANN, "x CREATE Secret\r\n", ""},
        /* and has it again */
        {ANN, "x SETACL Hidden bob@example.org lr\r\n",
         "* LIST (\\HasNoChildren) \"/\" \"Shared/ann@example.org/Hidden\"\r\n"},
        {ANN, "x APPEND Hidden {1+}\r\nx\r\n",
         "* STATUS \"Shared/ann@example.org/Hidden\" (MESSAGES 4 UIDNEXT 5 UIDVALIDITY 1009 UNSEEN 4)\r\n"},
    };
    uint64_t box = fake_backend_mailbox(fb, ann, "Box"), seen = fake_backend_mailbox(fb, ann, "Seen");
    fake_backend_rights(fb, box, bob, RIGHT_LOOKUP | RIGHT_READ);
    fake_backend_rights(fb, seen, bob, RIGHT_LOOKUP);
    fake_backend_run(fb);
    TABLE(rows);
}

/* ---- slow, gone and malicious clients ---- */

static void open_small(struct imap_client *c, size_t notify_max)
{
    static struct session_limits limits;
    limits = session_limits_default;
    limits.notify_max = notify_max;
    imap_client_open_limits(c, fb, true, &limits);
    imap_client_send(c, slice_str("l LOGIN bob@example.org secret\r\n"));
    imap_client_forget(c);
}

/* 3.1, 5.8: what waits for a client stays small. */
static void test_overflow(void **state)
{
    (void)state;
    struct imap_client c;
    open_small(&c, 500);
    imap_client_talk(
        &c,
        "a NOTIFY SET (mailboxes (Box aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
        " aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
        "a"
        " aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
        "a"
        " aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
        "a)"
        " (MailboxName))\r\n",
        "a NO [NOTIFICATIONOVERFLOW] More than 500 bytes of NOTIFY arguments (limits.notify_kb)\r\n");
    imap_client_talk(&c, "b NOTIFY SET (personal (MailboxName MessageNew MessageExpunge))\r\n",
                     "b OK NOTIFY completed\r\n");
    /* One mailbox that changes all the time is one thing to tell. */
    uint64_t box = fake_backend_find(fb, bob, "Box"), lists = fake_backend_find(fb, bob, "Lists");
    for (unsigned i = 0; i < 1000; i++) {
        fake_backend_message(fb, i % 2 ? box : lists, SLICE_LITERAL(MAIL), 0, 0);
        fake_backend_run(fb);
    }
    imap_client_pump(&c);
    imap_client_expect(&c, "* STATUS \"Box\" (MESSAGES 500 UIDNEXT 501 UIDVALIDITY 1005 UNSEEN 500)\r\n"
                           "* STATUS \"Lists\" (MESSAGES 500 UIDNEXT 501 UIDVALIDITY 1006 UNSEEN 500)\r\n");
    /* Very many are not. */
    for (unsigned i = 0; i < 100; i++) {
        char name[20];
        snprintf(name, sizeof name, "more-%u", i);
        fake_backend_message(fb, fake_backend_mailbox(fb, bob, name), SLICE_LITERAL(MAIL), 0, 0);
        fake_backend_run(fb);
    }
    imap_client_pump(&c);
    imap_client_expect(&c, "* OK [NOTIFICATIONOVERFLOW] Too many pending events, NOTIFY is disabled\r\n");
    fake_backend_message(fb, box, SLICE_LITERAL(MAIL), 0, 0);
    imap_client_pump(&c);
    imap_client_expect(&c, "");
    assert_int_equal(fb->listeners, 0);
    imap_client_close(&c);
}

/* Somebody shares, or ends sharing, more mailboxes than are told one by one. */
static void test_many_names(void **state)
{
    (void)state;
    struct imap_client c, d;
    imap_client_login(&c, fb, "bob@example.org", "secret");
    imap_client_login(&d, fb, "bob@example.org", "secret");
    imap_client_talk(&c, "a NOTIFY SET (subscribed (MailboxName))\r\n", "a OK NOTIFY completed\r\n");
    imap_client_talk(&d, "a NOTIFY SET (personal (MailboxName))\r\n", "a OK NOTIFY completed\r\n");
    fake_backend_many(fb, bob);
    imap_client_pump(&c);
    imap_client_pump(&d);
    imap_client_expect(&c, "* OK [NOTIFICATIONOVERFLOW] Too many pending events, NOTIFY is disabled\r\n");
    imap_client_expect(&d, "");
    imap_client_close(&c);
    imap_client_close(&d);
}

/* What is pushed waits for a command that is on its way, and commands for a push only as long as one portion lasts. */
static void test_between(void **state)
{
    (void)state;
    struct imap_client c;
    select_inbox(&c, "n NOTIFY SET (selected (MessageNew (BODY.PEEK[TEXT]) MessageExpunge)) (personal (MessageNew "
                     "MessageExpunge))\r\n");
    uint64_t box = fake_backend_find(fb, bob, "Box");
    imap_client_talk(&c, "a NO", "");
    fake_backend_message(fb, box, SLICE_LITERAL(MAIL), 0, 0);
    imap_client_pump(&c);
    imap_client_expect(&c, "");
    imap_client_talk(&c, "OP\r\n",
                     "a OK NOOP completed\r\n* STATUS \"Box\" (MESSAGES 1 UIDNEXT 2 UIDVALIDITY 1005 UNSEEN 1)\r\n");
    for (unsigned i = 0; i < 1000; i++)
        fake_backend_message(fb, inbox, SLICE_LITERAL(MAIL), 0, 0);
    fb->held[FAKE_BODY] = true;
    imap_client_pump(&c);
    imap_client_expect(&c, "* 1001 EXISTS\r\n");
    imap_client_send(&c, slice_str("b NOOP\r\n"));
    imap_client_expect(&c, "");
    fb->held[FAKE_BODY] = false;
    imap_client_pump(&c);
    assert_true(imap_client_saw(&c, "* 257 FETCH (BODY[TEXT] {6}\r\ntext\r\n)\r\nb OK NOOP completed\r\n* 258 FETCH "));
    assert_true(imap_client_saw(&c, "* 1001 FETCH (BODY[TEXT] {6}\r\ntext\r\n)\r\n"));
    imap_client_close(&c);
}

/* Who hangs up amid a push, or logs out, leaves nothing behind. */
static void test_gone(void **state)
{
    (void)state;
    struct imap_client c;
    select_inbox(&c,
                 "n NOTIFY SET (selected (MessageNew (BODY.PEEK[]) MessageExpunge)) (subscribed (MailboxName))\r\n");
    fb->held[FAKE_BODY] = true;
    fake_backend_message(fb, inbox, SLICE_LITERAL(MAIL), 0, 0);
    imap_client_pump(&c);
    imap_client_expect(&c, "* 2 EXISTS\r\n");
    fb->held[FAKE_BODY] = false;
    imap_client_close(&c);
    assert_int_equal(fb->listeners, 0);
    imap_client_login(&c, fb, "bob@example.org", "secret");
    fb->held[FAKE_COMPUTE] = true;
    imap_client_talk(&c, "a NOTIFY SET STATUS (personal (MessageNew MessageExpunge))\r\n", "");
    fb->held[FAKE_COMPUTE] = false;
    imap_client_close(&c);
    imap_client_login(&c, fb, "bob@example.org", "secret");
    imap_client_talk(&c, "a NOTIFY SET (personal (MessageNew MessageExpunge))\r\n", "a OK NOTIFY completed\r\n");
    imap_client_talk(&c, "b UNAUTHENTICATE\r\n", "b OK UNAUTHENTICATE completed\r\n");
    assert_int_equal(fb->listeners, 0);
    imap_client_close(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_grammar, setup, teardown),
        cmocka_unit_test_setup_teardown(test_messages, setup, teardown),
        cmocka_unit_test_setup_teardown(test_selected, setup, teardown),
        cmocka_unit_test_setup_teardown(test_delayed, setup, teardown),
        cmocka_unit_test_setup_teardown(test_names, setup, teardown),
        cmocka_unit_test_setup_teardown(test_metadata, setup, teardown),
        cmocka_unit_test_setup_teardown(test_acl, setup, teardown),
        cmocka_unit_test_setup_teardown(test_overflow, setup, teardown),
        cmocka_unit_test_setup_teardown(test_many_names, setup, teardown),
        cmocka_unit_test_setup_teardown(test_between, setup, teardown),
        cmocka_unit_test_setup_teardown(test_gone, setup, teardown),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    short_turns = true;
    return failed + cmocka_run_group_tests(tests, NULL, NULL);
}
