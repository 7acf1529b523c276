/* Extensions, a table each, by the sections of their RFCs. */
#include "tests/unit/protocol/support_imap_client.h"

#include "base/log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct fake_backend *fb;
static uint64_t bob, inbox;

static int setup(void **state)
{
    (void)state;
    log_set_level(LOG_ERROR);
    fb = fake_backend_new();
    bob = fake_backend_account(fb, "bob@example.org", "secret");
    inbox = fake_backend_find(fb, bob, "INBOX");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    fake_backend_free(&fb);
    return 0;
}

struct row {
    const char *say, *expect;
};

static void talk(const struct row *rows, size_t n)
{
    struct imap_client c;
    imap_client_login(&c, fb, "bob@example.org", "secret");
    for (size_t i = 0; i < n; i++)
        imap_client_talk(&c, rows[i].say, rows[i].expect);
    imap_client_close(&c);
}
#define TABLE(rows) talk(rows, sizeof rows / sizeof *rows)

/* RFC 9208 */
static void test_quota(void **state)
{
    (void)state;
    static const struct row none[] = {
        {"a GETQUOTAROOT inbox\r\n", "* QUOTAROOT \"INBOX\"\r\na OK GETQUOTAROOT completed\r\n"},
        {"b GETQUOTA \"\"\r\n", "b NO [NONEXISTENT] Quota root doesn't exist\r\n"},
    };
    static const struct row limited[] = {
        /* 4.2 */
        {"a GETQUOTA \"\"\r\n", "* QUOTA \"\" (STORAGE 2 10)\r\na OK GETQUOTA completed\r\n"},
        {"b GETQUOTA other\r\n", "b NO [NONEXISTENT] Quota root doesn't exist\r\n"},
        /* 4.3 */
        {"c GETQUOTAROOT INBOX\r\n",
         "* QUOTAROOT \"INBOX\" \"\"\r\n* QUOTA \"\" (STORAGE 2 10)\r\nc OK GETQUOTAROOT completed\r\n"},
        {"d GETQUOTAROOT Nope\r\n",
         "* QUOTAROOT \"Nope\" \"\"\r\n* QUOTA \"\" (STORAGE 2 10)\r\nd OK GETQUOTAROOT completed\r\n"},
        /* 4.1 */
        {"e SETQUOTA \"\" (STORAGE 512 MESSAGE 7)\r\n", "e NO [NOPERM] Only the administrator can set quotas\r\n"},
        {"f SETQUOTA \"\" ()\r\n", "f NO [NOPERM] Only the administrator can set quotas\r\n"},
        {"g SETQUOTA \"\" (STORAGE)\r\n", "g BAD Missing space or argument\r\n"},
        /* 5.1: how much an EXPUNGE gives back */
        {"h STATUS INBOX (DELETED DELETED-STORAGE)\r\n",
         "* STATUS \"INBOX\" (DELETED 1 DELETED-STORAGE 1500)\r\nh OK STATUS completed\r\n"},
    };
    static const struct row messages[] = {
        /* 5.2 */
        {"a GETQUOTA \"\"\r\n", "* QUOTA \"\" (MESSAGE 1 2)\r\na OK GETQUOTA completed\r\n"},
        {"b APPEND INBOX {1+}\r\nx\r\n", "b OK [APPENDUID 1002 2] APPEND completed\r\n"},
        {"c APPEND INBOX {1+}\r\nx\r\n", "c NO [OVERQUOTA] Message count quota exceeded\r\n"},
    };
    static const struct row both[] = {
        {"a GETQUOTA \"\"\r\n", "* QUOTA \"\" (STORAGE 2 10 MESSAGE 2 3)\r\na OK GETQUOTA completed\r\n"},
    };
    static uint8_t text[1500];
    memset(text, 'x', sizeof text);
    TABLE(none);
    fake_backend_quota(fb, bob, 10240, 0);
    fake_backend_message(fb, inbox, slice_make(text, sizeof text), FLAG_DELETED, 0);
    TABLE(limited);
    fake_backend_quota(fb, bob, 0, 2);
    TABLE(messages);
    fake_backend_quota(fb, bob, 10240, 3);
    TABLE(both);
}

static const char over_quota[] = "a NO [OVERQUOTA] Quota exceeded\r\n", invited[] = "+ OK\r\n";

static void test_quota_before_literal(void **state)
{
    (void)state;
    static const struct row rows[] = {
        {"a APPEND INBOX {6}\r\n", invited},
        {"a APPEND INBOX {7}\r\n", over_quota},
        {"a APPEND INBOX {1+}\r\nx {1}\r\n", "a NO [OVERQUOTA] Message count quota exceeded\r\n"},
        {"a APPEND INBOX CATENATE (URL /INBOX/;UID=2 TEXT {2}\r\n", invited},
        {"a APPEND INBOX CATENATE (URL /INBOX/;UID=2 TEXT {3}\r\n", over_quota},
        {"a REPLACE 1 INBOX {10}\r\n", invited},
        {"a REPLACE 1 INBOX {11}\r\n", over_quota},
        {"a UID REPLACE 2 INBOX {10}\r\n", invited},
        {"a UID REPLACE 2 INBOX {11}\r\n", over_quota},
        {"a APPEND Shared/ann@example.org/Open {20}\r\n", invited},
        {"a APPEND Shared/ann@example.org/Open {21}\r\n", over_quota},
        {"a REPLACE 1 Shared/ann@example.org/Open {21}\r\n", over_quota},
        {"a APPEND Shared/ann@example.org/Seen {21}\r\n", invited},
        {"a APPEND Shared/ann@example.org/INBOX {21}\r\n", invited},
    };
    uint64_t ann = fake_backend_account(fb, "ann@example.org", "secret");
    fake_backend_rights(fb, fake_backend_mailbox(fb, ann, "Open"), bob, RIGHT_LOOKUP | RIGHT_INSERT);
    fake_backend_rights(fb, fake_backend_mailbox(fb, ann, "Seen"), bob, RIGHT_LOOKUP);
    fake_backend_quota(fb, ann, 20, 0);
    fake_backend_quota(fb, bob, 10, 2);
    fake_backend_expunge(fb, inbox, fake_backend_message(fb, inbox, slice_str("gone"), 0, 0));
    fake_backend_message(fb, inbox, slice_str("four"), 0, 0);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct imap_client c;
        imap_client_login(&c, fb, "bob@example.org", "secret");
        imap_client_send(&c, slice_str("s SELECT INBOX\r\n"));
        imap_client_forget(&c);
        imap_client_talk(&c, rows[i].say, rows[i].expect);
        imap_client_close(&c);
    }
}

/* Room was made through another node. Until that is known no input is taken, though the backend has room for it. */
static void test_quota_lagging(void **state)
{
    (void)state;
    struct imap_client c;
    fake_backend_quota(fb, bob, 8, 0);
    fake_backend_message(fb, inbox, slice_str("7 bytes"), 0, 0);
    imap_client_login(&c, fb, "bob@example.org", "secret");
    fb->tight = fb->held[FAKE_SYNC] = true;
    imap_client_talk(&c, "a APPEND INBOX {1+}\r\nx {2}\r\n", "");
    assert_true(c.s->blocked);
    fake_backend_expunge(fb, inbox, 1);
    fb->held[FAKE_SYNC] = false;
    imap_client_talk(&c, "yz\r\n", "+ OK\r\na OK [APPENDUID 1002 2:3] APPEND completed\r\n");
    imap_client_talk(&c, "a APPEND INBOX {3}\r\n", over_quota);
    imap_client_talk(&c, "b NOOP\r\n", "b OK NOOP completed\r\n");
    imap_client_close(&c);
}

static uint64_t ann_box(const char *name)
{
    uint64_t ann = fake_backend_account(fb, "ann@example.org", "secret");
    return fake_backend_mailbox(fb, ann, name);
}

/* RFC 4314, RFC 8440 */
static void test_acl(void **state)
{
    (void)state;
    static const struct row own[] = {
        /* 3.5, 2.1.1: "c" and "d" are for clients of RFC 2086 */
        {"a MYRIGHTS INBOX\r\n", "* MYRIGHTS \"INBOX\" lrswipkxteacd\r\na OK MYRIGHTS completed\r\n"},
        {"b MYRIGHTS Nope\r\n", "b NO [NONEXISTENT] Mailbox doesn't exist\r\n"},
        /* 3.3 */
        {"c GETACL INBOX\r\n", "* ACL \"INBOX\" \"bob@example.org\" lrswipkxteacd\r\nc OK GETACL completed\r\n"},
        /* 3.1 */
        {"d SETACL INBOX ann@example.org lrsd\r\n", "d OK SETACL completed\r\n"},
        {"e SETACL INBOX ann@example.org +c\r\n", "e OK SETACL completed\r\n"},
        {"f SETACL INBOX ann@example.org -sx\r\n", "f OK SETACL completed\r\n"},
        {"g GETACL INBOX\r\n", "* ACL \"INBOX\" \"bob@example.org\" lrswipkxteacd \"ann@example.org\" lrktecd\r\n"
                               "g OK GETACL completed\r\n"},
        {"h SETACL INBOX ann@example.org lrQ\r\n", "h BAD Unknown right\r\n"},
        {"i SETACL INBOX ann@example.org lrq\r\n", "i BAD Unknown right\r\n"},
        {"j SETACL INBOX \"\" lr\r\n", "j BAD Empty identifier\r\n"},
        {"k SETACL INBOX anyone lr\r\n",
         "k NO [CANNOT] Identifier must be the address of a user in the same domain\r\n"},
        {"l SETACL INBOX bob@example.org lr\r\n", "l NO [CANNOT] Cannot change the rights of the mailbox owner\r\n"},
        {"m SETACL Nope ann@example.org lr\r\n", "m NO [NONEXISTENT] Mailbox doesn't exist\r\n"},
        /* 3.2 */
        {"n DELETEACL INBOX ann@example.org\r\n", "n OK DELETEACL completed\r\n"},
        {"o GETACL INBOX\r\n", "* ACL \"INBOX\" \"bob@example.org\" lrswipkxteacd\r\no OK GETACL completed\r\n"},
        /* 3.4 */
        {"p LISTRIGHTS INBOX ann@example.org\r\n",
         "* LISTRIGHTS \"INBOX\" \"ann@example.org\" \"\" l r s w i p k x t e a c d\r\np OK LISTRIGHTS completed\r\n"},
        {"q LISTRIGHTS INBOX Bob@example.org\r\n",
         "* LISTRIGHTS \"INBOX\" \"Bob@example.org\" lrswipkxteacd\r\nq OK LISTRIGHTS completed\r\n"},
        {"r LISTRIGHTS INBOX anyone\r\n", "* LISTRIGHTS \"INBOX\" \"anyone\" \"\"\r\nr OK LISTRIGHTS completed\r\n"},
        {"s NAMESPACE\r\n", "* NAMESPACE ((\"\" \"/\")) ((\"Shared/\" \"/\")) NIL\r\ns OK NAMESPACE completed\r\n"},
    };
    static const struct row others[] = {
        {"a LIST \"\" Shared/* RETURN (MYRIGHTS STATUS (MESSAGES))\r\n",
         "* LIST (\\HasNoChildren) \"/\" \"Shared/ann@example.org/Box\"\r\n"
         "* MYRIGHTS \"Shared/ann@example.org/Box\" lrs\r\n"
         "* STATUS \"Shared/ann@example.org/Box\" (MESSAGES 1)\r\n"
         "a OK LIST completed\r\n"},
        /* 6: nothing tells of a mailbox that is not shared */
        {"b GETACL Shared/ann@example.org/INBOX\r\n", "b NO [NONEXISTENT] Mailbox doesn't exist\r\n"},
        {"c SELECT Shared/ann@example.org/INBOX\r\n", "c NO [NONEXISTENT] Mailbox doesn't exist\r\n"},
        {"d GETACL Shared/ann@example.org/Box\r\n", "d NO [NOPERM] Permission denied\r\n"},
        {"e SETACL Shared/ann@example.org/Box bob@example.org +a\r\n", "e NO [NOPERM] Permission denied\r\n"},
        {"f LISTRIGHTS Shared/ann@example.org/Box bob@example.org\r\n", "f NO [NOPERM] Permission denied\r\n"},
        /* 5.2, and PERMANENTFLAGS of 5.1.1 */
        {"g SELECT Shared/ann@example.org/Box\r\n",
         "* FLAGS (\\Answered \\Flagged \\Deleted \\Seen \\Draft)\r\n* OK [PERMANENTFLAGS (\\Seen)] Flags permitted\r\n"
         "* 1 EXISTS\r\n* 0 RECENT\r\n* OK [UNSEEN 1] First unseen\r\n* OK [UIDVALIDITY 1005] UIDs valid\r\n"
         "* OK [UIDNEXT 2] Next UID\r\n* OK [HIGHESTMODSEQ 11] Highest\r\n* OK [MAILBOXID (M5)] Ok\r\n"
         "g OK [READ-ONLY] SELECT completed\r\n"},
        /* 4 */
        {"h EXPUNGE\r\n", "h NO [NOPERM] Permission denied\r\n"},
        {"i COPY 1 Shared/ann@example.org/Box\r\n", "i NO [NOPERM] Permission denied\r\n"},
        {"j COPY 1 INBOX\r\n", "j OK [COPYUID 1002 1 1] COPY completed\r\n"},
        {"k APPEND Shared/ann@example.org/Box {1+}\r\nx\r\n", "k NO [NOPERM] Permission denied\r\n"},
        {"l CLOSE\r\n", "l OK CLOSE completed\r\n"},
        /* One's own rights need none to give them up. */
        {"m DELETEACL Shared/ann@example.org/Box ann@example.org\r\n", "m NO [NOPERM] Permission denied\r\n"},
        {"n DELETEACL Shared/ann@example.org/Box bob@example.org\r\n", "n OK DELETEACL completed\r\n"},
        {"o DELETEACL Shared/ann@example.org/Box bob@example.org\r\n", "o NO [NONEXISTENT] Mailbox doesn't exist\r\n"},
    };
    uint64_t box = ann_box("Box");
    TABLE(own);
    fake_backend_message(fb, box, slice_str("Subject: x\r\n\r\n"), FLAG_DELETED, 0);
    fake_backend_rights(fb, box, bob, RIGHT_LOOKUP | RIGHT_READ | RIGHT_SEEN);
    TABLE(others);
}

/* RFC 5464 */
static void test_metadata(void **state)
{
    (void)state;
    static const struct row rows[] = {
        /* 4.3 */
        {"a SETMETADATA INBOX (/private/comment \"mine\" /Shared/Comment {4+}\r\nours)\r\n",
         "a OK SETMETADATA completed\r\n"},
        {"b SETMETADATA INBOX (/private/vendor/x/a ~{3+}\r\na b /private/vendor/x/a/b \"deep\")\r\n",
         "b OK SETMETADATA completed\r\n"},
        {"c SETMETADATA Nope (/private/comment NIL)\r\n", "c NO [NONEXISTENT] Mailbox doesn't exist\r\n"},
        {"d SETMETADATA INBOX (/comment \"x\")\r\n",
         "d BAD Entry name must be a valid path under /shared or /private\r\n"},
        {"e SETMETADATA INBOX (\"/private/a%b\" \"x\")\r\n",
         "e BAD Entry name must be a valid path under /shared or /private\r\n"},
        {"f SETMETADATA INBOX (/private//a \"x\")\r\n",
         "f BAD Entry name must be a valid path under /shared or /private\r\n"},
        /* 4.2 */
        {"g GETMETADATA INBOX /private/comment\r\n",
         "* METADATA \"INBOX\" (/private/comment \"mine\")\r\ng OK GETMETADATA completed\r\n"},
        {"h GETMETADATA INBOX (/shared/comment /private/comment /private/nope)\r\n",
         "* METADATA \"INBOX\" (/private/comment \"mine\" /shared/comment \"ours\")\r\nh OK GETMETADATA completed\r\n"},
        {"i GETMETADATA INBOX /private/nope\r\n", "i OK GETMETADATA completed\r\n"},
        /* 4.2.1, options on either side of the mailbox */
        {"j GETMETADATA INBOX (MAXSIZE 3) (/private/comment)\r\n",
         "j OK [METADATA LONGENTRIES 4] GETMETADATA completed\r\n"},
        {"k GETMETADATA (MAXSIZE 4 DEPTH 0) INBOX /private/comment\r\n",
         "* METADATA \"INBOX\" (/private/comment \"mine\")\r\nk OK GETMETADATA completed\r\n"},
        /* 4.2.2 */
        {"l GETMETADATA INBOX (DEPTH 1) /private\r\n",
         "* METADATA \"INBOX\" (/private/comment \"mine\")\r\nl OK GETMETADATA completed\r\n"},
        {"m GETMETADATA INBOX (DEPTH infinity) /private/vendor/x/a/b\r\n",
         "* METADATA \"INBOX\" (/private/vendor/x/a/b \"deep\")\r\nm OK GETMETADATA completed\r\n"},
        {"n GETMETADATA INBOX (DEPTH 2) /private\r\n", "n BAD DEPTH is 0, 1 or infinity\r\n"},
        {"o SETMETADATA INBOX (/private/comment NIL)\r\n", "o OK SETMETADATA completed\r\n"},
        {"p GETMETADATA INBOX /private/comment\r\n", "p OK GETMETADATA completed\r\n"},
        /* the server's: 3.2.1.1 */
        {"q SETMETADATA \"\" (/private/vendor/x/y \"1\")\r\n", "q OK SETMETADATA completed\r\n"},
        {"r GETMETADATA \"\" /private/vendor/x/y\r\n",
         "* METADATA \"\" (/private/vendor/x/y \"1\")\r\nr OK GETMETADATA completed\r\n"},
    };
    TABLE(rows);
}

/* RFC 4314 5.1.1: rights that change while the mailbox is open. */
static void test_acl_changes(void **state)
{
    (void)state;
    struct imap_client c;
    uint64_t box = ann_box("Box");
    fake_backend_rights(fb, box, bob, RIGHTS_ALL);
    imap_client_login(&c, fb, "bob@example.org", "secret");
    imap_client_send(&c, slice_str("s SELECT Shared/ann@example.org/Box\r\n"));
    assert_true(imap_client_saw(&c, "s OK [READ-WRITE] SELECT completed\r\n"));
    imap_client_forget(&c);
    fake_backend_rights(fb, box, bob, RIGHT_LOOKUP | RIGHT_READ | RIGHT_DELETE);
    imap_client_talk(&c, "a NOOP\r\n",
                     "* FLAGS (\\Answered \\Flagged \\Deleted \\Seen \\Draft)\r\n"
                     "* OK [PERMANENTFLAGS (\\Deleted)] Flags permitted\r\na OK NOOP completed\r\n");
    fake_backend_rights(fb, box, bob, RIGHT_LOOKUP);
    imap_client_talk(&c, "b NOOP\r\n", "* BYE Selected mailbox was deleted or is no longer accessible\r\n");
    imap_client_close(&c);
}

/* RFC 8508 */
static void test_replace(void **state)
{
    (void)state;
    static const struct row rows[] = {
        {"a REPLACE 1 Drafts {3+}\r\nabc\r\n", "a BAD No mailbox selected\r\n"},
        {"b CREATE Drafts\r\n", "b OK [MAILBOXID (M4)] CREATE completed\r\n"},
    };
    static const struct row selected[] = {
        /* 3.1, 4.3: the client hears of the new one first */
        {"a REPLACE 1 INBOX (\\Draft) {3}\r\n", "+ OK\r\n"},
        {"new\r\n", "* OK [APPENDUID 1002 4] Replaced\r\n* 1 EXPUNGE\r\n* 3 EXISTS\r\na OK REPLACE completed\r\n"},
        {"b FETCH 3 (FLAGS BODY.PEEK[])\r\n",
         "* 3 FETCH (FLAGS (\\Draft) BODY[] {5}\r\n\r\nnew)\r\nb OK FETCH completed\r\n"},
        /* 3.2; the mailbox may be another one, and a literal */
        {"c UID REPLACE 2 {6+}\r\nDrafts \" 1-Jan-2024 12:00:00 +0000\" {4+}\r\nsent\r\n",
         "* OK [APPENDUID 1004 1] Replaced\r\n* 1 EXPUNGE\r\nc OK REPLACE completed\r\n"},
        /* 3.3: nothing, when not all */
        {"d UID REPLACE 2 INBOX {1+}\r\nx\r\n", "d NO [EXPUNGEISSUED] Message to replace has been expunged\r\n"},
        {"e REPLACE 3 INBOX {1+}\r\nx\r\n", "e BAD Invalid message sequence number\r\n"},
        {"f REPLACE 1 Nope {1+}\r\nx\r\n", "f NO [TRYCREATE] Mailbox doesn't exist\r\n"},
        {"g REPLACE 1 INBOX {0+}\r\n\r\n", "g NO Message is empty\r\n"},
        {"h REPLACE 1:2 INBOX {1+}\r\nx\r\n", "h BAD Missing space or argument\r\n"},
        {"i REPLACE 0 INBOX {1+}\r\nx\r\n", "i BAD Invalid message number 0\r\n"},
        /* 4.7: one for one */
        {"j REPLACE 1 INBOX {1+}\r\nx {1+}\r\ny\r\n", "j BAD Unexpected text at end of command\r\n"},
        {"k UID SEARCH ALL\r\n", "* SEARCH 3 4\r\nk OK SEARCH completed\r\n"},
        {"l REPLACE * INBOX {1+}\r\nx\r\n",
         "* OK [APPENDUID 1002 5] Replaced\r\n* 2 EXPUNGE\r\n* 2 EXISTS\r\nl OK REPLACE completed\r\n"},
    };
    static const struct row resync[] = {
        /* 4.5 */
        {"m UID REPLACE 3 INBOX {1+}\r\nx\r\n", "* OK [APPENDUID 1002 6] Replaced\r\n* VANISHED 3\r\n* 2 EXISTS\r\nm "
                                                "OK [HIGHESTMODSEQ 11] REPLACE completed\r\n"},
    };
    for (unsigned i = 0; i < 3; i++)
        fake_backend_message(fb, inbox, slice_str("Subject: old\r\n\r\n"), 0, 0);
    TABLE(rows);
    struct imap_client c;
    imap_client_login(&c, fb, "bob@example.org", "secret");
    imap_client_send(&c, slice_str("s SELECT INBOX\r\n"));
    imap_client_forget(&c);
    for (size_t i = 0; i < sizeof selected / sizeof *selected; i++)
        imap_client_talk(&c, selected[i].say, selected[i].expect);
    imap_client_send(&c, slice_str("s ENABLE QRESYNC\r\n"));
    imap_client_forget(&c);
    imap_client_talk(&c, resync[0].say, resync[0].expect);
    imap_client_send(&c, slice_str("s EXAMINE INBOX\r\n"));
    imap_client_forget(&c);
    imap_client_talk(&c, "n REPLACE 1 INBOX {1+}\r\nx\r\n", "n NO [NOPERM] Mailbox is read-only\r\n");
    imap_client_close(&c);
}

static const char parts_mail[] = "Subject: a\r\nTo: b\r\nContent-Type: multipart/mixed; boundary=x\r\n\r\n"
                                 "--x\r\nContent-Type: text/plain\r\n\r\none\r\n--x\r\n\r\ntwo\r\n--x--\r\n";

static const struct row catenate_rows[] = {
    /* 3, as in appendix A: of the selected mailbox, and of any */
    {"a APPEND INBOX (\\Draft) CATENATE (URL \"/INBOX;UIDVALIDITY=1002/;UID=1/;section=HEADER\" TEXT {5}\r\n",
     "+ OK\r\n"},
    {"--x\r\n URL ;UID=1/;Section=1.MIME URL \"inbox/;UID=1/;section=1\" TEXT {7+}\r\n\r\n--x--)\r\n",
     "* 2 EXISTS\r\na OK [APPENDUID 1002 2] APPEND completed\r\n"},
    {"b FETCH 2 (FLAGS BODY.PEEK[])\r\n",
     "* 2 FETCH (FLAGS (\\Draft) BODY[] {107}\r\nSubject: a\r\nTo: b\r\nContent-Type: multipart/mixed; "
     "boundary=x\r\n\r\n"
     "--x\r\nContent-Type: text/plain\r\n\r\none\r\n--x--)\r\nb OK FETCH completed\r\n"},
    {"c FETCH 1 FLAGS\r\n", "* 1 FETCH (FLAGS ())\r\nc OK FETCH completed\r\n"}, /* not \Seen */
    /* URLs alone, escaped, as a literal, in part (RFC 5092); several messages (RFC 3502) */
    {"d APPEND INBOX CATENATE (URL {60+}\r\n/%49NBOX/;UID=1/;SECTION=HEADER.FIELDS%20(TO)/;PARTIAL=0.5  URL "
     "/INBOX/;UID=1/;PARTIAL=9) (\\Seen) {1+}\r\nx CATENATE (TEXT {1+}\r\ny URL /INBOX/;UID=1/;PARTIAL=0.7)\r\n",
     "d BAD Missing )\r\n"},
    {"e APPEND INBOX CATENATE (URL {58+}\r\n/%49NBOX/;UID=1/;SECTION=HEADER.FIELDS%20(TO)/;PARTIAL=0.5 URL "
     "/INBOX/;UID=1/;PARTIAL=0.7) (\\Seen) {1+}\r\nx CATENATE (TEXT {1+}\r\ny URL /INBOX/;UID=1/;PARTIAL=119)\r\n",
     "* 5 EXISTS\r\ne OK [APPENDUID 1002 3:5] APPEND completed\r\n"},
    {"f FETCH 3:5 BODY.PEEK[]\r\n", "* 3 FETCH (BODY[] {12}\r\nTo: bSubject)\r\n* 4 FETCH (BODY[] {3}\r\n\r\nx)\r\n* 5 "
                                    "FETCH (BODY[] {5}\r\n\r\ny\r\n)\r\n"
                                    "f OK FETCH completed\r\n"},
    /* 4.1: at once when the client waits, and the first one */
    {"g APPEND INBOX CATENATE (URL /INBOX/;UID=9 URL /INBOX/;UID=8 TEXT {3}\r\n",
     "g NO [BADURL /INBOX/;UID=9] Message or part not found\r\n"},
    {"h APPEND INBOX CATENATE (TEXT {3+}\r\nabc URL \"/a ]b/;UID=1\" TEXT {3+}\r\nabc)\r\n",
     "h NO [BADURL /a%20%5Db/;UID=1] Message or part not found\r\n"},
    {"i APPEND INBOX CATENATE (URL /INBOX;UIDVALIDITY=1/;UID=1)\r\n",
     "i NO [BADURL /INBOX;UIDVALIDITY=1/;UID=1] Message or part not found\r\n"},
    {"j APPEND INBOX CATENATE (URL /INBOX/;UID=1/;SECTION=3)\r\n",
     "j NO [BADURL /INBOX/;UID=1/;SECTION=3] Message or part not found\r\n"},
    {"k APPEND INBOX CATENATE (URL imap://bob@example.org/INBOX/;UID=1)\r\n",
     "k NO [BADURL imap://bob@example.org/INBOX/;UID=1] Message or part not found\r\n"},
    {"l APPEND INBOX CATENATE (URL /INBOX/;UID=1/;URLAUTH=anonymous)\r\n",
     "l NO [BADURL /INBOX/;UID=1/;URLAUTH=anonymous] Message or part not found\r\n"},
    {"m APPEND Nope CATENATE (URL /INBOX/;UID=1)\r\n", "m NO [TRYCREATE] Mailbox doesn't exist\r\n"},
    /* 5 */
    {"n APPEND INBOX CATENATE ()\r\n", "n BAD Expected TEXT or URL\r\n"},
    {"o APPEND INBOX CATENATE (TEXT \"a\")\r\n", "o BAD Syntax error\r\n"},
    {"p APPEND INBOX CATENATE (TEXT {1+}\r\na\r\n", "p BAD Missing )\r\n"},
    {"q APPEND INBOX CATENATE (TEXT {0+}\r\n URL /INBOX/;UID=1/;PARTIAL=9999)\r\n", "q NO Message is empty\r\n"},
    /* RFC 8508 4.2 */
    {"r REPLACE 5 INBOX CATENATE (URL ;UID=5 TEXT {1+}\r\n!)\r\n",
     "* OK [APPENDUID 1002 6] Replaced\r\n* 5 EXPUNGE\r\n* 5 EXISTS\r\nr OK REPLACE completed\r\n"},
    {"s FETCH 5 BODY.PEEK[]\r\n", "* 5 FETCH (BODY[] {6}\r\n\r\ny\r\n!)\r\ns OK FETCH completed\r\n"},
};

/* RFC 4469: whatever the backend takes at once, and however short the turns are. */
static void test_catenate(void **state)
{
    (void)state;
    for (unsigned how = 0; how < 3; how++) {
        struct imap_client c;
        if (how > 0) {
            teardown(NULL);
            setup(NULL);
        }
        fb->tight = how == 1;
        fake_backend_message(fb, inbox, slice_str(parts_mail), 0, 0);
        imap_client_login(&c, fb, "bob@example.org", "secret");
        imap_client_send(&c, slice_str("s SELECT INBOX\r\n"));
        imap_client_forget(&c);
        c.turn_over_to = how == 2 ? UINT32_MAX : 0;
        for (size_t i = 0; i < sizeof catenate_rows / sizeof *catenate_rows; i++)
            imap_client_talk(&c, catenate_rows[i].say, catenate_rows[i].expect);
        imap_client_close(&c);
    }
}

/* What URLs name counts as if it had been sent; nobody reads who is not logged in; a client may leave amid it. */
static void test_catenate_limits(void **state)
{
    (void)state;
    struct session_limits limits = session_limits_default;
    struct imap_client c;
    limits.message_max = sizeof parts_mail + 10;
    fake_backend_message(fb, inbox, slice_str(parts_mail), 0, 0);
    imap_client_open_limits(&c, fb, true, &limits);
    imap_client_talk(&c, "a APPEND INBOX CATENATE (URL /INBOX/;UID=1 TEXT {3}\r\n", "a BAD Not authenticated\r\n");
    imap_client_send(&c, slice_str("b LOGIN bob@example.org secret\r\n"));
    imap_client_forget(&c);
    imap_client_talk(&c, "c APPEND INBOX CATENATE (URL /INBOX/;UID=1 URL /INBOX/;UID=1)\r\n",
                     "c NO [TOOBIG] More than 132 bytes of messages in a command (limits.message_size_mb)\r\n");
    imap_client_talk(&c, "d APPEND INBOX CATENATE (URL /INBOX/;UID=1 TEXT {20}\r\n",
                     "d NO [TOOBIG] More than 132 bytes of messages in a command (limits.message_size_mb)\r\n");
    fb->held[FAKE_BODY] = true;
    imap_client_send(&c, slice_str("e APPEND INBOX CATENATE (URL /INBOX/;UID=1 TEXT {2}\r\n"));
    imap_client_expect(&c, "");
    fb->held[FAKE_BODY] = false;
    imap_client_close(&c);
}

static void test_catenate_literals(void **state)
{
    (void)state;
    struct imap_client c;
    fake_backend_message(fb, inbox, slice_str(parts_mail), 0, 0);
    imap_client_login(&c, fb, "bob@example.org", "secret");
    for (unsigned n = 65; n >= 64; n--) {
        imap_client_send(&c, slice_str("a APPEND INBOX CATENATE ("));
        for (unsigned i = 0; i < n; i++)
            imap_client_send(&c, slice_str("URL {13+}\r\n/INBOX/;UID=1 "));
        imap_client_talk(&c, "TEXT {1+}\r\nx)\r\n",
                         n == 64 ? "a OK [APPENDUID 1002 2] APPEND completed\r\n"
                                 : "a BAD [LIMIT] More than 64 non-message literals, send URLs as quoted strings\r\n");
    }
    imap_client_close(&c);
}

/* RFC 9586 */
static void test_uidonly(void **state)
{
    (void)state;
    static const char required[] = "x BAD [UIDREQUIRED] Sequence numbers are not allowed with UIDONLY, use UIDs\r\n";
    static const char *const refused[] = {
        "x FETCH 1 FLAGS\r\n",
        "x STORE 1 FLAGS ()\r\n",
        "x SEARCH ALL\r\n",
        "x SORT (DATE) UTF-8 ALL\r\n",
        "x COPY 1 INBOX\r\n",
        "x THREAD REFERENCES UTF-8 ALL\r\n",
        "x MOVE * INBOX\r\n",
        "x UID SEARCH NOT 1\r\n",
        "x REPLACE 1 INBOX {1+}\r\nx\r\n",
        "x UID SORT (DATE) UTF-8 OR UID 1 2:3\r\n",
    };
    static const struct row rows[] = {
        /* 3.1, 3.2 */
        {"a ENABLE UIDONLY\r\n", "* ENABLED UIDONLY\r\na OK ENABLE completed\r\n"},
        /* 3.3, 3.4: responses by UID, which is repeated when it was asked for */
        {"b UID FETCH 2:3 FLAGS\r\n", "* 2 UIDFETCH (FLAGS ())\r\n* 3 UIDFETCH (FLAGS ())\r\nb OK FETCH completed\r\n"},
        {"c UID FETCH 3 (UID BODY.PEEK[])\r\n", "* 3 UIDFETCH (UID 3 BODY[] {1}\r\nx)\r\nc OK FETCH completed\r\n"},
        {"d UID STORE 2 +FLAGS (\\Deleted)\r\n", "* 2 UIDFETCH (FLAGS (\\Deleted))\r\nd OK STORE completed\r\n"},
        /* 3.5 */
        {"e EXPUNGE\r\n", "* VANISHED 2\r\ne OK EXPUNGE completed\r\n"},
        {"f UID SEARCH UID 3:4\r\n", "* SEARCH 3 4\r\nf OK SEARCH completed\r\n"},
        {"g UID SEARCH RETURN (SAVE) ALL\r\n", "g OK SEARCH completed\r\n"},
        {"h UID FETCH $ RFC822.SIZE\r\n",
         "* 1 UIDFETCH (RFC822.SIZE 1)\r\n* 3 UIDFETCH (RFC822.SIZE 1)\r\n* 4 UIDFETCH (RFC822.SIZE 1)\r\n"
         "h OK FETCH completed\r\n"},
        {"i ENABLE QRESYNC\r\n", "* ENABLED QRESYNC\r\n* OK [HIGHESTMODSEQ 8] Highest\r\ni OK ENABLE completed\r\n"},
        {"j SELECT INBOX (QRESYNC (1002 1 1:4 (1 1)))\r\n",
         "j BAD [UIDREQUIRED] Sequence numbers are not allowed with UIDONLY\r\n"},
    };
    struct imap_client c, other;
    for (unsigned i = 0; i < 4; i++)
        fake_backend_message(fb, inbox, slice_str("x"), 0, 0);
    imap_client_login(&c, fb, "bob@example.org", "secret");
    imap_client_send(&c, slice_str("s SELECT INBOX\r\n"));
    imap_client_forget(&c);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        imap_client_talk(&c, rows[i].say, rows[i].expect);
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
        imap_client_talk(&c, refused[i], required);
    imap_client_login(&other, fb, "bob@example.org", "secret"); /* what others do is told the same way */
    imap_client_send(&other, slice_str("s SELECT INBOX\r\nt STORE 3 FLAGS (\\Seen)\r\n"));
    imap_client_close(&other);
    imap_client_talk(&c, "k NOOP\r\n", "* 4 UIDFETCH (FLAGS (\\Seen) MODSEQ (9))\r\nk OK NOOP completed\r\n");
    imap_client_send(&c, slice_str("l SELECT INBOX\r\n"));
    assert_false(imap_client_saw(&c, "[UNSEEN "));
    imap_client_close(&c);
}

/* RFC 9755; APPEND's UTF8 is RFC 6855's, which clients have */
static void test_utf8(void **state)
{
    (void)state;
    static const struct row rows[] = {
        {"a CREATE Entw&APw-rfe\r\n", "a OK [MAILBOXID (M3)] CREATE completed\r\n"},
        {"b ENABLE UTF8=ACCEPT\r\n", "* ENABLED UTF8=ACCEPT\r\nb OK ENABLE completed\r\n"},
        /* 3 */
        {"c STATUS \"Entw\xc3\xbcrfe\" (MESSAGES)\r\n",
         "* STATUS \"Entw\xc3\xbcrfe\" (MESSAGES 0)\r\nc OK STATUS completed\r\n"},
        {"d LIST \"\" \"Entw\xc3\xbc*\"\r\n",
         "* LIST (\\HasNoChildren) \"/\" \"Entw\xc3\xbcrfe\"\r\nd OK LIST completed\r\n"},
        /* 4 */
        {"e APPEND INBOX UTF8 (~{16}\r\n", "+ OK\r\n"},
        {"Subject: \xc3\xbc\r\n\r\nx)\r\n", "e OK [APPENDUID 1002 1] APPEND completed\r\n"},
        {"f APPEND INBOX CATENATE (UTF8 (~{1+}\r\na) URL /INBOX/;UID=1/;PARTIAL=0.1)\r\n",
         "f OK [APPENDUID 1002 2] APPEND completed\r\n"},
        {"g APPEND INBOX UTF8 (~{1+}\r\na\r\n", "g BAD Missing )\r\n"},
    };
    static const struct row selected[] = {
        {"a FETCH 1:2 BODY.PEEK[]\r\n",
         "* 1 FETCH (BODY[] {16}\r\nSubject: \xc3\xbc\r\n\r\nx)\r\n* 2 FETCH (BODY[] {4}\r\n\r\naS)\r\n"
         "a OK FETCH completed\r\n"},
        {"b SEARCH SUBJECT \"\xc3\xbc\"\r\n", "* SEARCH 1\r\nb OK SEARCH completed\r\n"},
        {"c SEARCH CHARSET UTF-8 ALL\r\n", "c BAD CHARSET is not allowed after ENABLE UTF8=ACCEPT\r\n"},
        {"d SORT (DATE) UTF-8 ALL\r\n", "* SORT 1 2\r\nd OK SORT completed\r\n"},
    };
    TABLE(rows);
    struct imap_client c;
    imap_client_login(&c, fb, "bob@example.org", "secret");
    imap_client_send(&c, slice_str("r ENABLE UTF8=ACCEPT\r\ns SELECT INBOX\r\n"));
    imap_client_forget(&c);
    for (size_t i = 0; i < sizeof selected / sizeof *selected; i++)
        imap_client_talk(&c, selected[i].say, selected[i].expect);
    imap_client_close(&c);
}

/* RFC 9585: now and then, and never more often. */
static void test_inprogress(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 20; i++)
        fake_backend_message(fb, inbox, slice_str("Subject: a\r\n\r\nx"), 0, 0);
    struct imap_client c;
    imap_client_login(&c, fb, "bob@example.org", "secret");
    imap_client_send(&c, slice_str("s SELECT INBOX\r\n"));
    imap_client_forget(&c);
    fb->held[FAKE_BODY] = true;
    imap_client_talk(&c, "a SEARCH RETURN (COUNT) BODY x\r\n", "");
    fb->now_ms += 9999;
    fb->held[FAKE_BODY] = false;
    imap_client_pump(&c);
    imap_client_expect(&c, "* ESEARCH (TAG \"a\") COUNT 20\r\na OK SEARCH completed\r\n");
    fb->held[FAKE_BODY] = true;
    imap_client_talk(&c, "b SEARCH RETURN (COUNT) BODY x\r\n", "");
    fb->now_ms += 10000;
    fb->held[FAKE_BODY] = false;
    imap_client_pump(&c);
    imap_client_expect(&c, "* OK [INPROGRESS (\"b\" 16 20)] Search in progress\r\n"
                           "* ESEARCH (TAG \"b\") COUNT 20\r\nb OK SEARCH completed\r\n");
    imap_client_close(&c);
}

/* RFC 7377 */
static void test_multisearch(void **state)
{
    (void)state;
    static const char *const made[] = {"Work", "Work/a", "Work/a/b", "Workshop"};
    struct imap_client c;
    imap_client_login(&c, fb, "bob@example.org", "secret");
    for (size_t i = 0; i < sizeof made / sizeof *made; i++) {
        char text[80];
        snprintf(text, sizeof text, "x CREATE %s\r\n", made[i]);
        imap_client_send(&c, slice_str(text));
    }
    for (size_t i = 0; i < sizeof made / sizeof *made; i++) {
        uint64_t box = fake_backend_find(fb, bob, made[i]);
        for (size_t n = 0; n <= i; n++)
            fake_backend_message(fb, box, slice_str(n % 2 ? "Subject: odd\r\n\r\nx" : "Subject: even\r\n\r\nx"), 0, 0);
    }
    fake_backend_message(fb, inbox, slice_str("Subject: odd\r\n\r\nx"), 0, 0);
    imap_client_send(&c, slice_str("x SUBSCRIBE Work/a\r\nx LOGOUT\r\n"));
    imap_client_close(&c);
    static const struct row rows[] = {
        /* 2.2: a selected mailbox is needed where it is meant */
        {"a ESEARCH ALL\r\n", "a BAD No mailbox selected\r\n"},
        {"b ESEARCH IN (personal selected) ALL\r\n", "b BAD No mailbox selected\r\n"},
        {"c ESEARCH IN (mailboxes (Work/a Nope) inboxes) SUBJECT odd\r\n",
         "* ESEARCH (TAG \"c\" MAILBOX \"INBOX\" UIDVALIDITY 1002) UID ALL 1\r\n"
         "* ESEARCH (TAG \"c\" MAILBOX \"Work/a\" UIDVALIDITY 1004) UID ALL 2\r\nc OK ESEARCH completed\r\n"},
        {"d ESEARCH IN (subtree Work) RETURN (COUNT MAX) SUBJECT even\r\n",
         "* ESEARCH (TAG \"d\" MAILBOX \"Work\" UIDVALIDITY 1003) UID MAX 1 COUNT 1\r\n"
         "* ESEARCH (TAG \"d\" MAILBOX \"Work/a\" UIDVALIDITY 1004) UID MAX 1 COUNT 1\r\n"
         "* ESEARCH (TAG \"d\" MAILBOX \"Work/a/b\" UIDVALIDITY 1005) UID MAX 3 COUNT 2\r\nd OK ESEARCH completed\r\n"},
        {"e ESEARCH IN (subtree-one Work) RETURN (PARTIAL 1:1) BODY x\r\n",
         "* ESEARCH (TAG \"e\" MAILBOX \"Work\" UIDVALIDITY 1003) UID PARTIAL (1:1 1)\r\n"
         "* ESEARCH (TAG \"e\" MAILBOX \"Work/a\" UIDVALIDITY 1004) UID PARTIAL (1:1 1)\r\ne OK ESEARCH completed\r\n"},
        {"f ESEARCH IN (subscribed) UID 2:*\r\n",
         "* ESEARCH (TAG \"f\" MAILBOX \"Work/a\" UIDVALIDITY 1004) UID ALL 2\r\nf OK ESEARCH completed\r\n"},
        /* 2.1: no response where nothing is found */
        {"g ESEARCH IN (personal) RETURN (COUNT) SUBJECT none\r\n", "g OK ESEARCH completed\r\n"},
        {"h ESEARCH IN (personal) RETURN (SAVE) ALL\r\n", "h BAD SAVE is allowed only for the selected mailbox\r\n"},
        {"i ESEARCH IN (selected-delayed) ALL\r\n", "i BAD Unknown mailbox filter\r\n"},
        {"j ESEARCH IN () ALL\r\n", "j BAD Unknown mailbox filter\r\n"},
        {"k ESEARCH IN (personal) CHARSET x-none SUBJECT x\r\n",
         "k NO [BADCHARSET (UTF-8 US-ASCII)] Unknown charset\r\n"},
    };
    static const struct row selected[] = {
        {"a ESEARCH RETURN (SAVE COUNT) 2\r\n",
         "* ESEARCH (TAG \"a\" MAILBOX \"Work/a\" UIDVALIDITY 1004) UID COUNT 1\r\na OK ESEARCH completed\r\n"},
        {"b ESEARCH IN (selected mailboxes INBOX) $\r\n",
         "* ESEARCH (TAG \"b\" MAILBOX \"Work/a\" UIDVALIDITY 1004) UID ALL 2\r\nb OK ESEARCH completed\r\n"},
        {"c SEARCH ALL\r\n", "* SEARCH 1 2\r\nc OK SEARCH completed\r\n"},
    };
    TABLE(rows);
    imap_client_login(&c, fb, "bob@example.org", "secret");
    imap_client_send(&c, slice_str("s SELECT Work/a\r\n"));
    imap_client_forget(&c);
    for (size_t i = 0; i < sizeof selected / sizeof *selected; i++)
        imap_client_talk(&c, selected[i].say, selected[i].expect);
    imap_client_close(&c);
}

/* RFC 5032: by INTERNALDATE, both ends count. */
static void test_within(void **state)
{
    (void)state;
    struct imap_client c;
    imap_client_login(&c, fb, "bob@example.org", "secret");
    int64_t now = c.host.now_ms(&c.host);
    static const int ages_s[] = {7200, 3600, 60};
    for (size_t i = 0; i < 3; i++)
        fake_backend_message(fb, inbox, slice_str("Subject: x\r\n\r\n"), 0, now - ages_s[i] * 1000LL);
    imap_client_talk(&c, "z STATUS INBOX (MESSAGES)\r\n",
                     "* STATUS \"INBOX\" (MESSAGES 3)\r\nz OK STATUS completed\r\n");
    imap_client_close(&c);
    static const struct row rows[] = {
        {"a SEARCH YOUNGER 3600\r\n", "* SEARCH 2 3\r\na OK SEARCH completed\r\n"},
        {"b SEARCH OLDER 3600\r\n", "* SEARCH 1 2\r\nb OK SEARCH completed\r\n"},
        {"c SEARCH OLDER 4294967295\r\n", "* SEARCH\r\nc OK SEARCH completed\r\n"},
        {"d SEARCH NOT YOUNGER 60\r\n", "* SEARCH 1 2\r\nd OK SEARCH completed\r\n"},
        {"e SEARCH YOUNGER 0\r\n", "e BAD Interval must be at least 1 second\r\n"},
        {"f SEARCH OLDER\r\n", "f BAD Missing space or argument\r\n"},
    };
    struct imap_client d;
    imap_client_login(&d, fb, "bob@example.org", "secret");
    imap_client_send(&d, slice_str("s EXAMINE INBOX\r\n"));
    imap_client_forget(&d);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        imap_client_talk(&d, rows[i].say, rows[i].expect);
    imap_client_close(&d);
}

/* RFC 8970 */
static void test_preview(void **state)
{
    (void)state;
    static const char *const mails[] = {
        "Subject: x\r\n\r\n  Good\tmorning,\r\n\r\nBob \xc3\x84 \xff!\r\n",
        "Content-Type: text/html; charset=iso-8859-1\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n"
        "<html><style>p { color: red }</style><p>G=FCn<b>ter</b></p><p>&zwnj; &#8199; a</p>",
        "Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\nContent-Type: text/plain\r\n"
        "Content-Disposition: attachment\r\n\r\nnot this\r\n--b\r\nContent-Type: multipart/alternative; "
        "boundary=c\r\n\r\n"
        "--c\r\nContent-Transfer-Encoding: base64\r\n\r\ndGhpcyBvbmU=\r\n--c\r\nContent-Type: text/html\r\n\r\nnor "
        "this\r\n"
        "--c--\r\n--b--\r\n",
        "Content-Type: image/png\r\n\r\nxyz",
        "Subject: empty\r\n\r\n",
        "Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\nContent-Type: message/rfc822\r\n\r\n\r\nin "
        "it\r\n--b--\r\n",
    };
    struct buf large = {0};
    for (size_t i = 0; i < sizeof mails / sizeof *mails; i++)
        fake_backend_message(fb, inbox, slice_str(mails[i]), 0, 0);
    buf_append_str(&large, "Subject: x\r\n\r\n");
    for (unsigned i = 0; i < 100000; i++)
        buf_append_str(&large, "\xc3\xa4");
    fake_backend_message(fb, inbox, buf_slice(&large), 0, 0);
    struct imap_client c;
    imap_client_login(&c, fb, "bob@example.org", "secret");
    imap_client_send(&c, slice_str("s SELECT INBOX\r\n"));
    imap_client_forget(&c);
    imap_client_talk(&c, "a FETCH 1:3 PREVIEW\r\n",
                     "* 1 FETCH (PREVIEW {24}\r\nGood morning, Bob \xc3\x84 \xc3\xbf!)\r\n"
                     "* 2 FETCH (PREVIEW {9}\r\nG\xc3\xbcnter a)\r\n* 3 FETCH (PREVIEW {8}\r\nthis one)\r\n"
                     "a OK FETCH completed\r\n");
    imap_client_talk(&c, "b FETCH 4:6 (FLAGS PREVIEW (LAZY) UID)\r\n",
                     "* 4 FETCH (FLAGS () UID 4 PREVIEW {0}\r\n)\r\n* 5 FETCH (FLAGS () UID 5 PREVIEW {0}\r\n)\r\n"
                     "* 6 FETCH (FLAGS () UID 6 PREVIEW {0}\r\n)\r\nb OK FETCH completed\r\n");
    imap_client_talk(&c, "c UID FETCH 1 PREVIEW (CHANGEDSINCE 100)\r\n",
                     "* OK [HIGHESTMODSEQ 9] Highest\r\nc OK FETCH completed\r\n");
    imap_client_send(&c, slice_str("d FETCH 7 (PREVIEW)\r\n"));
    assert_true(imap_client_saw(&c, "* 7 FETCH (PREVIEW {400}\r\n"));
    imap_client_close(&c);
    buf_close(&large);
}

/* RFC 9051 9: NULs are in literal8 alone, which only BINARY has. */
static void test_nul(void **state)
{
    (void)state;
    static const char mail[] = "Subject: a\0b\r\n\r\nx\0\0y";
    fake_backend_message(fb, inbox, slice_make(mail, sizeof mail - 1), 0, 0);
    struct imap_client c;
    imap_client_login(&c, fb, "bob@example.org", "secret");
    imap_client_send(&c, slice_str("s EXAMINE INBOX\r\n"));
    imap_client_forget(&c);
    imap_client_talk(&c, "a FETCH 1 BODY.PEEK[]\r\n",
                     "* 1 FETCH (BODY[] {20}\r\nSubject: a\x80"
                     "b\r\n\r\nx\x80\x80y)\r\na OK FETCH completed\r\n");
    imap_client_talk(&c, "b FETCH 1 (BODY.PEEK[HEADER.FIELDS (SUBJECT)] BODY.PEEK[TEXT]<1.2>)\r\n",
                     "* 1 FETCH (BODY[HEADER.FIELDS (SUBJECT)] {16}\r\nSubject: a\x80"
                     "b\r\n\r\n BODY[TEXT]<1> {2}\r\n\x80\x80)\r\nb OK FETCH completed\r\n");
    imap_client_send(&c, slice_str("c FETCH 1 BINARY.PEEK[1]\r\n"));
    struct slice want = SLICE_LITERAL("* 1 FETCH (BINARY[1] ~{4}\r\nx\0\0y)\r\nc OK FETCH completed\r\n");
    assert_true(slice_eq(buf_slice(&c.seen), want));
    imap_client_close(&c);
}

/* Earlier releases stored binary parts unconverted. */
static void test_stored_binary_part(void **state)
{
    (void)state;
#define FILE_BYTES "\0\xff\n--b\n\r.\r\n\r"
    fake_backend_message(fb, inbox,
                         SLICE_LITERAL("Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n"
                                       "Content-Transfer-Encoding: binary\r\n\r\n" FILE_BYTES "\r\n--b--\r\n"),
                         0, 0);
    struct imap_client c;
    imap_client_login(&c, fb, "bob@example.org", "secret");
    imap_client_send(&c, slice_str("s EXAMINE INBOX\r\n"));
    imap_client_forget(&c);
    imap_client_send(&c, slice_str("a FETCH 1 BINARY.PEEK[1]\r\n"));
    struct slice want = SLICE_LITERAL("* 1 FETCH (BINARY[1] ~{12}\r\n" FILE_BYTES ")\r\na OK FETCH completed\r\n");
    assert_true(slice_eq(buf_slice(&c.seen), want));
    imap_client_close(&c);
}

static void test_guid(void **state)
{
    (void)state;
    static const struct row rows[] = {
        {"a STATUS INBOX (X-GUID)\r\n",
         "* STATUS \"INBOX\" (X-GUID 00000000000000000000000000000002)\r\na OK STATUS completed\r\n"},
        {"b LIST \"\" INBOX RETURN (STATUS (X-GUID MESSAGES))\r\n",
         "* LIST (\\HasNoChildren) \"/\" \"INBOX\"\r\n"
         "* STATUS \"INBOX\" (MESSAGES 0 X-GUID 00000000000000000000000000000002)\r\nb OK LIST completed\r\n"},
    };
    TABLE(rows);
}

/* RFC 4978: after login only, once, and what comes behind the command waits for it. */
static void test_compress(void **state)
{
    (void)state;
    struct imap_client c;
    imap_client_open(&c, fb, true);
    imap_client_talk(&c, "a COMPRESS DEFLATE\r\n", "a BAD Not authenticated\r\n");
    imap_client_close(&c);
    imap_client_login(&c, fb, "bob@example.org", "secret");
    imap_client_talk(&c, "a COMPRESS LZ4\r\n", "a BAD Unknown compression mechanism\r\n");
    imap_client_send(&c, slice_str("b CAPABILITY\r\n"));
    assert_true(imap_client_saw(&c, " COMPRESS=DEFLATE "));
    imap_client_forget(&c);
    imap_client_talk(&c, "c COMPRESS deflate\r\nd NOOP\r\n", "c OK Begin compression\r\n");
    assert_true(c.s->compress);
    c.s->compress = false;
    imap_client_pump(&c);
    imap_client_expect(&c, "d OK NOOP completed\r\n");
    imap_client_talk(&c, "e COMPRESS DEFLATE\r\n", "e NO [COMPRESSIONACTIVE] Compression is already active\r\n");
    assert_false(c.s->compress);
    imap_client_send(&c, slice_str("f CAPABILITY\r\n"));
    assert_false(imap_client_saw(&c, "COMPRESS"));
    imap_client_close(&c);
}

/* Between the view that SELECT tells of and its watch. */
static void test_mail_amid_select(void **state)
{
    (void)state;
    struct imap_client c;
    imap_client_login(&c, fb, "bob@example.org", "secret");
    fb->before_watch = true;
    imap_client_send(&c, slice_str("a SELECT INBOX\r\nb IDLE\r\n"));
    assert_true(imap_client_saw(&c, "* 0 EXISTS\r\n") && imap_client_saw(&c, "* 1 EXISTS\r\n"));
    imap_client_close(&c);
}

/* RFC 8437 3, 4.1: nothing of the first user is left for the second. */
static void test_unauthenticate(void **state)
{
    (void)state;
    fake_backend_account(fb, "ann@example.org", "secret");
    fake_backend_message(fb, inbox, slice_str("Subject: x\r\n\r\n"), 0, 0);
    struct imap_client c;
    imap_client_login(&c, fb, "bob@example.org", "secret");
    uint64_t account = c.s->client.account;
    imap_client_send(&c, slice_str("a ENABLE QRESYNC IMAP4rev2\r\nb SELECT INBOX\r\nc SEARCH RETURN (SAVE) ALL\r\n"));
    imap_client_forget(&c);
    imap_client_send(&c, slice_str("d UNAUTHENTICATE\r\ne FETCH 1 FLAGS\r\nf LOGIN ann@example.org secret\r\n"));
    assert_true(imap_client_saw(&c, "d OK UNAUTHENTICATE completed\r\ne BAD Not authenticated\r\nf OK [CAPABILITY "));
    assert_int_equal(fb->watches, 0);
    assert_string_equal(c.s->user, "ann@example.org");
    assert_int_not_equal(c.s->client.account, account);
    imap_client_forget(&c);
    imap_client_talk(&c, "g SELECT INBOX (QRESYNC (1 1))\r\n", "g BAD QRESYNC is not enabled\r\n");
    imap_client_send(&c, slice_str("h SELECT INBOX\r\n"));
    assert_true(imap_client_saw(&c, "* 0 EXISTS\r\n* 0 RECENT\r\n"));
    imap_client_forget(&c);
    imap_client_talk(&c, "i SEARCH $\r\n", "* SEARCH\r\ni OK SEARCH completed\r\n");
    imap_client_talk(&c, "j UNAUTHENTICATE\r\n", "j OK UNAUTHENTICATE completed\r\n");
    assert_string_equal(c.s->user, "");
    imap_client_talk(&c, "k UNAUTHENTICATE\r\n", "k BAD Not authenticated\r\n");
    imap_client_close(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_quota, setup, teardown),
        cmocka_unit_test_setup_teardown(test_quota_before_literal, setup, teardown),
        cmocka_unit_test_setup_teardown(test_quota_lagging, setup, teardown),
        cmocka_unit_test_setup_teardown(test_acl, setup, teardown),
        cmocka_unit_test_setup_teardown(test_acl_changes, setup, teardown),
        cmocka_unit_test_setup_teardown(test_metadata, setup, teardown),
        cmocka_unit_test_setup_teardown(test_within, setup, teardown),
        cmocka_unit_test_setup_teardown(test_replace, setup, teardown),
        cmocka_unit_test_setup_teardown(test_multisearch, setup, teardown),
        cmocka_unit_test_setup_teardown(test_inprogress, setup, teardown),
        cmocka_unit_test_setup_teardown(test_utf8, setup, teardown),
        cmocka_unit_test_setup_teardown(test_uidonly, setup, teardown),
        cmocka_unit_test_setup_teardown(test_catenate, setup, teardown),
        cmocka_unit_test_setup_teardown(test_catenate_limits, setup, teardown),
        cmocka_unit_test_setup_teardown(test_catenate_literals, setup, teardown),
        cmocka_unit_test_setup_teardown(test_nul, setup, teardown),
        cmocka_unit_test_setup_teardown(test_stored_binary_part, setup, teardown),
        cmocka_unit_test_setup_teardown(test_guid, setup, teardown),
        cmocka_unit_test_setup_teardown(test_preview, setup, teardown),
        cmocka_unit_test_setup_teardown(test_unauthenticate, setup, teardown),
        cmocka_unit_test_setup_teardown(test_mail_amid_select, setup, teardown),
        cmocka_unit_test_setup_teardown(test_compress, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
