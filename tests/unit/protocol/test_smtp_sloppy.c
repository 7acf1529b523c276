/* Greetings and envelopes as devices and scripts write them. */
#include "tests/unit/protocol/support_smtp.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define RCPT "RCPT TO:<ann@example.org>\r\n"
#define LOGIN "AUTH PLAIN AGFubkBleGFtcGxlLm9yZwBzZWNyZXQ=\r\n"

static void session_start(struct fixture *f, enum smtp_kind kind)
{
    smtp_prepare(f);
    smtp_start(f, kind);
    client_take(&f->c);
}

static void envelopes(void **state)
{
    static const struct {
        const char *commands, *stored;
    } cases[] = {
        {ENVELOPE, "Return-Path: <a@b.c>\r\nReceived: from unknown "},
        {"EHLO\r\n" ENVELOPE, "Received: from unknown "},
        {"HELO Front Office\r\n" ENVELOPE, "Received: from Front?Office "},
        {" mail\tfrom : a@b.c SIZE=9\tAUTH=<>\r\nRCPT TO: Ann@example.org.\r\n", "Return-Path: <a@b.c>\r\n"},
        {"EHLO nas.test\r\nMAIL FROM:<root>\r\n" RCPT, "Return-Path: <root@nas.test>\r\n"},
        {"EHLO a>b\r\nMAIL FROM:<root>\r\n" RCPT, "Return-Path: <root@unknown.invalid>\r\n"},
        {"MAIL FROM:root\r\n" RCPT, "Return-Path: <root@unknown.invalid>\r\n"},
        {"MAIL FROM:<a..b.@c.test>\r\n" RCPT, "Return-Path: <\"a..b.\"@c.test>\r\n"},
        {"EHLO nas.test\r\nMAIL FROM:<ü@c.test>\r\n" RCPT, "with UTF8SMTP"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fixture f;
        session_start(&f, SMTP_RELAY);
        client_say(&f.c, cases[i].commands);
        assert_non_null(strstr(client_take(&f.c), OK_MAIL OK_RCPT));
        client_expect(&f.c, "DATA\r\n", GO);
        client_expect(&f.c, "Subject: s\r\n\r\ntext\r\n.\r\n", "250 2.0.0 …");
        assert_true(has(inbox(&f, f.ann, 1), cases[i].stored));
        client_expect(&f.c, "QUIT now\r\n", "221 2.0.0 …");
        smtp_end(&f);
    }
}

static void recipient_needs_domain(void **state)
{
    struct fixture f;

    (void)state;
    session_start(&f, SMTP_RELAY);
    client_expect(&f.c, "HELO example.org\r\nMAIL FROM:<>\r\n", "250 mx.example.org\r\n" OK_MAIL);
    client_expect(&f.c, "RCPT TO:<ann>\r\n", "501 5.1.3 Address needs a domain\r\n");
    client_expect(&f.c, "RCPT TO: x@foreign.example\r\n", "550 5.7.1 <x@foreign.example>: Relay access denied…");
    smtp_end(&f);
}

/* Repaired addresses are subject to the sender rules, and a missing greeting does not replace the login. */
static void submission(void **state)
{
    struct fixture f;

    (void)state;
    session_start(&f, SMTP_SUBMISSION);
    client_expect(&f.c, "MAIL FROM:<ann>\r\n", "530 5.7.0 …");
    client_expect(&f.c, LOGIN, "235 2.7.0 …");
    client_expect(&f.c, "MAIL FROM:<bob>\r\n", "553 5.7.1 <bob@example.org>: Sender address rejected…");
    client_expect(&f.c, "MAIL FROM:<\"ann@example.org\" <bob@example.org>>\r\n", "553 5.7.1 <bob@example.org>…");
    client_expect(&f.c, "MAIL FROM:<ann>\r\nRCPT TO:<bob>\r\nDATA\r\n", OK_MAIL OK_RCPT GO);
    client_expect(&f.c, "Subject: s\r\n\r\ntext\r\n.\r\n", "250 2.0.0 …");
    assert_true(has(inbox(&f, f.bob, 1), "Return-Path: <ann@example.org>\r\n"));
    smtp_end(&f);
}

static void lmtp_needs_lhlo(void **state)
{
    struct fixture f;

    (void)state;
    session_start(&f, SMTP_LMTP);
    client_expect(&f.c, "MAIL FROM:<a@b.c>\r\n", "503 5.5.1 Send LHLO first\r\n");
    client_say(&f.c, "LHLO\r\n" ENVELOPE);
    assert_non_null(strstr(client_take(&f.c), OK_MAIL OK_RCPT));
    smtp_end(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(envelopes),
        cmocka_unit_test(recipient_needs_domain),
        cmocka_unit_test(submission),
        cmocka_unit_test(lmtp_needs_lhlo),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
