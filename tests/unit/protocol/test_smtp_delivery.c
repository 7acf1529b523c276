/* Mail that comes in by SMTP and LMTP: what is stored, and what is answered when it is not. */
#include "tests/unit/protocol/support_smtp.h"

#include "base/log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

/* The whole stored message, at every size of the pieces it comes in. */
static void delivery_in_pieces(void **state)
{
    static const char expect[] = "Return-Path: <joe@else.example>\r\n"
                                 "Received: from c.example ([192.0.2.7])\r\n"
                                 "\tby mx.example.org (Merlion) with ESMTP id s1.1\r\n"
                                 "\tfor <Ann@Example.org>;\r\n"
                                 "\tTue, 14 Nov 2023 22:13:20 +0000\r\n"
                                 "Subject: x\r\n\r\n.dot\r\n..\r\nend\r\n";

    (void)state;
    for (size_t step = 0; step < 20; step++) {
        struct fixture f;
        smtp_begin(&f, SMTP_RELAY);
        f.c.step = step;
        client_expect(&f.c,
                      "MAIL FROM:<joe@else.example> SIZE=100 BODY=8BITMIME\r\nRCPT TO:<Ann@Example.org>\r\nDATA\r\n",
                      OK_MAIL OK_RCPT GO);
        client_expect(&f.c, "Subject: x\r\n\r\n..dot\r\n...\r\nend\r\n.\r\nRSET\r\n",
                      "250 2.0.0 Ok: queued as s1.1\r\n250 2.0.0 Ok\r\n");
        assert_true(slice_eq(inbox(&f, f.ann, 1), slice_str(expect)));
        assert_int_equal(inbox_count(&f, f.bob), 0);
        smtp_end(&f);
    }
}

static void recipients(void **state)
{
    struct fixture f;
    uint64_t both[2], locked[1];

    (void)state;
    smtp_begin(&f, SMTP_RELAY);
    both[0] = f.bob;
    both[1] = f.ann;
    locked[0] = f.bob;
    f.limits.recipients_max = 3;
    fake_backend_address(f.c.fb, "all@example.org", RECIPIENT_LOCAL, both, 2);
    fake_backend_address(f.c.fb, "locked@example.org", RECIPIENT_LOCKED, locked, 1);
    fake_backend_address(f.c.fb, "full@example.org", RECIPIENT_OVERQUOTA, locked, 1);
    fake_backend_address(f.c.fb, "postmaster", RECIPIENT_LOCAL, both, 1);
    client_expect(&f.c, "RCPT TO:<ann@example.org>\r\n", "503 5.5.1 Need MAIL command first\r\n");
    client_expect(&f.c, "MAIL FROM:<>\r\n", OK_MAIL);
    client_expect(&f.c, "MAIL FROM:<>\r\n", "503 5.5.1 …");
    client_expect(&f.c, "DATA\r\n", "554 5.5.1 No valid recipients\r\n");
    client_expect(&f.c, "RCPT TO:<nobody@example.org>\r\n", "550 5.1.1 …");
    client_expect(&f.c, "RCPT TO:<x@foreign.example>\r\n", "550 5.7.1 …");
    client_expect(&f.c, "RCPT TO:<locked@example.org>\r\n", "550 5.2.1 …");
    client_expect(&f.c, "RCPT TO:<full@example.org>\r\n", "452 4.2.2 …");
    client_expect(&f.c, "RCPT TO:<ann@example.org\r\n", "501 5.1.3 …");
    client_expect(&f.c, "RCPT TO:<\"ann\"@example.org> NOTIFY=NEVER X=1\r\n", "555 5.5.4 …");
    client_expect(&f.c, "RCPT TO:<\xc3\xbc@example.org>\r\n", "550 5.1.1 …");
    client_expect(&f.c, "RCPT TO:<\"ann\"@example.org>\r\n", OK_RCPT);
    client_expect(&f.c, "RCPT TO:<@relay.example:all@example.org>\r\n", OK_RCPT);
    client_expect(&f.c, "rcpt to: <Postmaster>\r\n", OK_RCPT);
    client_expect(&f.c, "RCPT TO:<bob@example.org>\r\n", "452 4.5.3 …");
    client_expect(&f.c, "DATA\r\n", GO);
    client_expect(&f.c, "\r\nx\r\n.\r\n", "250 2.0.0 …");
    /* Every account once, in one write, and no "for" when there are several. */
    assert_int_equal(inbox_count(&f, f.ann), 1);
    assert_int_equal(inbox_count(&f, f.bob), 1);
    assert_true(slice_eq(buf_slice(&f.c.fb->trace), slice_str("deliver 2\n")));
    assert_false(has(inbox(&f, f.ann, 1), "for <"));
    client_expect(&f.c, "DATA\r\n", "503 5.5.1 Need MAIL command first\r\n");
    smtp_end(&f);
}

static void mail_parameters(void **state)
{
    static const struct {
        const char *param, *reply;
    } cases[] = {
        {"SIZE=67108864", "250 2.1.0 …"},
        {"SIZE=67108865", "552 5.3.4 …"},
        {"SIZE=99999999999999999999999", "501 5.5.4 …"},
        {"SIZE", "501 5.5.4 …"},
        {"SIZE=1x", "501 5.5.4 …"},
        {"BODY=7BIT", "250 2.1.0 …"},
        {"BODY=9BIT", "501 5.5.4 …"},
        {"BODY", "501 5.5.4 …"},
        {"SMTPUTF8", "250 2.1.0 …"},
        {"SMTPUTF8=yes", "501 5.5.4 …"},
        {"RET=FULL ENVID=a+2Bb", "250 2.1.0 …"},
        {"AUTH=<>", "250 2.1.0 …"},
        {"SIZE=1 SIZE=2", "501 5.5.4 …"},
    };
    struct fixture f;
    char line[200];

    (void)state;
    smtp_begin(&f, SMTP_RELAY);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        snprintf(line, sizeof(line), "MAIL FROM:<a@b.c> %s\r\n", cases[i].param);
        client_expect(&f.c, line, cases[i].reply);
        client_expect(&f.c, "RSET\r\n", "250 2.0.0 Ok\r\n");
    }
    client_expect(&f.c, "MAIL FROM:<\xc3\xbc@b.c>\r\nRSET\r\n", OK_MAIL "250 2.0.0 Ok\r\n");
    client_expect(&f.c, "MAIL FROM:<\xc3\xbc@b.c> SMTPUTF8\r\n", OK_MAIL);
    client_expect(&f.c, "RSET\r\nMAIL\r\nMAIL FROM\r\nMAIL FROM:\r\n",
                  "250 2.0.0 Ok\r\n501 5.5.4 Syntax: MAIL FROM:<address>\r\n501 5.5.4 Syntax: MAIL FROM:<address>\r\n"
                  "501 5.1.7 Malformed address\r\n");
    smtp_end(&f);
}

static const char *told(struct fixture *f)
{
    buf_append_byte(&f->c.fb->told, 0);
    return (const char *)buf_slice(&f->c.fb->told).p;
}

/* Whoever asks later where the mail for ann is finds each refusal by her name. */
static void no_room(void **state)
{
    struct fixture f;

    (void)state;
    smtp_begin(&f, SMTP_RELAY);
    client_expect(&f.c, "MAIL FROM:<a@b.c>\r\n", OK_MAIL);
    for (int full = 0; full < 2; full++) {
        buf_clear(&f.c.fb->told);
        f.c.fb->admit_status = full ? ERR_NOSPACE : ERR_BUSY;
        client_expect(&f.c, "RCPT TO:<ann@example.org>\r\n", full ? "452 4.3.1 …" : "451 4.3.2 …");
        assert_non_null(strstr(told(&f), full ? "<a@b.c> ann@example.org: 452" : "<a@b.c> ann@example.org: 451"));
    }
    f.c.fb->admit_status = 0;
    client_expect(&f.c, "RCPT TO:<ann@example.org>\r\n", OK_RCPT);
    f.c.fb->admit_status = ERR_NOSPACE;
    buf_clear(&f.c.fb->told);
    client_expect(&f.c, "DATA\r\n", "452 4.3.1 …");
    assert_non_null(strstr(told(&f), "<a@b.c> ann@example.org: 452"));
    client_expect(&f.c, "BDAT 5 LAST\r\nQUIT\nNOOP\r\n",
                  "452 4.3.1 Insufficient system storage, try again later\r\n250 2.0.0 Ok\r\n");
    smtp_end(&f);
}

/* Whose network has sent enough comes later; what was taken until then is delivered. */
static void network_limits(void **state)
{
    struct fixture f;
    (void)state;
    smtp_prepare(&f);
    f.c.fb->has_limits = true;
    smtp_start(&f, SMTP_RELAY);
    client_expect(&f.c, "", "421 4.7.1 …");
    smtp_end(&f);
    smtp_prepare(&f);
    f.c.fb->has_limits = true;
    for (int i = 0; i < TRAFFIC_KINDS; i++)
        f.c.fb->traffic_left[i] = 1;
    smtp_start(&f, SMTP_RELAY);
    client_expect(&f.c, "EHLO c.example\r\n", "220 …");
    client_expect(&f.c, ENVELOPE, OK_MAIL OK_RCPT);
    client_expect(&f.c, "RCPT TO:<bob@example.org>\r\n", "450 4.7.1 …");
    client_expect(&f.c, "DATA\r\n", GO);
    client_expect(&f.c, "\r\nx\r\n.\r\n", "250 2.0.0 …");
    client_expect(&f.c, "MAIL FROM:<a@b.c>\r\n", "450 4.7.1 …");
    assert_int_equal(inbox_count(&f, f.ann), 1);
    assert_int_equal(inbox_count(&f, f.bob), 0);
    smtp_end(&f);
    smtp_prepare(&f);
    f.c.fb->has_limits = true;
    smtp_start(&f, SMTP_LMTP); /* our own */
    client_expect(&f.c, "", "220 …");
    smtp_end(&f);
}

/* Nothing of what comes after a false end may ever be read as a command. */
static void smuggling(void **state)
{
    static const char *ends[] = {"\n.\r\n", "\n.\n",     "\r.\r\n",     "\r.\r",       "\r\n.\n",
                                 "\r\n.\r", "\n\n.\r\n", "\r\n\n.\r\n", "\r\n.\r\r\n", "\r\r\n.\r\n "};

    (void)state;
    for (size_t i = 0; i < sizeof(ends) / sizeof(ends[0]); i++) {
        for (size_t step = 0; step < 4; step++) {
            struct fixture f;
            char data[300];
            smtp_begin(&f, SMTP_RELAY);
            f.c.step = step;
            client_say(&f.c, "MAIL FROM:<a@b.c>\r\nRCPT TO:<ann@example.org>\r\nDATA\r\n");
            client_take(&f.c);
            bool real = strcmp(ends[i], "\r\r\n.\r\n ") == 0; /* this one does end it */
            snprintf(data, sizeof(data),
                     "Subject: x\r\n\r\nhi%sMAIL FROM:<evil@b.c>\r\nRCPT TO:<bob@example.org>\r\n%s", ends[i],
                     real ? "" : ".\r\n");
            client_say(&f.c, data);
            const char *got = client_take(&f.c);
            assert_int_equal(strncmp(got, "250 2.0.0 ", 10), 0);
            if (!real)
                assert_string_equal(strchr(got, '\n'), "\n"); /* one reply and no more */
            assert_int_equal(inbox_count(&f, f.bob), 0);
            assert_int_equal(f.c.fb->calls[FAKE_WRITE], 1);
            assert_int_equal(has(inbox(&f, f.ann, 1), "MAIL FROM:<evil@b.c>\r\n"), !real);
            smtp_end(&f);
        }
    }
}

/* Commands may end with LF, a message may not. The reply to a client that tries says so. */
static void lf_client(void **state)
{
    (void)state;
    for (size_t step = 0; step < 3; step++) {
        struct fixture f;
        smtp_begin(&f, SMTP_RELAY);
        f.c.step = step;
        client_expect(&f.c, "MAIL FROM:<a@b.c>\nRCPT TO:<ann@example.org>\r\nDATA\n", OK_MAIL OK_RCPT GO);
        client_expect(&f.c, "text\n.\nQUIT\n", "");
        f.c.session->ops->timed_out(f.c.session);
        client_expect(&f.c, "",
                      "421 4.4.2 mx.example.org Timeout exceeded: a message must end with <CR><LF>.<CR><LF>…");
        assert_int_equal(inbox_count(&f, f.ann), 0);
        smtp_end(&f);
    }
}

static void nul_size_and_loop(void **state)
{
    struct fixture f;
    struct buf loop = {0};

    (void)state;
    smtp_begin(&f, SMTP_RELAY);
    f.limits.message_max = 2000;
    f.limits.received_max = 5;
#define ENVELOPE "MAIL FROM:<a@b.c>\r\nRCPT TO:<ann@example.org>\r\n"
    client_expect(&f.c, ENVELOPE "DATA\r\n", OK_MAIL OK_RCPT GO);
    client_send(&f.c, "\r\na\0b\r\n.\r\n", 10);
    client_expect(&f.c, "", "250 2.0.0 …");
    struct slice stored = inbox(&f, f.ann, 1);
    assert_true(slice_eq(slice_from(stored, stored.n - 9), SLICE_LITERAL("\r\n\r\na\0b\r\n")));
    client_expect(&f.c, ENVELOPE "DATA\r\n", OK_MAIL OK_RCPT GO);
    for (int i = 0; i < 50; i++)
        client_say(&f.c, "0123456789012345678901234567890123456789012345678901234567890123456789\r\n");
    client_expect(&f.c, ".\r\n", "552 5.3.4 Message is too big\r\n");
    for (int n = 5; n <= 6; n++) {
        buf_clear(&loop);
        for (int i = 0; i < n; i++)
            buf_append_str(&loop, "received: from a\r\n\tby b\r\n");
        buf_append_str(&loop, "\r\nReceived: no header any more\r\n.\r\n");
        client_expect(&f.c, ENVELOPE "DATA\r\n", OK_MAIL OK_RCPT GO);
        client_send(&f.c, buf_slice(&loop).p, buf_len(&loop));
        client_expect(&f.c, "", n == 5 ? "250 2.0.0 …" : "554 5.4.6 …");
    }
    buf_close(&loop);
    smtp_end(&f);
}

static void chunking(void **state)
{
    (void)state;
    for (size_t step = 0; step < 6; step++) {
        struct fixture f;
        smtp_begin(&f, SMTP_RELAY);
        f.c.step = step;
        client_expect(&f.c, ENVELOPE "BDAT 6\r\nA: b\r\nBDAT 0\r\nBDAT 7 last\r\n\r\n.\r\n\r\nNOOP\r\n",
                      OK_MAIL OK_RCPT
                      "250 2.0.0 Ok\r\n250 2.0.0 Ok\r\n250 2.0.0 Ok: queued as s1.1\r\n250 2.0.0 Ok\r\n");
        struct slice body = inbox(&f, f.ann, 1);
        assert_true(body.n > 13 && memcmp(body.p + body.n - 13, "A: b\r\n\r\n.\r\n\r\n", 13) == 0);
        /* A zero LAST ends it; DATA and RCPT do not mix with chunks. */
        client_expect(
            &f.c, ENVELOPE "BDAT 6\r\nA: b\r\nDATA\r\nRCPT TO:<bob@example.org>\r\nBDAT 0 LAST\r\n",
            OK_MAIL OK_RCPT
            "250 2.0.0 Ok\r\n503 5.5.1 Use BDAT for this message\r\n503 5.5.1 RCPT is not allowed after BDAT\r\n"
            "250 2.0.0 Ok: queued as s1.2\r\n");
        client_expect(&f.c, ENVELOPE "BDAT 3 LAST\r\na\nbNOOP\r\n",
                      OK_MAIL OK_RCPT "250 2.0.0 Ok: queued as s1.3\r\n250 2.0.0 Ok\r\n");
        assert_true(has(inbox(&f, f.ann, 3), "\r\n\r\na\r\nb\r\n"));
        client_expect(&f.c,
                      "MAIL FROM:<a@b.c> BODY=BINARYMIME\r\nRCPT TO:<ann@example.org>\r\nDATA\r\nBDAT 3 LAST\r\na\nb",
                      OK_MAIL OK_RCPT "503 5.5.1 Use BDAT for this message\r\n250 2.0.0 Ok: queued as s1.4\r\n");
        /* A refused chunk is taken off the stream, never run. */
        client_expect(&f.c, "BDAT 6 LAST\r\nQUIT\r\nNOOP\r\n", "503 5.5.1 Need MAIL command first\r\n250 2.0.0 Ok\r\n");
        /* Too big: told at once. */
        f.limits.message_max = 5;
        client_expect(&f.c, ENVELOPE "BDAT 6\r\nQUIT\r\nBDAT 6 LAST\r\nQUIT\r\nNOOP\r\n",
                      OK_MAIL OK_RCPT
                      "552 5.3.4 Message is too big\r\n503 5.5.1 Need MAIL command first\r\n250 2.0.0 Ok\r\n");
        client_expect(&f.c, "BDAT x\r\nNOOP\r\n", "501 5.5.4 Syntax: BDAT size [LAST]\r\n");
        assert_true(f.c.session->closing);
        assert_int_equal(inbox_count(&f, f.ann), 4);
        smtp_end(&f);
    }
}

static void failed_writes(void **state)
{
    static const struct {
        int status;
        const char *reply;
    } cases[] = {
        {ERR_UNAVAILABLE, "451 4.3.0 …"}, {ERR_NOSPACE, "452 4.3.1 …"}, {ERR_CANCELED, "451 4.3.0 …"},
        {ERR_TOOBIG, "552 5.3.4 …"},      {ERR_QUOTA, "452 4.2.2 …"},   {ERR_IO, "451 4.3.0 …"},
    };
    struct fixture f;

    (void)state;
    smtp_begin(&f, SMTP_RELAY);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        f.c.fb->fail_status[FAKE_WRITE] = cases[i].status;
        f.c.fb->fail_n[FAKE_WRITE] = 1;
        client_expect(&f.c, ENVELOPE "DATA\r\n", OK_MAIL OK_RCPT GO);
        client_expect(&f.c, "x\r\n.\r\n", cases[i].reply);
    }
    /* Full since RCPT: one of two got it, and a retry would only give that one a second copy. */
    fake_backend_quota(f.c.fb, f.ann, 1, 0);
    client_expect(&f.c, ENVELOPE "RCPT TO:<bob@example.org>\r\nDATA\r\n", OK_MAIL OK_RCPT OK_RCPT GO);
    client_expect(&f.c, "x\r\n.\r\n", "250 2.0.0 …");
    assert_int_equal(inbox_count(&f, f.bob), 1);
    client_expect(&f.c, ENVELOPE "DATA\r\n", OK_MAIL OK_RCPT GO);
    client_expect(&f.c, "x\r\n.\r\n", "452 4.2.2 …");
    smtp_end(&f);
}

/* It may be stored or not: no answer about the message, as if the connection had been lost. */
static void unknown_outcome(void **state)
{
    struct fixture f;

    (void)state;
    smtp_begin(&f, SMTP_RELAY);
    f.c.fb->fail_status[FAKE_WRITE] = ERR_TIMEOUT;
    f.c.fb->fail_n[FAKE_WRITE] = 1;
    client_expect(&f.c, ENVELOPE "DATA\r\n", OK_MAIL OK_RCPT GO);
    client_expect(&f.c, "x\r\n.\r\nNOOP\r\n", "421 4.4.0 …");
    assert_true(f.c.session->closing);
    smtp_end(&f);
}

static void lmtp(void **state)
{
    struct fixture f;
    uint64_t both[2];

    (void)state;
    smtp_begin(&f, SMTP_LMTP);
    both[0] = f.ann;
    both[1] = f.bob;
    fake_backend_address(f.c.fb, "all@example.org", RECIPIENT_LOCAL, both, 2);
    client_expect(&f.c, "EHLO x\r\n", "500 5.5.2 …");
    client_expect(&f.c, "MAIL FROM:<>\r\nRCPT TO:<x@example.org>\r\nDATA\r\nRSET\r\n",
                  OK_MAIL "550 5.1.1 <x@example.org>: Recipient address rejected: User unknown\r\n503 5.5.1 No valid "
                          "recipients\r\n250 2.0.0 Ok\r\n");
    fake_backend_quota(f.c.fb, f.ann, 1, 0);
    client_expect(&f.c,
                  "MAIL FROM:<>\r\nRCPT TO:<ann@example.org>\r\nRCPT TO:<bob@example.org>\r\n"
                  "RCPT TO:<all@example.org>\r\nDATA\r\n",
                  OK_MAIL OK_RCPT OK_RCPT OK_RCPT GO);
    client_expect(&f.c, "x\r\n.\r\n",
                  "452 4.2.2 <ann@example.org>: Mailbox is full\r\n250 2.1.5 <bob@example.org> delivered, id s1.2\r\n"
                  "250 2.1.5 <all@example.org> delivered, id s1.2\r\n");
    assert_int_equal(inbox_count(&f, f.bob), 1);
    /* Refusals are said once for each recipient too. */
    f.limits.message_max = 1;
    client_expect(&f.c, "MAIL FROM:<>\r\nRCPT TO:<ann@example.org>\r\nRCPT TO:<bob@example.org>\r\nBDAT 2 LAST\r\nab",
                  OK_MAIL OK_RCPT OK_RCPT "552 5.3.4 Message is too big\r\n"
                                          "552 5.3.4 Message is too big\r\n");
    smtp_end(&f);
}

static void big_message(void **state)
{
    struct fixture f;
    struct buf piece = {0};

    (void)state;
    smtp_begin(&f, SMTP_RELAY);
    for (int i = 0; i < 1024; i++)
        buf_append_str(&piece, "0123456789012345678901234567890123456789012345678901234567890\r\n");
    client_expect(&f.c, ENVELOPE "DATA\r\n", OK_MAIL OK_RCPT GO);
    for (int i = 0; i < 800; i++) /* 50 MB */
        client_send(&f.c, buf_slice(&piece).p, buf_len(&piece));
    client_expect(&f.c, ".\r\n", "250 2.0.0 …");
    assert_true(inbox(&f, f.ann, 1).n > 800 * buf_len(&piece));
    buf_close(&piece);
    smtp_end(&f);
}

/* What the host counts, for whoever looks why mail is refused. */
static void refusals_have_reasons(void **state)
{
    struct fixture f;

    (void)state;
    smtp_begin(&f, SMTP_RELAY);
    const unsigned *events = f.c.session->events;
    client_say(&f.c, "MAIL FROM:<a@b.c>\r\nRCPT TO:<x@example.org>\r\nRCPT TO:<x@elsewhere.example>\r\nNONE\r\n"
                     "RCPT TO:<ann@example.org>\r\nDATA\r\nSubject: x\r\n\r\nx\r\n.\r\n");
    assert_int_equal(events[SESSION_NO_RECIPIENT], 1);
    assert_int_equal(events[SESSION_AGAINST_POLICY], 1);
    assert_int_equal(events[SESSION_MALFORMED], 1);
    assert_int_equal(events[SESSION_TAKEN], 1);
    f.c.fb->admit_status = ERR_NOSPACE;
    client_say(&f.c, "MAIL FROM:<a@b.c>\r\nRCPT TO:<ann@example.org>\r\n");
    assert_int_equal(events[SESSION_NO_STORAGE], 1);
    assert_int_equal(events[SESSION_BUSY], 0);
    smtp_end(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(refusals_have_reasons),
        cmocka_unit_test(no_room),
        cmocka_unit_test(delivery_in_pieces),
        cmocka_unit_test(recipients),
        cmocka_unit_test(mail_parameters),
        cmocka_unit_test(network_limits),
        cmocka_unit_test(smuggling),
        cmocka_unit_test(lf_client),
        cmocka_unit_test(nul_size_and_loop),
        cmocka_unit_test(chunking),
        cmocka_unit_test(failed_writes),
        cmocka_unit_test(unknown_outcome),
        cmocka_unit_test(lmtp),
        cmocka_unit_test(big_message),
    };
    log_set_level(LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
