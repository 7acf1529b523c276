/* SORT and THREAD, by the sections of RFC 5256, 5957, 5267 and 9394. */
#include "protocol/imap/tree.h"
#include "protocol/mime/order.h"
#include "tests/unit/protocol/support_imap_client.h"
#include "tests/unit/support_dice.h"

#include "base/log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static struct fake_backend *fb;
static uint64_t inbox;

static int setup(void **state)
{
    (void)state;
    log_set_level(LOG_ERROR);
    fb = fake_backend_new();
    inbox = fake_backend_find(fb, fake_backend_account(fb, "bob@example.org", "secret"), "INBOX");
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
    imap_client_send(&c, slice_str("s SELECT INBOX\r\n"));
    imap_client_forget(&c);
    for (size_t i = 0; i < n; i++)
        imap_client_talk(&c, rows[i].say, rows[i].expect);
    imap_client_close(&c);
}
#define TABLE(rows) talk(rows, sizeof rows / sizeof *rows)

/* ---- RFC 5256 2.1 ---- */

static void test_base_subject(void **state)
{
    (void)state;
    static const struct {
        const char *subject, *base;
        bool reply;
    } rows[] = {
        {"minutes", "minutes", false},
        {"Re: minutes", "minutes", true},
        {"  re :  minutes  ", "minutes", true},
        {"RE: Fwd: fw: minutes", "minutes", true},
        {"Re[2]: minutes", "minutes", true},
        {"re [list] : minutes", "minutes", true},
        {"[list] minutes", "minutes", false},
        {"[list] [other] Re: [list] minutes", "minutes", true},
        {"[list]", "[list]", false},
        {"[a] [b]", "[b]", false},
        {"Re: [a] [b]", "[b]", true},
        {"minutes (fwd)", "minutes", true},
        {"minutes (Fwd) (fwd) ", "minutes", true},
        {"[Fwd: minutes]", "minutes", true},
        {"[fwd: [list] Re: minutes (fwd)]", "minutes", true},
        {"[fwd: minutes] and more", "and more", false},
        {"[fwd: [fwd: minutes]]", "minutes", true},
        {"one\t two", "one two", false},
        {"regards", "regards", false},
        {"re", "re", false},
        {"Re:", "", true},
        {"[fwd:]", "", true},
        {"(fwd)", "", true},
        {"", "", false},
        {"[a[b] c", "[a[b] c", false},
        {"] [", "] [", false},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct buf b = {0};
        bool reply = mime_base_subject(slice_str(rows[i].subject), &b);
        buf_append_byte(&b, 0);
        assert_string_equal((const char *)buf_slice(&b).p, rows[i].base);
        assert_int_equal(reply, rows[i].reply);
        buf_close(&b);
    }
}

/* RFC 5256 6, RFC 5051 */
static void test_collation(void **state)
{
    (void)state;
    static const char *const ascending[] = {"(", "7", "Etz",      "e\xcc\x81t", "\xc3\xa9T\xc3\xa9",
                                            "F", "_", "\xc3\xb8", "\xd0\xb6"};
    struct buf before = {0}, now = {0};
    for (size_t i = 0; i < sizeof ascending / sizeof *ascending; i++) {
        struct buf header = {0}, summary = {0};
        buf_printf(&header, "Subject: %s\r\n\r\n", ascending[i]);
        mime_summary_build(buf_slice(&header), &summary);
        mime_order_text(buf_slice(&summary), MIME_ORDER_SUBJECT, &now);
        assert_true(slice_cmp(buf_slice(&before), buf_slice(&now)) < 0);
        buf_clear(&before);
        buf_append_slice(&before, buf_slice(&now));
        buf_clear(&now);
        buf_close(&header);
        buf_close(&summary);
    }
    buf_close(&before);
    buf_close(&now);
}

/* ---- SORT ---- */

static void mail(const char *text, int64_t internal_ms)
{
    fake_backend_message(fb, inbox, slice_str(text), 0, internal_ms);
}

static void mails_make(void)
{
    mail("From: Zoe <bart@x>\r\nTo: c@x\r\nCc: b@x\r\nSubject: Re: beta\r\nDate: 3 Jan 2026 10:00:00 +0000\r\n\r\n",
         5000);
    mail("From: alf@x\r\nTo: \"\" <b@x>\r\nSubject: alpha\r\nDate: 2 Jan 2026 23:00:00 -0800\r\n\r\nlong, long text",
         4000);
    mail("From: =?utf-8?q?=C3=84nne?= <carl@x>\r\nTo: Team: a@x;\r\nCc: A@x\r\nSubject: BETA\r\n"
         "Date: 1 Jan 2026 00:00:00 +0000\r\n\r\nx",
         3000);
    mail("Subject: [list] gamma\r\n\r\nx", 1767312000000); /* 2 Jan 2026 00:00 */
}

static void test_sort(void **state)
{
    (void)state;
    static const struct row rows[] = {
        /* RFC 5256 3: the criteria; absent is before all, equal ones are as in the mailbox */
        {"a SORT (SUBJECT) UTF-8 ALL\r\n", "* SORT 2 1 3 4\r\na OK SORT completed\r\n"},
        {"a SORT (REVERSE SUBJECT) US-ASCII ALL\r\n", "* SORT 4 1 3 2\r\na OK SORT completed\r\n"},
        {"a SORT (SUBJECT REVERSE DATE) UTF-8 ALL\r\n", "* SORT 2 1 3 4\r\na OK SORT completed\r\n"},
        {"a SORT (SUBJECT DATE) UTF-8 ALL\r\n", "* SORT 2 3 1 4\r\na OK SORT completed\r\n"},
        {"a SORT (DATE) UTF-8 ALL\r\n", "* SORT 3 4 2 1\r\na OK SORT completed\r\n"},
        {"a SORT (ARRIVAL) UTF-8 ALL\r\n", "* SORT 3 2 1 4\r\na OK SORT completed\r\n"},
        {"a SORT (SIZE) UTF-8 ALL\r\n", "* SORT 4 1 2 3\r\na OK SORT completed\r\n"},
        {"a SORT (FROM) UTF-8 ALL\r\n", "* SORT 4 2 1 3\r\na OK SORT completed\r\n"},
        {"a SORT (TO) UTF-8 ALL\r\n", "* SORT 4 2 1 3\r\na OK SORT completed\r\n"},
        {"a SORT (REVERSE CC) UTF-8 ALL\r\n", "* SORT 1 3 2 4\r\na OK SORT completed\r\n"},
        {"a SORT (CC) UTF-8 SUBJECT eta\r\n", "* SORT 3 1\r\na OK SORT completed\r\n"},
        {"a SORT (SUBJECT) UTF-8 TEXT nowhere\r\n", "* SORT\r\na OK SORT completed\r\n"},
        {"a SORT (SUBJECT) X-NONE TEXT nowhere\r\n", "a NO [BADCHARSET (UTF-8 US-ASCII)] Unknown charset\r\n"},
        /* RFC 5957 */
        {"a SORT (DISPLAYFROM) UTF-8 ALL\r\n", "* SORT 4 2 3 1\r\na OK SORT completed\r\n"},
        {"a SORT (DISPLAYTO) UTF-8 ALL\r\n", "* SORT 4 2 1 3\r\na OK SORT completed\r\n"},
        /* 5: syntax */
        {"a SORT () UTF-8 ALL\r\n", "a BAD Unknown sort criterion\r\n"},
        {"a SORT (REVERSE) UTF-8 ALL\r\n", "a BAD Missing space or argument\r\n"},
        {"a SORT (COLOUR) UTF-8 ALL\r\n", "a BAD Unknown sort criterion\r\n"},
        {"a SORT (DATE) ALL\r\n", "a BAD Missing space or argument\r\n"},
        {"a SORT (DATE) UTF-8\r\n", "a BAD Missing space or argument\r\n"},
        {"a SORT DATE UTF-8 ALL\r\n", "a BAD Missing (\r\n"},
    };
    mails_make();
    TABLE(rows);
}

/* UIDs 2, 4, 5, 6, 7 */
static void test_esort(void **state)
{
    (void)state;
    static const struct row rows[] = {
        /* RFC 5267 3.1 */
        {"a UID SORT RETURN () (REVERSE DATE) UTF-8 ALL\r\n",
         "* ESEARCH (TAG \"a\") UID ALL 7,6,5,2,4\r\na OK SORT completed\r\n"},
        {"a SORT RETURN (MIN MAX COUNT) (DATE) UTF-8 ALL\r\n",
         "* ESEARCH (TAG \"a\") MIN 2 MAX 5 COUNT 5\r\na OK SORT completed\r\n"},
        /* 3.2: ranges ascend */
        {"a UID SORT RETURN (ALL) (DATE) UTF-8 ALL\r\n",
         "* ESEARCH (TAG \"a\") UID ALL 4,2,5:7\r\na OK SORT completed\r\n"},
        {"a UID SORT RETURN (ALL MIN) (DATE) UTF-8 SUBJECT nope\r\n",
         "* ESEARCH (TAG \"a\") UID\r\na OK SORT completed\r\n"},
        /* RFC 5182 2: SAVE */
        {"a UID SORT RETURN (SAVE) (DATE) UTF-8 UID 4:6\r\n", "a OK SORT completed\r\n"},
        {"a UID SORT ($) UTF-8 $\r\n", "a BAD Unknown sort criterion\r\n"},
        {"a UID SORT (REVERSE DATE) UTF-8 $\r\n", "* SORT 6 5 4\r\na OK SORT completed\r\n"},
        {"a UID SORT RETURN (SAVE MIN) (DATE) UTF-8 ALL\r\n",
         "* ESEARCH (TAG \"a\") UID MIN 4\r\na OK SORT completed\r\n"},
        {"a UID SEARCH $\r\n", "* SEARCH 4\r\na OK SEARCH completed\r\n"},
        /* RFC 9394 3.1, 3.2 */
        {"a UID SORT RETURN (PARTIAL 1:2) (DATE) UTF-8 ALL\r\n",
         "* ESEARCH (TAG \"a\") UID PARTIAL (1:2 4,2)\r\na OK SORT completed\r\n"},
        {"a UID SORT RETURN (PARTIAL -2:-1 SAVE) (REVERSE DATE) UTF-8 ALL\r\n",
         "* ESEARCH (TAG \"a\") UID PARTIAL (-2:-1 2,4)\r\na OK SORT completed\r\n"},
        {"a UID SEARCH $\r\n", "* SEARCH 2 4\r\na OK SEARCH completed\r\n"},
        {"a UID SORT RETURN (PARTIAL 9:12) (DATE) UTF-8 ALL\r\n",
         "* ESEARCH (TAG \"a\") UID PARTIAL (9:12 NIL)\r\na OK SORT completed\r\n"},
        /* RFC 7162 3.1.9, 3.1.10 */
        {"a SORT (DATE) UTF-8 MODSEQ 1\r\n",
         "* SORT 2 1 3 4 5 (MODSEQ 9)\r\n* OK [HIGHESTMODSEQ 11] Highest\r\na OK SORT completed\r\n"},
        {"a SORT RETURN (ALL) (DATE) UTF-8 MODSEQ 1\r\n",
         "* ESEARCH (TAG \"a\") ALL 2,1,3:5 MODSEQ 9\r\na OK SORT completed\r\n"},
        {"a SORT RETURN (MIN) (DATE) UTF-8 MODSEQ 1\r\n",
         "* ESEARCH (TAG \"a\") MIN 2 MODSEQ 6\r\na OK SORT completed\r\n"},
        {"a SORT RETURN (PARTIAL 1:2) (DATE) UTF-8 MODSEQ 1\r\n",
         "* ESEARCH (TAG \"a\") PARTIAL (1:2 2,1) MODSEQ 6\r\na OK SORT completed\r\n"},
    };
    static const int64_t dates[] = {0, 3000, 0, 2000, 4000, 5000, 6000};
    for (size_t i = 0; i < 7; i++)
        mail("Subject: x\r\n\r\n", dates[i]);
    fake_backend_expunge(fb, inbox, 1);
    fake_backend_expunge(fb, inbox, 3);
    TABLE(rows);
}

/* ---- PARTIAL in SEARCH and UID FETCH ---- */

static void test_partial(void **state)
{
    (void)state;
    static const struct row rows[] = {
        /* RFC 9394 3.1 */
        {"a UID SEARCH RETURN (PARTIAL 2:3) ALL\r\n",
         "* ESEARCH (TAG \"a\") UID PARTIAL (2:3 4:5)\r\na OK SEARCH completed\r\n"},
        {"a UID SEARCH RETURN (PARTIAL 3:2) ALL\r\n",
         "* ESEARCH (TAG \"a\") UID PARTIAL (3:2 4:5)\r\na OK SEARCH completed\r\n"},
        {"a SEARCH RETURN (PARTIAL -1:-2) ALL\r\n",
         "* ESEARCH (TAG \"a\") PARTIAL (-1:-2 4:5)\r\na OK SEARCH completed\r\n"},
        {"a SEARCH RETURN (PARTIAL 4:4294967295) ALL\r\n",
         "* ESEARCH (TAG \"a\") PARTIAL (4:4294967295 4:5)\r\na OK SEARCH completed\r\n"},
        {"a SEARCH RETURN (PARTIAL 6:8) ALL\r\n",
         "* ESEARCH (TAG \"a\") PARTIAL (6:8 NIL)\r\na OK SEARCH completed\r\n"},
        {"a SEARCH RETURN (PARTIAL -6:-8) ALL\r\n",
         "* ESEARCH (TAG \"a\") PARTIAL (-6:-8 NIL)\r\na OK SEARCH completed\r\n"},
        {"a SEARCH RETURN (PARTIAL 1:5) SUBJECT nope\r\n",
         "* ESEARCH (TAG \"a\") PARTIAL (1:5 NIL)\r\na OK SEARCH completed\r\n"},
        {"a SEARCH RETURN (PARTIAL 1:5 ALL) ALL\r\n", "a BAD PARTIAL cannot be repeated or combined with ALL\r\n"},
        {"a SEARCH RETURN (ALL PARTIAL 1:5) ALL\r\n", "a BAD PARTIAL cannot be repeated or combined with ALL\r\n"},
        {"a SEARCH RETURN (PARTIAL 1:5 PARTIAL 6:9) ALL\r\n",
         "a BAD PARTIAL cannot be repeated or combined with ALL\r\n"},
        {"a SEARCH RETURN (PARTIAL 0:5) ALL\r\n", "a BAD Invalid PARTIAL range, positions start at 1\r\n"},
        {"a SEARCH RETURN (PARTIAL 1:*) ALL\r\n", "a BAD Invalid or out-of-range number\r\n"},
        {"a SEARCH RETURN (PARTIAL -1:5) ALL\r\n", "a BAD Syntax error\r\n"},
        /* 3.2, table 1 */
        {"a UID SEARCH RETURN (SAVE PARTIAL 2:3) ALL\r\n",
         "* ESEARCH (TAG \"a\") UID PARTIAL (2:3 4:5)\r\na OK SEARCH completed\r\n"},
        {"a UID SEARCH $\r\n", "* SEARCH 4 5\r\na OK SEARCH completed\r\n"},
        {"a UID SEARCH RETURN (SAVE PARTIAL 2:3 MIN) ALL\r\n",
         "* ESEARCH (TAG \"a\") UID MIN 2 PARTIAL (2:3 4:5)\r\na OK SEARCH completed\r\n"},
        {"a UID SEARCH $\r\n", "* SEARCH 2 4 5\r\na OK SEARCH completed\r\n"},
        {"a UID SEARCH RETURN (SAVE PARTIAL 2:3 MIN MAX) ALL\r\n",
         "* ESEARCH (TAG \"a\") UID MIN 2 MAX 7 PARTIAL (2:3 4:5)\r\na OK SEARCH completed\r\n"},
        {"a UID SEARCH $\r\n", "* SEARCH 2 4 5 7\r\na OK SEARCH completed\r\n"},
        {"a UID SEARCH RETURN (SAVE PARTIAL 2:3 COUNT) ALL\r\n",
         "* ESEARCH (TAG \"a\") UID PARTIAL (2:3 4:5) COUNT 5\r\na OK SEARCH completed\r\n"},
        {"a UID SEARCH $\r\n", "* SEARCH 2 4 5 6 7\r\na OK SEARCH completed\r\n"},
        /* 3.3 */
        {"a UID FETCH 3:6 (UID) (PARTIAL -1:-2)\r\n",
         "* 3 FETCH (UID 5)\r\n* 4 FETCH (UID 6)\r\na OK FETCH completed\r\n"},
        {"a UID FETCH 1:* (UID) (PARTIAL 1:1)\r\n", "* 1 FETCH (UID 2)\r\na OK FETCH completed\r\n"},
        {"a UID FETCH 1:* (UID) (PARTIAL 7:9)\r\n", "a OK FETCH completed\r\n"},
        {"a FETCH 1:* (UID) (PARTIAL 7:9)\r\n", "a BAD PARTIAL requires UID FETCH\r\n"},
        {"a UID FETCH 1:* (UID) (PARTIAL 1:2 PARTIAL 1:3)\r\n", "a BAD Duplicate FETCH modifier\r\n"},
        /* 3.4 */
        {"a UID FETCH 1:* (UID) (PARTIAL 4:5 CHANGEDSINCE 8)\r\n",
         "* 5 FETCH (UID 7 MODSEQ (9))\r\n* OK [HIGHESTMODSEQ 11] Highest\r\na OK FETCH completed\r\n"},
        {"a UID FETCH 1:* (UID) (CHANGEDSINCE 7 PARTIAL 4:5)\r\n",
         "* 4 FETCH (UID 6 MODSEQ (8))\r\n* 5 FETCH (UID 7 MODSEQ (9))\r\na OK FETCH completed\r\n"},
        {"a UID SEARCH RETURN (PARTIAL 1:2) MODSEQ 1\r\n",
         "* ESEARCH (TAG \"a\") UID PARTIAL (1:2 2,4) MODSEQ 6\r\na OK SEARCH completed\r\n"},
    };
    for (size_t i = 0; i < 7; i++)
        mail("Subject: x\r\n\r\n", 1000);
    fake_backend_expunge(fb, inbox, 1);
    fake_backend_expunge(fb, inbox, 3);
    TABLE(rows);
}

/* ---- THREAD ---- */

/* A mail a word: ID, "<" and what it refers to, "=" subject; "." no subject. The later, the younger. */
static void thread_mails(const char *const *words)
{
    for (unsigned i = 0; words[i] != NULL; i++) {
        char id[16] = "", references[200] = "", subject[64] = "";
        struct buf b = {0};
        sscanf(words[i], "%15[^<=]<%199[^=]=%63[^\n]", id, references, subject);
        if (references[0] == 0)
            sscanf(words[i], "%15[^<=]=%63[^\n]", id, subject);
        if (id[0] != '?')
            buf_printf(&b, "Message-ID: <%s@x>\r\n", id);
        for (char *at = strtok(references, ","); at != NULL; at = strtok(NULL, ","))
            buf_printf(&b, "%s<%s@x>\r\n", at == references ? "References: " : " ", at);
        buf_printf(&b, "Subject: %s\r\n\r\n", subject);
        fake_backend_message(fb, inbox, buf_slice(&b), 0, 1000 + i * 1000);
        buf_close(&b);
    }
}

static void thread_expect(const char *const *words, const char *expect)
{
    struct imap_client c;
    char line[300];
    setup(NULL);
    thread_mails(words);
    imap_client_login(&c, fb, "bob@example.org", "secret");
    imap_client_send(&c, slice_str("s SELECT INBOX\r\n"));
    imap_client_forget(&c);
    snprintf(line, sizeof line, "* THREAD%s%s\r\na OK THREAD completed\r\n", *expect ? " " : "", expect);
    imap_client_talk(&c, "a THREAD REFERENCES UTF-8 ALL\r\n", line);
    imap_client_close(&c);
    teardown(NULL);
}
#define THREAD(expect, ...) thread_expect((const char *const[]){__VA_ARGS__, NULL}, expect)

static void test_references(void **state)
{
    (void)state;
    THREAD("(1)", "a=x");
    THREAD("(1 2 3)", "a=x", "b<a=y", "c<a,b=z");
    THREAD("(1 (2)(3))", "a=x", "b<a=y", "c<a=z");
    /* 1.A: in between is one that is not here; it goes, and its child is its parent's */
    THREAD("(1 2)", "a=x", "c<a,b=z");
    /* the parent comes later, and both before it */
    THREAD("(3 2 1)", "c<a,b=z", "b<a=y", "a=x");
    /* 1.A: no loops; the first link stays */
    THREAD("(2 1)", "a<b=x", "b<a=y");
    THREAD("(1)", "a<a=x");
    /* 1: an ID that two have is the first one's */
    THREAD("(1 3)(2)", "a=x", "a=y", "b<a=z");
    /* 1.B: its own reference counts more than what others say */
    THREAD("(1 2 3)(4)", "a=x", "b<a=y", "c<d,b=z", "d=u");
    /* what others say counts when it names none, and is said later */
    THREAD("(1 2 3)", "a=x", "b=y", "c<a,b=z");
    THREAD("(2)(3 1)", "c<a,b=z", "a=x", "b=y");
    /* 3: of one that is not here: an only child goes to the root, two stay together */
    THREAD("(1)", "b<a=y");
    THREAD("((1)(2))", "b<a=y", "c<a=z");
    THREAD("((1)(2 3))", "b<a=y", "c<q,a,d=z", "e<c=w");
    /* 5: the same subject; a reply goes below */
    THREAD("(1 2)", "a=x", "b=Re: x");
    THREAD("(2 1)", "a=Re: x", "b=x");
    THREAD("((1)(2))", "a=x", "b=X");
    THREAD("((1)(2)(3))", "a=x", "b=x", "c=x");
    THREAD("((1)(2))", "a=Re: x", "b=Re: x");
    THREAD("(1 (2)(3))", "a=x", "b=Re: x", "c=Re: x");
    THREAD("(1)(2)", "a=", "b=");
    /* 5.C: both are dummies; one is */
    THREAD("((1)(2)(3)(4))", "b<a=x", "c<a=y", "e<d=x", "f<d=y");
    THREAD("((1)(2)(3))", "b<a=x", "c<a=y", "d=x");
    THREAD("((1)(2)(3))", "d=x", "b<a=x", "c<a=y");
    /* without an ID */
    THREAD("(1)(2)", "?=x", "?=y");
}

static void test_thread(void **state)
{
    (void)state;
    static const struct row rows[] = {
        /* 3: ORDEREDSUBJECT has no grandchildren; threads are by their first message's date */
        {"a THREAD ORDEREDSUBJECT UTF-8 ALL\r\n", "* THREAD (1 (3)(4))(2 5)(6)\r\na OK THREAD completed\r\n"},
        {"a UID THREAD ORDEREDSUBJECT US-ASCII NOT SUBJECT one\r\n", "* THREAD (3 6)(7)\r\na OK THREAD completed\r\n"},
        {"a THREAD ORDEREDSUBJECT US-ASCII TEXT gewp\r\n", "* THREAD\r\na OK THREAD completed\r\n"},
        /* 4: the response; RFC 7162 3.1.9 changes nothing in it */
        {"a UID THREAD REFERENCES UTF-8 MODSEQ 1\r\n",
         "* THREAD (2 (4)(5))((3)(6))(7)\r\n* OK [HIGHESTMODSEQ 10] Highest\r\na OK THREAD completed\r\n"},
        {"a UID THREAD REFERENCES UTF-8 UID 4:5\r\n", "* THREAD ((4)(5))\r\na OK THREAD completed\r\n"},
        /* 5 */
        {"a THREAD REFS UTF-8 ALL\r\n", "a BAD Unknown threading algorithm\r\n"},
        {"a THREAD REFERENCES ALL\r\n", "a BAD Missing space or argument\r\n"},
        {"a THREAD REFERENCES X-NONE ALL\r\n", "a NO [BADCHARSET (UTF-8 US-ASCII)] Unknown charset\r\n"},
    };
    static const char *const subjects[] = {"", "one", "two", "Re: one", "RE: One", "[l] two", ""};
    for (size_t i = 0; i < 7; i++) {
        char text[64];
        snprintf(text, sizeof text, "Subject: %s\r\n\r\n", subjects[i]);
        mail(text, (int64_t)i * 1000);
    }
    fake_backend_expunge(fb, inbox, 1);
    TABLE(rows);
}

/* 3: quotes in IDs, In-Reply-To, and threads over more references than are kept. */
static void test_ids(void **state)
{
    (void)state;
    static const struct {
        const char *header;
        unsigned n;
        const char *own, *last;
    } rows[] = {
        {"Message-ID: <\"a b\"@x>\r\n", 0, "<ab@x>", NULL},
        {"Message-ID: <\"a\\\"b\"@x>\r\n", 0, "<a\"\\\"\"b@x>", NULL},
        {"Message-ID: none\r\nIn-Reply-To: Your mail <of today> <a@x> <b@x>\r\n", 1, NULL, "<a@x>"},
        {"References: <none>\r\nIn-Reply-To: <c@x>\r\n", 1, NULL, "<c@x>"},
        {"References: <a@x> (b)\r\n\t<b@x>\r\nIn-Reply-To: <c@x>\r\n", 2, NULL, "<b@x>"},
        {"References: <a@x <b@x>\r\n", 1, NULL, "<b@x>"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct buf b = {0};
        struct mime_ids ids;
        uint64_t id = 0;
        size_t at = 0;
        mime_summary_build(slice_str(rows[i].header), &b);
        assert_int_equal(mime_summary_check(buf_slice(&b)), 0);
        mime_summary_ids(buf_slice(&b), &ids);
        assert_int_equal(ids.n, rows[i].n);
        if (rows[i].own != NULL)
            assert_true(mime_id_next(slice_str(rows[i].own), &at, &id));
        assert_int_equal(ids.own, id);
        at = 0;
        if (rows[i].last != NULL)
            assert_true(mime_id_next(slice_str(rows[i].last), &at, &id) && id == ids.references[ids.n - 1]);
        buf_close(&b);
    }
    struct buf header = {0}, b = {0};
    struct mime_ids ids;
    buf_append_str(&header, "References:");
    for (unsigned i = 0; i < 100; i++)
        buf_printf(&header, " <%u@x>", i);
    mime_summary_build(buf_slice(&header), &b);
    mime_summary_ids(buf_slice(&b), &ids);
    uint64_t first, next, last;
    size_t at[3] = {0};
    assert_true(mime_id_next(SLICE_LITERAL("<0@x>"), &at[0], &first));
    assert_true(mime_id_next(SLICE_LITERAL("<69@x>"), &at[1], &next));
    assert_true(mime_id_next(SLICE_LITERAL("<99@x>"), &at[2], &last));
    assert_int_equal(ids.n, MIME_REFERENCES_MAX);
    assert_true(ids.references[0] == first && ids.references[1] == next && ids.references[31] == last);
    buf_close(&header);
    buf_close(&b);
}

/* ---- limits ---- */

static void test_memory(void **state)
{
    (void)state;
    static const struct row rows[] = {
        {"a SORT (DATE) UTF-8 ALL\r\n",
         "a NO [LIMIT] Not enough free memory for this many messages, request fewer at a time\r\n"},
        {"a THREAD REFERENCES UTF-8 ALL\r\n",
         "a NO [LIMIT] Not enough free memory for this many messages, request fewer at a time\r\n"},
        {"a SEARCH ALL\r\n", "* SEARCH 1 2 3 4\r\na OK SEARCH completed\r\n"},
    };
    mails_make();
    fb->memory_max = 1;
    TABLE(rows);
}

static void turns_unread(struct session *s)
{
    while (s->more || fake_backend_run_one(fb)) {
        s->more = false;
        s->ops->go_on(s);
    }
}

enum moment { WORKING, BEFORE_ANSWER, AMID_ANSWER, MOMENTS };

static void revoke_at(const char *command, enum moment moment)
{
    struct imap_client c;
    imap_client_login(&c, fb, "bob@example.org", "secret");
    imap_client_send(&c, slice_str("s SELECT INBOX\r\n"));
    fb->held[FAKE_COMPUTE] = true;
    imap_client_send(&c, slice_str(command));
    fb->held[FAKE_COMPUTE] = false;
    while (buf_len(&c.s->out) < SESSION_OUT_HIGH - (moment == AMID_ANSWER ? 100u : 0))
        buf_append_byte(&c.s->out, ' ');
    if (moment != WORKING)
        turns_unread(c.s);
    assert_non_null(fb->memory);
    fake_backend_revoke(fb);
    turns_unread(c.s);
    assert_null(fb->memory);
    assert_int_equal(c.s->closing, moment == AMID_ANSWER);
    imap_client_pump(&c);
    assert_int_equal(imap_client_saw(&c, "a NO [LIMIT]"), moment != AMID_ANSWER);
    assert_false(imap_client_saw(&c, "a OK"));
    imap_client_forget(&c);
    imap_client_close(&c);
}

/* A client that does not read keeps no memory that others want. */
static void test_memory_revoked(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 600; i++)
        fake_backend_message(fb, inbox, slice_str("Subject: s\r\n\r\n"), 0, 0);
    for (enum moment m = WORKING; m < MOMENTS; m++) {
        revoke_at("a SORT (DATE) UTF-8 ALL\r\n", m);
        revoke_at("a THREAD REFERENCES UTF-8 ALL\r\n", m);
    }
}

/* ---- against what is simple ---- */

static int number_cmp(const void *arg, uint32_t a, uint32_t b)
{
    const uint8_t *keys = arg;
    return keys[a] < keys[b] ? -1 : keys[a] > keys[b];
}

static void test_merge(void **state)
{
    (void)state;
    uint64_t seed = 1;
    for (uint32_t n = 0; n < 70; n++) {
        uint8_t keys[70];
        struct merge m;
        for (uint32_t i = 0; i < n; i++)
            keys[i] = (uint8_t)dice(&seed, 9);
        merge_begin(&m, n, number_cmp, keys);
        while (merge_step(&m, 1 + (unsigned)dice(&seed, 30)))
            ;
        for (uint32_t i = 1; i < n; i++) {
            uint32_t a = m.sorted[i - 1], b = m.sorted[i];
            assert_true(keys[a] < keys[b] || (keys[a] == keys[b] && a < b));
        }
        merge_close(&m);
    }
}

/* Whatever messages say of each other: each is in the text once, parentheses match, and no step is long. */
static void test_random_threads(void **state)
{
    (void)state;
    enum { MAILS = 40 };
    uint64_t seed = 7;
    for (unsigned round = 0; round < 3000; round++) {
        struct tree t;
        unsigned mails = (unsigned)dice(&seed, MAILS), ids = 1 + (unsigned)dice(&seed, 30), seen = 0, depth = 0;
        bool references = round % 8 != 0;
        tree_begin(&t, references, mails);
        for (uint32_t i = 1; i <= mails; i++) {
            struct tree_mail m = {.number = i,
                                  .sent_ms = (int64_t)dice(&seed, 9),
                                  .subject = dice(&seed, 8),
                                  .reply = dice(&seed, 2) == 1};
            if (references)
                m.ids = (struct mime_ids){.own = dice(&seed, ids), .n = (unsigned)dice(&seed, 5)};
            for (unsigned k = 0; k < m.ids.n; k++)
                m.ids.references[k] = 1 + dice(&seed, ids);
            tree_add(&t, &m);
        }
        while (tree_step(&t))
            ;
        bool had[MAILS + 1] = {0};
        buf_append_byte(&t.text, 0);
        for (const char *at = (const char *)buf_slice(&t.text).p; *at;) {
            if (*at >= '0' && *at <= '9') {
                char *end;
                unsigned long number = strtoul(at, &end, 10);
                assert_true(depth > 0 && number <= mails && !had[number]);
                had[number] = true;
                seen++;
                at = end;
                continue;
            }
            depth += *at == '(';
            assert_true(*at != ')' || depth-- > 0);
            assert_true(*at != '(' || at[1] != ')');
            at++;
        }
        assert_int_equal(seen, mails);
        assert_int_equal(depth, 0);
        tree_close(&t);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_base_subject),
        cmocka_unit_test(test_collation),
        cmocka_unit_test_setup_teardown(test_sort, setup, teardown),
        cmocka_unit_test_setup_teardown(test_esort, setup, teardown),
        cmocka_unit_test_setup_teardown(test_partial, setup, teardown),
        cmocka_unit_test(test_references),
        cmocka_unit_test_setup_teardown(test_thread, setup, teardown),
        cmocka_unit_test(test_ids),
        cmocka_unit_test_setup_teardown(test_memory, setup, teardown),
        cmocka_unit_test_setup_teardown(test_memory_revoked, setup, teardown),
        cmocka_unit_test(test_merge),
        cmocka_unit_test(test_random_threads),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
