/* Copies for the journal: a report of each message of which somebody's mail is copied, with the message in it. */
#include "tests/unit/protocol/support_smtp.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define TEXT "Subject: hello\r\n there\r\nMessage-ID: <1@b.c>\r\nReceived: from x\r\nFrom: a@b.c\r\n\r\nHello.\r\n"
#define MARK "X-Merlion-Journal: 0000000000000abc "
#define BOTH "MAIL FROM:<a@b.c>\r\nRCPT TO:<ann@example.org>\r\nRCPT TO:<bob@example.org>\r\n"

static void begin(struct fixture *f, bool checked)
{
    smtp_begin(f, SMTP_RELAY);
    f->c.fb->journaled = f->bob;
    f->c.fb->checks = checked;
}

static void send(struct fixture *f, const char *envelope, const char *text, unsigned lines)
{
    client_say(&f->c, envelope);
    client_say(&f->c, "DATA\r\n");
    client_say(&f->c, text);
    for (unsigned i = 0; i < lines; i++)
        client_say(&f->c, "0123456789012345678901234567890123456789012345678\r\n");
    client_take(&f->c);
    client_expect(&f->c, ".\r\n", "250 2.0.0 …");
}

static struct slice report(struct fixture *f)
{
    assert_non_null(f->c.fb->report);
    return bytes_slice(f->c.fb->report);
}

static void check_report(struct fixture *f, unsigned lines)
{
    struct slice r = report(f);
    /* Of the message's header there is little in its own, and no hops: they could be so many that an archive refuses them. */
    assert_int_equal(memcmp(r.p, "Received: from c.example", 24), 0);
    assert_true(has(r, "+0000\r\n" MARK "1\r\nFrom: <mailer-daemon@mx.example.org>\r\nSubject: hello there\r\nDate: "));
    assert_true(has(r, "\r\n\r\nSender: a@b.c\r\nMessage-ID: <1@b.c>\r\n"
                       "Recipient: ann@example.org\r\nRecipient: bob@example.org\r\n\r\n--"));
    const uint8_t *copy = memmem(r.p, r.n, TEXT, strlen(TEXT));
    assert_non_null(copy);
    assert_memory_equal(copy + strlen(TEXT) + 51 * (size_t)lines, "\r\n--", 4);
    assert_memory_equal(r.p + r.n - 4, "--\r\n", 4);
}

static void one_for_all(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 8; i++) {
        struct fixture f;
        unsigned lines = i & 1 ? 4000 : 0;
        begin(&f, i & 2);
        f.c.fb->tight = i & 4;
        send(&f, BOTH, TEXT, lines);
        check_report(&f, lines);
        assert_false(has(inbox(&f, f.ann, 1), "Sender:"));
        assert_false(has(inbox(&f, f.bob, 1), "Recipient:"));
        assert_int_equal(inbox_count(&f, f.bob), 1);
        assert_int_equal(f.c.fb->bodies, 0);
        smtp_end(&f);
    }
}

static void only_whose_it_is(void **state)
{
    struct fixture f;
    (void)state;
    begin(&f, false);
    send(&f, ENVELOPE, TEXT, 0);
    assert_null(f.c.fb->report);
    send(&f, BOTH, TEXT, 0);
    assert_non_null(f.c.fb->report);
    send(&f, ENVELOPE, TEXT, 0);
    assert_null(f.c.fb->report);
    smtp_end(&f);
}

/* What a sender writes stands in the report as one line: he names no recipients there. */
static void forged(void **state)
{
    static const struct {
        const char *message, *first, *second; /* and how that looks in the report */
    } rows[] = {
        {"Subject: s\r\nMessage-ID: <x@y>",
         "\r\nSubject: s\r\nDate: ", "\r\nMessage-ID: <x@y>\r\nRecipient: ann@example.org\r\n"},
        {"Message-ID: <x@y>\r\nSubject: s", "\r\nSubject: s\r\nDate: ", "\r\nMessage-ID: <x@y>\r\nRecipient: ann@"},
        {"Subject: a\r\n\tb\r\nMessage-ID: <x@y>\r\n Recipient: c@d\r\n\r\n",
         "\r\nSubject: a b\r\nDate: ", "\r\nMessage-ID: <x@y> Recipient: c@d\r\nRecipient: ann@example.org\r\n"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct fixture f;
        char say[300];
        begin(&f, false);
        client_say(&f.c, BOTH);
        client_take(&f.c);
        snprintf(say, sizeof say, "BDAT %zu LAST\r\n%s", strlen(rows[i].message), rows[i].message);
        client_say(&f.c, say);
        client_take(&f.c);
        if (!has(report(&f), rows[i].first) || !has(report(&f), rows[i].second))
            fail_msg("%.*s", (int)report(&f).n, (const char *)report(&f).p);
        smtp_end(&f);
    }
}

/* A report that comes back is copied again, some times. Other clusters' reports say nothing. */
static void loops(void **state)
{
    static const struct {
        const char *field, *wanted; /* NULL: refused */
    } rows[] = {
        {MARK "4\r\n", MARK "5\r\nFrom: "},
        {MARK "1\r\n" MARK "x\r\n", MARK "2\r\nFrom: "},
        {"X-Merlion-Journal: 0000000000000abd 5\r\n", MARK "1\r\nFrom: "},
        {MARK "5\r\n", NULL},
    };
    (void)state;
    for (unsigned i = 0; i < 2 * sizeof rows / sizeof rows[0]; i++) {
        struct fixture f;
        begin(&f, false);
        client_say(&f.c, BOTH "DATA\r\n");
        client_say(&f.c, rows[i / 2].field);
        client_say(&f.c, "\r\n");
        for (unsigned k = 0; i % 2 && k < 4000; k++)
            client_say(&f.c, "0123456789012345678901234567890123456789012345678\r\n");
        client_take(&f.c);
        client_expect(&f.c, ".\r\n",
                      rows[i / 2].wanted ? "250 2.0.0 …" : "554 5.4.6 Too many hops, mail loop detected\r\n");
        if (rows[i / 2].wanted)
            assert_true(has(report(&f), rows[i / 2].wanted));
        else
            assert_null(f.c.fb->report);
        smtp_end(&f);
    }
}

/* Who got it stands there, too, when an address is not a user's own. */
static void lists(void **state)
{
    struct fixture f;
    (void)state;
    begin(&f, false);
    uint64_t both[] = {f.ann, f.bob};
    fake_backend_address(f.c.fb, "all@example.org", RECIPIENT_LOCAL, both, 2);
    fake_backend_forward(f.c.fb, "all@example.org", "x@a.test");
    send(&f, "MAIL FROM:<a@b.c>\r\nRCPT TO:<all@example.org>\r\nRCPT TO:<ann@example.org>\r\n", TEXT, 0);
    assert_true(has(report(&f), "\r\nRecipient: ann@example.org, Expanded: all@example.org\r\n"
                                "Recipient: bob@example.org, Expanded: all@example.org\r\n"
                                "Recipient: x@a.test, Expanded: all@example.org\r\n"
                                "Recipient: ann@example.org\r\n\r\n--"));
    smtp_end(&f);
}

/* What is refused leaves nothing, however far it came. */
static void refused(void **state)
{
    struct fixture f;
    (void)state;
    begin(&f, true);
    f.c.fb->verdict = CHECK_REFUSE;
    client_say(&f.c, BOTH "DATA\r\n" TEXT);
    client_take(&f.c);
    client_expect(&f.c, ".\r\n", "550 5.7.1 Not from a@b.c\r\n");
    assert_int_equal(f.c.fb->bodies, 0);
    client_say(&f.c, BOTH "DATA\r\n" TEXT);
    for (unsigned i = 0; i < 4000; i++)
        client_say(&f.c, "0123456789012345678901234567890123456789012345678\r\n");
    assert_int_equal(f.c.fb->bodies, 2);
    smtp_end(&f);
}

/* The report has whom Bcc named; the recipients' copies do not. A filter changes nothing about that. */
static void sender(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2; i++) {
        struct fixture f;
        smtp_prepare(&f);
        f.c.peer.tls = true;
        f.c.fb->journaled = f.ann;
        f.c.fb->checks = i;
        smtp_start(&f, SMTP_SUBMISSION);
        client_say(&f.c, "EHLO c.example\r\nAUTH PLAIN AGFubkBleGFtcGxlLm9yZwBzZWNyZXQ=\r\n");
        client_take(&f.c);
        send(&f, "MAIL FROM:<ann@example.org>\r\nRCPT TO:<x@a.test>\r\nRCPT TO:<secret@a.test>\r\n",
             "From: ann@example.org\r\nTo: x@a.test\r\nBcc: secret@a.test\r\n\r\nHello.\r\n", 0);
        assert_true(has(report(&f), "\r\nRecipient: x@a.test\r\nRecipient: secret@a.test\r\n"));
        assert_true(has(report(&f), "\r\nFrom: ann@example.org\r\nTo: x@a.test\r\n\r\nHello.\r\n\r\n--"));
        assert_false(has(bytes_slice(f.c.fb->queued), "secret"));
        smtp_end(&f);
    }
}

/* What is sent as somebody whose mail is copied, though only From says so; small, and so large that it is handed on as it comes. */
static void author(void **state)
{
    (void)state;
    for (unsigned lines = 0; lines <= 20000; lines += 20000) {
        struct fixture f;
        smtp_prepare(&f);
        f.c.peer.tls = true;
        f.c.fb->journaled = f.bob;
        fake_backend_sender(f.c.fb, f.ann, "bob@example.org");
        smtp_start(&f, SMTP_SUBMISSION);
        client_say(&f.c, "EHLO c.example\r\nAUTH PLAIN AGFubkBleGFtcGxlLm9yZwBzZWNyZXQ=\r\n");
        client_take(&f.c);
        send(&f, "MAIL FROM:<ann@example.org>\r\nRCPT TO:<x@a.test>\r\n", "From: bob@example.org\r\n\r\n", lines);
        assert_true(has(report(&f), "\r\nRecipient: x@a.test\r\n"));
        smtp_end(&f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_for_all), cmocka_unit_test(only_whose_it_is),
        cmocka_unit_test(forged),      cmocka_unit_test(loops),
        cmocka_unit_test(lists),       cmocka_unit_test(refused),
        cmocka_unit_test(sender),      cmocka_unit_test(author),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
