/* Conversations around mail: greetings, TLS, logins, nonsense, and ends. */
#include "tests/unit/protocol/support_smtp.h"

#include "base/log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static void greeting_and_help(void **state)
{
    struct fixture f;

    (void)state;
    smtp_prepare(&f);
    f.c.peer.tls_available = true;
    smtp_start(&f, SMTP_RELAY);
    client_take(&f.c);
    client_expect(&f.c, "LHLO x\r\n", "500 5.5.2 Command not recognized\r\n");
    client_expect(&f.c, "ehlo [192.0.2.7]\r\n",
                  "250-mx.example.org\r\n250-PIPELINING\r\n250-SIZE 67108864\r\n250-8BITMIME\r\n250-SMTPUTF8\r\n"
                  "250-CHUNKING\r\n250-BINARYMIME\r\n250-ENHANCEDSTATUSCODES\r\n250-STARTTLS\r\n250 HELP\r\n");
    client_expect(&f.c, "HELO x\r\n", "250 mx.example.org\r\n");
    client_expect(&f.c, "HELP\r\n", "214 2.0.0 Commands: EHLO HELO MAIL …");
    client_expect(&f.c, "VRFY ann\r\n", "252 2.0.0 …");
    client_expect(&f.c, "EXPN list\r\n", "502 5.5.1 …");
    client_expect(&f.c, "NOOP what ever\r\n", "250 2.0.0 Ok\r\n");
    client_expect(&f.c, "RSET now\r\n", "501 5.5.4 …");
    client_expect(&f.c, "AUTH PLAIN\r\n", "502 5.5.1 …");
    client_expect(&f.c, "FOO\r\n", "500 5.5.2 Command not recognized\r\n");
    client_expect(&f.c, "QUIT\r\n", "221 2.0.0 mx.example.org closing connection\r\n");
    assert_true(f.c.session->closing);
    smtp_end(&f);
}

static void bad_lines(void **state)
{
    struct fixture f;
    char line[SESSION_OUT_LOW];

    (void)state;
    smtp_begin(&f, SMTP_RELAY);
    client_expect(&f.c, "NOOP\n", "250 2.0.0 Ok\r\n");
    client_expect(&f.c, "NOOP\rNOOP\r\n", "500 5.5.2 …");
    client_send(&f.c, "NOOP \0\r\n", 8);
    client_expect(&f.c, "", "500 5.5.2 …");
    memset(line, 'x', sizeof(line));
    client_send(&f.c, line, sizeof(line));
    client_send(&f.c, line, sizeof(line));
    client_expect(&f.c, "\r\n", "500 5.5.2 Line too long\r\n");
    for (unsigned i = 3; i < f.limits.bad_commands_max; i++)
        client_expect(&f.c, "FOO\r\n", "500 5.5.2 Command not recognized\r\n");
    client_expect(
        &f.c, "FOO\r\nNOOP\r\n",
        "500 5.5.2 Command not recognized\r\n421 4.7.0 mx.example.org Too many bad commands, closing connection\r\n");
    assert_true(f.c.session->closing);
    smtp_end(&f);
}

static void starttls_and_auth(void **state)
{
    struct fixture f;

    (void)state;
    smtp_prepare(&f);
    f.c.peer.tls_available = true;
    smtp_start(&f, SMTP_SUBMISSION);
    client_say(&f.c, "EHLO c.example\r\n");
    const char *caps = client_take(&f.c);
    assert_non_null(strstr(caps, "250-STARTTLS\r\n"));
    assert_null(strstr(caps, "AUTH"));
    client_expect(&f.c, "AUTH PLAIN AGFubkBleGFtcGxlLm9yZwBzZWNyZXQ=\r\n", "538 5.7.11 …");
    client_expect(&f.c, "MAIL FROM:<ann@example.org>\r\n",
                  "530 5.7.0 Must issue a STARTTLS command first, then authenticate\r\n");
    /* What follows STARTTLS in plaintext is never run. */
    client_expect(&f.c, "STARTTLS\r\nNOOP\r\nEHLO evil\r\n", "220 2.0.0 Ready to start TLS\r\n");
    client_tls(&f.c);
    client_expect(&f.c, "", "");
    client_expect(&f.c, "AUTH PLAIN\r\n", "334 \r\n"); /* devices do not repeat EHLO */
    client_expect(&f.c, "*\r\n", "501 5.7.0 …");
    client_say(&f.c, "EHLO c.example\r\n");
    caps = client_take(&f.c);
    assert_null(strstr(caps, "STARTTLS"));
    assert_non_null(strstr(caps, "250-AUTH PLAIN LOGIN\r\n"));
    client_expect(&f.c, "STARTTLS\r\n", "503 5.5.1 …");
    client_expect(&f.c, "MAIL FROM:<ann@example.org>\r\n", "530 5.7.0 Authentication required\r\n");
    client_expect(&f.c, "AUTH CRAM-MD5\r\n", "504 5.5.4 …");
    client_expect(&f.c, "AUTH PLAIN\r\n", "334 \r\n");
    client_expect(&f.c, "*\r\n", "501 5.7.0 …");
    client_expect(&f.c, "AUTH PLAIN !!!\r\n", "501 5.5.2 …");
    client_expect(&f.c, "AUTH PLAIN AGFubkBleGFtcGxlLm9yZwB3cm9uZw==\r\n", "535 5.7.8 …");
    f.c.fb->fail_n[FAKE_AUTH] = 1;
    f.c.fb->fail_status[FAKE_AUTH] = ERR_UNAVAILABLE;
    client_expect(&f.c, "AUTH PLAIN AGFubkBleGFtcGxlLm9yZwBzZWNyZXQ=\r\n", "454 4.7.0 …");
    f.c.fb->fail_n[FAKE_AUTH] = 1;
    f.c.fb->fail_status[FAKE_AUTH] = ERR_BUSY;
    client_expect(&f.c, "AUTH PLAIN AGFubkBleGFtcGxlLm9yZwBzZWNyZXQ=\r\n",
                  "454 4.7.0 Too many login attempts, try again later\r\n");
    client_expect(&f.c, "AUTH LOGIN\r\n", "334 VXNlcm5hbWU6\r\n");
    client_expect(&f.c, "YW5uQGV4YW1wbGUub3Jn\r\n", "334 UGFzc3dvcmQ6\r\n");
    client_expect(&f.c, "c2VjcmV0\r\n", "235 2.7.0 Authentication successful\r\n");
    assert_string_equal(f.c.session->user, "ann@example.org");
    assert_int_equal(f.c.session->proof.bytes[0], 1);
    client_expect(&f.c, "AUTH PLAIN\r\n", "503 5.5.1 Already authenticated\r\n");
    client_expect(&f.c,
                  "MAIL FROM:<ann@example.org> AUTH=<>\r\nRCPT TO:<x@foreign.example>\r\nRCPT TO:<bob@example.org>\r\n",
                  OK_MAIL OK_RCPT OK_RCPT);
    client_expect(&f.c, "DATA\r\n", GO);
    client_expect(&f.c, "From: ann@example.org\r\nSubject: no date\r\n\r\nDate: body\r\n.\r\n", "250 2.0.0 …");
    struct slice body = inbox(&f, f.bob, 1);
    assert_true(has(body, "with ESMTPSA id"));
    assert_true(has(body, "(using TLSv1.3 with cipher TLS_AES_256_GCM_SHA384)"));
    assert_true(has(body, "\r\nDate: Tue, 14 Nov 2023 22:13:20 +0000\r\n"));
    assert_true(has(body, "\r\nMessage-ID: <18bcfe56800."));
    client_expect(&f.c, "MAIL FROM:<ann@example.org>\r\nRCPT TO:<bob@example.org>\r\nDATA\r\n", OK_MAIL OK_RCPT GO);
    client_expect(&f.c, "From: ann@example.org\r\nDATE: mine\r\nMessage-id: <mine>\r\n\r\n.\r\n", "250 2.0.0 …");
    body = inbox(&f, f.bob, 2);
    assert_false(has(body, "Date: "));
    assert_false(has(body, "Message-ID: "));
    smtp_end(&f);
}

/* tls = none: a balancer in front has ended TLS, and there is none to be had here. */
static void behind_a_balancer(void **state)
{
    struct fixture f;

    (void)state;
    smtp_prepare(&f);
    smtp_start(&f, SMTP_SUBMISSION);
    client_say(&f.c, "EHLO c.example\r\n");
    const char *caps = client_take(&f.c);
    assert_non_null(strstr(caps, "250-AUTH PLAIN LOGIN\r\n"));
    assert_null(strstr(caps, "STARTTLS"));
    client_expect(&f.c, "MAIL FROM:<ann@example.org>\r\n", "530 5.7.0 Authentication required\r\n");
    client_expect(&f.c, "AUTH PLAIN AGFubkBleGFtcGxlLm9yZwBzZWNyZXQ=\r\n", "235 2.7.0 Authentication successful\r\n");
    client_expect(&f.c, "MAIL FROM:<ann@example.org>\r\n", OK_MAIL);
    smtp_end(&f);
}

static void too_many_logins(void **state)
{
    struct fixture f;

    (void)state;
    smtp_prepare(&f);
    f.c.peer.tls = true;
    smtp_start(&f, SMTP_SUBMISSION);
    client_say(&f.c, "EHLO c.example\r\n");
    client_take(&f.c);
    for (unsigned i = 1; i < f.limits.auth_tries_max; i++)
        client_expect(&f.c, "AUTH PLAIN AGFubkBleGFtcGxlLm9yZwB3cm9uZw==\r\n",
                      "535 5.7.8 Authentication failed: invalid user name or password\r\n");
    client_expect(&f.c, "AUTH PLAIN AGFubkBleGFtcGxlLm9yZwB3cm9uZw==\r\n",
                  "535 5.7.8 Authentication failed: invalid user name or password\r\n421 4.7.0 mx.example.org Too many "
                  "failed logins, closing connection\r\n");
    assert_true(f.c.session->closing);
    smtp_end(&f);
}

static void shutdown_and_timeout(void **state)
{
    struct fixture f;

    (void)state;
    smtp_begin(&f, SMTP_RELAY);
    client_expect(&f.c, ENVELOPE "DATA\r\n", OK_MAIL OK_RCPT GO);
    f.c.session->ops->shutdown(f.c.session);
    client_expect(&f.c, "x\r\n", "");
    f.c.hold = true;
    client_expect(&f.c, ".\r\nNOOP\r\n", "");
    assert_true(f.c.session->blocked);
    f.c.session->ops->timed_out(f.c.session); /* waiting for ourselves is no silence of the client's */
    f.c.hold = false;
    client_expect(&f.c, "", "250 2.0.0 Ok: queued as s1.1\r\n421 4.3.2 mx.example.org Shutting down, try again\r\n");
    assert_true(f.c.session->closing);
    smtp_end(&f);

    /* Between transactions at once, but not before the first, and not amid one. */
    smtp_begin(&f, SMTP_RELAY);
    client_expect(&f.c, ENVELOPE "RSET\r\n", OK_MAIL OK_RCPT "250 …");
    f.c.session->ops->shutdown(f.c.session);
    client_expect(&f.c, "", "421 4.3.2 …");
    assert_true(f.c.session->closing);
    smtp_end(&f);

    smtp_begin(&f, SMTP_RELAY);
    f.c.session->ops->shutdown(f.c.session);
    client_expect(&f.c, "NOOP\r\n", "250 …");
    client_expect(&f.c, ENVELOPE, OK_MAIL OK_RCPT);
    client_expect(&f.c, "RSET\r\n", "250 …");
    assert_true(f.c.session->closing);
    smtp_end(&f);

    smtp_begin(&f, SMTP_RELAY);
    client_expect(&f.c, ENVELOPE "DATA\r\n", OK_MAIL OK_RCPT GO);
    assert_int_equal(f.c.session->ops->idle_timeout_ms(f.c.session), 300000);
    f.c.session->ops->timed_out(f.c.session);
    client_expect(&f.c, "", "421 4.4.2 …");
    assert_true(f.c.session->closing);
    smtp_end(&f);
}

/* The connection goes while the write is under way: it takes effect, and everything is freed. */
static void gone_meanwhile(void **state)
{
    struct fixture f;

    (void)state;
    smtp_begin(&f, SMTP_RELAY);
    client_expect(&f.c, ENVELOPE "DATA\r\n", OK_MAIL OK_RCPT GO);
    f.c.hold = true;
    client_expect(&f.c, "x\r\n.\r\n", "");
    smtp_end(&f);

    smtp_prepare(&f);
    f.c.peer.tls = true;
    smtp_start(&f, SMTP_SUBMISSION);
    f.c.hold = true;
    client_say(&f.c, "EHLO c.example\r\nAUTH PLAIN AGFubkBleGFtcGxlLm9yZwBzZWNyZXQ=\r\n");
    assert_true(f.c.session->blocked);
    smtp_end(&f);
}

static void helo_is_tamed(void **state)
{
    struct fixture f;

    (void)state;
    smtp_begin(&f, SMTP_RELAY);
    client_say(&f.c, "HELO x(;)\"\xff\r\n");
    client_take(&f.c);
    client_expect(&f.c, ENVELOPE "DATA\r\n", OK_MAIL OK_RCPT GO);
    client_expect(&f.c, ".\r\n", "250 2.0.0 …");
    struct slice body = inbox(&f, f.ann, 1);
    assert_true(has(body, "from x????? ([192.0.2.7])\r\n\tby mx.example.org (Merlion) with SMTP id"));
    smtp_end(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(greeting_and_help), cmocka_unit_test(bad_lines),       cmocka_unit_test(starttls_and_auth),
        cmocka_unit_test(behind_a_balancer), cmocka_unit_test(too_many_logins), cmocka_unit_test(shutdown_and_timeout),
        cmocka_unit_test(gone_meanwhile),    cmocka_unit_test(helo_is_tamed),
    };
    log_set_level(LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
