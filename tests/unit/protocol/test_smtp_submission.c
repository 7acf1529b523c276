/* Mail for elsewhere: what the queue gets, from whom, and who may send as whom. */
#include "tests/unit/protocol/support_smtp.h"

#include "base/log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static void start(struct fixture *f, enum smtp_kind kind)
{
    struct client *c = &f->c;

    c->peer.tls = true;
    smtp_start(f, kind);
    client_say(c, kind == SMTP_LMTP ? "LHLO c.example\r\n" : "EHLO c.example\r\n");
    if (kind == SMTP_SUBMISSION)
        client_say(c, "AUTH PLAIN AGFubkBleGFtcGxlLm9yZwBzZWNyZXQ=\r\n");
    client_take(c);
}

static void begin(struct fixture *f)
{
    smtp_prepare(f);
    start(f, SMTP_SUBMISSION);
}

#define FROM "From: ann@example.org\r\n"

/* The whole message goes in; the last writes' trace must be this. */
static void send(struct fixture *f, const char *envelope, const char *text, const char *reply, const char *trace)
{
    buf_clear(&f->c.fb->trace);
    client_say(&f->c, envelope);
    client_take(&f->c);
    client_expect(&f->c, "DATA\r\n", GO);
    client_say(&f->c, text);
    client_expect(&f->c, ".\r\n", reply);
    buf_append_byte(&f->c.fb->trace, 0);
    assert_string_equal(buf_slice(&f->c.fb->trace).p, trace);
}

static struct slice queued(struct fixture *f)
{
    return slice_from(bytes_slice(f->c.fb->queued), f->c.fb->queued_skip);
}

static void foreign(void **state)
{
    struct fixture f;

    (void)state;
    begin(&f);
    send(&f, "MAIL FROM:<ann@example.org>\r\nRCPT TO:<x@a.test>\r\nRCPT TO:<bob@example.org>\r\nRCPT TO:<y@b.test>\r\n",
         FROM "Bcc: secret@a.test,\r\n more@a.test\r\nSubject: s\r\nresent-bcc: x\r\n\r\nBcc: text\r\n",
         "250 2.0.0 Ok: queued as s1.1\r\n", "deliver 1\nqueue from <ann@example.org> by 1: x@a.test y@b.test\n");
    assert_int_equal(f.ann, 1);
    /* Our Return-Path does not go out; Received, Date and Message-ID do, and the rest is as it came but for Bcc. */
    struct slice out = queued(&f);
    assert_true(f.c.fb->queued_skip == strlen("Return-Path: <ann@example.org>\r\n"));
    assert_int_equal(memcmp(out.p, "Received: from c.example ", 25), 0);
    assert_non_null(memmem(out.p, out.n, "\r\nDate: ", 8));
    assert_non_null(memmem(out.p, out.n, "\r\nMessage-ID: <", 15));
    const char *rest = "\r\n" FROM "Subject: s\r\n\r\nBcc: text\r\n";
    assert_memory_equal(out.p + out.n - strlen(rest), rest, strlen(rest));
    /* Only elsewhere; no second look at the cluster's state for what is accepted. */
    unsigned syncs = f.c.fb->calls[FAKE_SYNC];
    send(&f, "MAIL FROM:<>\r\nRCPT TO:<x@a.test>\r\n", FROM "\r\nx\r\n", "250 2.0.0 Ok: queued as s1.2\r\n",
         "deliver 0\nqueue from <> by 1: x@a.test\n");
    assert_int_equal(f.c.fb->calls[FAKE_SYNC], syncs);
    /* Once each: the domain's case says nothing. */
    send(&f,
         "MAIL FROM:<>\r\nRCPT TO:<x@a.test>\r\nRCPT TO:<x@A.Test>\r\nRCPT TO:<X@a.test>\r\nRCPT TO:<\"x\"@a.test>\r\n",
         FROM "\r\nx\r\n", "250 2.0.0 Ok: queued as s1.3\r\n", "deliver 0\nqueue from <> by 1: x@a.test X@a.test\n");
    client_expect(&f.c, "MAIL FROM:<>\r\nRCPT TO:<x@[300.1.1.1]>\r\nRCPT TO:<x@a..test>\r\nRCPT TO:<x@[192.0.2.1]>\r\n",
                  OK_MAIL "501 5.1.3 Malformed address\r\n501 5.1.3 Malformed address\r\n" OK_RCPT);
    smtp_end(&f);
}

static void parameters(void **state)
{
    static const struct {
        const char *mail, *rcpt, *reply, *trace; /* trace NULL: RCPT is refused */
    } cases[] = {
        {"", " NOTIFY=NEVER", NULL, " x@a.test1\n"},
        {"", " NOTIFY=success,FAILURE,DELAY", NULL, " x@a.test14\n"},
        {" RET=FULL ENVID=Q+2B1", " ORCPT=rfc822;Joe+2Bx@a.test", NULL,
         " x@a.test[rfc822;Joe+x@a.test] full envid=Q+1\n"},
        {" RET=HDRS", " ORCPT=rfc822;a NOTIFY=DELAY", NULL, " x@a.test[rfc822;a]8 headers\n"},
        {" SMTPUTF8", " ORCPT=utf-8;\xc3\xbc", NULL, " x@a.test[utf-8;\xc3\xbc] utf8\n"},
        {"", " ORCPT=utf-8;\\x{FC}", NULL, " x@a.test[utf-8;\xc3\xbc]\n"},
        {"", " ORCPT=utf-8;\xfc", "501 5.5.4 Invalid value for parameter ORCPT\r\n", NULL},
        {"", " NOTIFY=NEVER,DELAY", "501 5.5.4 Invalid value for parameter NOTIFY\r\n", NULL},
        {"", " NOTIFY", "501 5.5.4 Invalid value for parameter NOTIFY\r\n", NULL},
        {"", " NOTIFY=DELAY NOTIFY=DELAY", "501 5.5.4 Malformed parameters\r\n", NULL},
        {"", " ORCPT=a", "501 5.5.4 Invalid value for parameter ORCPT\r\n", NULL},
        {"", " ORCPT", "501 5.5.4 Invalid value for parameter ORCPT\r\n", NULL},
        {"", " ORCPT=rfc822;a+0D+0A", "501 5.5.4 Invalid value for parameter ORCPT\r\n", NULL},
        {"", " RET=FULL", "555 5.5.4 Unsupported parameter RET\r\n", NULL},
    };
    char text[300], trace[300];

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fixture f;
        begin(&f);
        snprintf(text, sizeof(text), "MAIL FROM:<ann@example.org>%s\r\nRCPT TO:<x@a.test>%s\r\n", cases[i].mail,
                 cases[i].rcpt);
        if (cases[i].trace) {
            snprintf(trace, sizeof(trace), "deliver 0\nqueue from <ann@example.org> by 1:%s", cases[i].trace);
            send(&f, text, FROM "\r\nx\r\n", "250 2.0.0 …", trace);
        } else {
            client_say(&f.c, text);
            assert_string_equal(client_take(&f.c) + strlen(OK_MAIL), cases[i].reply);
        }
        smtp_end(&f);
    }
}

static void parameters_of_mail(void **state)
{
    static const struct {
        const char *text, *reply;
    } cases[] = {
        {"RET=HDRS", "250 2.1.0 …"},
        {"RET=ALL", "501 5.5.4 Invalid value for parameter RET\r\n"},
        {"RET", "501 5.5.4 …"},
        {"RET=FULL RET=HDRS", "501 5.5.4 Malformed parameters\r\n"},
        {"ENVID=a+2x", "501 5.5.4 Invalid value for parameter ENVID\r\n"},
        {"ENVID=a+0D+0Ab", "501 5.5.4 …"},
        {"ENVID", "501 5.5.4 …"},
        {"ENVID=a ENVID=b", "501 5.5.4 Malformed parameters\r\n"},
        {"NOTIFY=NEVER", "555 5.5.4 …"},
    };
    struct fixture f;
    char line[100];

    (void)state;
    smtp_prepare(&f);
    start(&f, SMTP_RELAY);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        snprintf(line, sizeof(line), "MAIL FROM:<joe@b.test> %s\r\n", cases[i].text);
        client_expect(&f.c, line, cases[i].reply);
        client_expect(&f.c, "RSET\r\n", "250 2.0.0 Ok\r\n");
    }
    smtp_end(&f);
}

/* What the next server has to be able to take. */
static void kinds_of_content(void **state)
{
    struct fixture f;
    static const char *const texts[] = {FROM "Subject: \xc3\xbc\r\n\r\nx\r\n", FROM "\r\n12345678\xff\r\n",
                                        FROM "\r\n1234567\xff"
                                             "12345678\r\n"};

    (void)state;
    begin(&f);
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
        for (f.c.step = 0; f.c.step < 12; f.c.step++)
            send(&f, "MAIL FROM:<>\r\nRCPT TO:<x@a.test>\r\n", texts[i], "250 2.0.0 …",
                 "deliver 0\nqueue from <> by 1: x@a.test eight\n");
    send(&f, "MAIL FROM:<> BODY=8BITMIME\r\nRCPT TO:<x@a.test>\r\n", FROM "\r\nx\r\n", "250 2.0.0 …",
         "deliver 0\nqueue from <> by 1: x@a.test\n");
    /* An address alone does not make the header need SMTPUTF8: a server that lacks it may get the domain as A-label. */
    send(&f, "MAIL FROM:<> SMTPUTF8\r\nRCPT TO:<x@\xc3\xbc.test>\r\n", FROM "\r\nx\r\n", "250 2.0.0 …",
         "deliver 0\nqueue from <> by 1: x@\xc3\xbc.test utf8\n");
    buf_clear(&f.c.fb->trace);
    client_say(&f.c, "MAIL FROM:<> BODY=BINARYMIME\r\nRCPT TO:<x@a.test>\r\nBDAT 26 LAST\r\n" FROM "\r\n\n");
    buf_append_byte(&f.c.fb->trace, 0);
    assert_string_equal(buf_slice(&f.c.fb->trace).p, "deliver 0\nqueue from <> by 1: x@a.test\n"); /* converted */
    buf_clear(&f.c.fb->trace);
    client_say(&f.c, "MAIL FROM:<> BODY=BINARYMIME\r\nRCPT TO:<x@a.test>\r\nBDAT 61 LAST\r\n" FROM
                     "Content-Transfer-Encoding: base64\r\n\r\n");
    client_send(&f.c, "\0", 1);
    buf_append_byte(&f.c.fb->trace, 0);
    assert_string_equal(buf_slice(&f.c.fb->trace).p, "deliver 0\nqueue from <> by 1: x@a.test binary\n");
    smtp_end(&f);
}

static void only_after_login(void **state)
{
    struct fixture f;

    (void)state;
    for (int kind = SMTP_RELAY; kind <= SMTP_LMTP; kind++) {
        if (kind == SMTP_SUBMISSION)
            continue;
        smtp_prepare(&f);
        start(&f, (enum smtp_kind)kind);
        client_expect(&f.c, "MAIL FROM:<ann@example.org>\r\nRCPT TO:<x@a.test>\r\n",
                      OK_MAIL "550 5.7.1 <x@a.test>: Relay access denied: domain is not hosted here\r\n");
        smtp_end(&f);
    }
    /* A backend without a queue. */
    smtp_prepare(&f);
    f.c.fb->delivery_ops.sender_allowed = NULL;
    start(&f, SMTP_SUBMISSION);
    client_expect(&f.c, "MAIL FROM:<joe@b.test>\r\nRCPT TO:<x@a.test>\r\n", OK_MAIL "550 5.7.1 …");
    smtp_end(&f);
}

/* Aliases lead elsewhere for whoever may write to them. An unauthenticated sender gets no notice, whatever NOTIFY
 * says. */
static void forwarding(void **state)
{
    static const struct {
        enum smtp_kind kind;
        const char *replies, *trace;
    } cases[] = {
        {SMTP_RELAY, "250 2.0.0 Ok: queued as s1.1\r\n",
         "deliver 1\nqueue from <joe@b.test> by 0: x@a.test[rfc822;o]1 y@a.test[rfc822;o]1 z@a.test1\n"},
        {SMTP_LMTP,
         "250 2.1.5 <fwd@example.org> delivered, id s1.1\r\n250 2.1.5 <both@example.org> delivered, id s1.1\r\n",
         "deliver 1\nqueue from <joe@b.test> by 0: x@a.test[rfc822;o]1 y@a.test[rfc822;o]1 z@a.test1\n"},
        {SMTP_SUBMISSION, "250 2.0.0 Ok: queued as s1.1\r\n",
         "deliver 1\nqueue from <joe@b.test> by 1: x@a.test[rfc822;o]2 y@a.test[rfc822;o]2 z@a.test full\n"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fixture f;
        smtp_prepare(&f);
        f.c.fb->any_sender = true;
        fake_backend_address(f.c.fb, "both@example.org", RECIPIENT_LOCAL, &f.bob, 1);
        fake_backend_forward(f.c.fb, "fwd@example.org", "x@a.test");
        fake_backend_forward(f.c.fb, "fwd@example.org", "y@a.test");
        fake_backend_forward(f.c.fb, "both@example.org", "z@a.test");
        fake_backend_forward(f.c.fb, "both@example.org", "x@A.test");
        start(&f, cases[i].kind);
        send(&f,
             "MAIL FROM:<joe@b.test> RET=FULL\r\nRCPT TO:<fwd@example.org> NOTIFY=SUCCESS ORCPT=rfc822;o\r\n"
             "RCPT TO:<both@example.org>\r\n",
             FROM "\r\nx\r\n", cases[i].replies, cases[i].trace);
        smtp_end(&f);
    }
}

/* A mailbox that went full since RCPT does not make the client send to the others again. */
static void mixed_outcomes(void **state)
{
    static const struct {
        int status;
        const char *reply;
    } cases[] = {
        {ERR_BUSY, "450 4.7.1 Hourly or daily recipient limit exceeded, try again later\r\n"},
        {ERR_UNAVAILABLE, "451 4.3.0 …"},
    };
    struct fixture f;

    (void)state;
    begin(&f);
    fake_backend_quota(f.c.fb, f.bob, 1, 0);
    send(&f, "MAIL FROM:<>\r\nRCPT TO:<x@a.test>\r\nRCPT TO:<bob@example.org>\r\n", FROM "\r\nx\r\n", "250 2.0.0 …",
         "deliver 1\nqueue from <> by 1: x@a.test\n");
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        f.c.fb->fail_status[FAKE_WRITE] = cases[i].status;
        f.c.fb->fail_n[FAKE_WRITE] = 1;
        send(&f, "MAIL FROM:<>\r\nRCPT TO:<x@a.test>\r\n", FROM "\r\nx\r\n", cases[i].reply, "");
    }
    smtp_end(&f);
}

static void mail_from(void **state)
{
    struct fixture f;

    (void)state;
    begin(&f);
    unsigned syncs = f.c.fb->calls[FAKE_SYNC];
    client_expect(&f.c, "MAIL FROM:<ann@example.org>\r\nRSET\r\nMAIL FROM:<>\r\nRSET\r\n",
                  OK_MAIL "250 2.0.0 Ok\r\n" OK_MAIL "250 2.0.0 Ok\r\n");
    assert_int_equal(f.c.fb->calls[FAKE_SYNC], syncs);
    client_expect(&f.c, "MAIL FROM:<bob@example.org> ENVID=x\r\nRCPT TO:<bob@example.org>\r\n",
                  "553 5.7.1 <bob@example.org>: Sender address rejected: not owned by user ann@example.org\r\n503 "
                  "5.5.1 Need MAIL command first\r\n");
    assert_int_equal(f.c.fb->calls[FAKE_SYNC], syncs + 1);
    /* Given a moment ago, through another node. */
    f.c.hold = true;
    client_expect(&f.c, "MAIL FROM:<list@example.org>\r\n", "");
    fake_backend_sender(f.c.fb, f.ann, "list@example.org");
    f.c.hold = false;
    client_expect(&f.c, "", OK_MAIL);
    client_expect(&f.c, "RSET\r\n", "250 2.0.0 Ok\r\n");
    f.c.fb->fail_status[FAKE_SYNC] = ERR_UNAVAILABLE;
    f.c.fb->fail_n[FAKE_SYNC] = 1;
    client_expect(&f.c, "MAIL FROM:<bob@example.org>\r\n",
                  "451 4.3.0 <bob@example.org>: Temporary lookup failure, try again later\r\n");
    client_expect(&f.c, "MAIL FROM:<ann@example.org>\r\n", OK_MAIL);
    smtp_end(&f);

    /* The connection goes meanwhile. */
    begin(&f);
    f.c.hold = true;
    client_expect(&f.c, "MAIL FROM:<bob@example.org> ENVID=x\r\n", "");
    smtp_end(&f);

    /* Elsewhere nobody is asked. */
    smtp_prepare(&f);
    start(&f, SMTP_RELAY);
    client_expect(&f.c, "MAIL FROM:<bob@example.org>\r\n", OK_MAIL);
    assert_int_equal(f.c.fb->asked_senders, 0);
    smtp_end(&f);
}

#define NOT_HERS(address)                                                                                              \
    "550 5.7.1 <" address ">: From or Sender header rejected: not owned by user ann@example.org\r\n"
#define UNCLEAR "550 5.6.0 From or Sender is malformed…"

static void authors(void **state)
{
    static const struct {
        const char *header, *reply;
    } cases[] = {
        {"From: ann@example.org\r\n", "250 2.0.0 …"},
        {"FROM: \"Ann, A.\" <Ann@Example.org> (me)\r\n", "250 2.0.0 …"},
        {"From: \"ann\"@example.org\r\n", "250 2.0.0 …"},
        {"From:\r\n Ann\r\n <ann@example.org>\r\n", "250 2.0.0 …"},
        {"From: ann@example.org, list@example.org\r\nSender: list@example.org\r\n", "250 2.0.0 …"},
        {"From: us: ann@example.org, list@example.org;\r\n", "250 2.0.0 …"},
        {"From: bob@example.org\r\n", NOT_HERS("bob@example.org")},
        {"From: ann@example.org, Bob <bob@example.org>\r\n", NOT_HERS("bob@example.org")},
        {"From: us: ann@example.org, bob@example.org;\r\n", NOT_HERS("bob@example.org")},
        {"From: ann@example.org\r\nSender: bob@example.org\r\n", NOT_HERS("bob@example.org")},
        {"From: ann@example.org\r\nfrom: bob@example.org\r\n", NOT_HERS("bob@example.org")},
        {"From: \"ann@example.org\" <bob@example.org>\r\n", NOT_HERS("bob@example.org")},
        {"From: \"a b\"@example.org\r\n", NOT_HERS("\"a b\"@example.org")},
        {"From: ann@example.org <ann@example.org>\r\n", "250 2.0.0 …"},
        {"From: =?utf-8?q?A=2E?= <ann@example.org>\r\n", "250 2.0.0 …"},
        {"From: Doe, Jo <ann@example.org>\r\n", "250 2.0.0 …"},
        {"From: x@b.test\r\nSender: Doe, Jo <ann@example.org>\r\n", "250 2.0.0 …"},
        /* What is checked must be what is shown. */
        {"From: Doe, Jo <bob@example.org>\r\n", NOT_HERS("bob@example.org")},
        {"From: Ann :) <bob@example.org>\r\n", NOT_HERS("bob@example.org")},
        {"From: bob@example.org.\r\n", NOT_HERS("bob@example.org")},
        {"From: bob @ example.org <ann@example.org>\r\n", UNCLEAR},
        {"From: bob, <ann@example.org>\r\n", UNCLEAR},
        {"From: \"bob@example.org\", Jo <ann@example.org>\r\n", UNCLEAR},
        {"From: ann@example.org x <bob@example.org>\r\n", UNCLEAR},
        {"From: ann@example.org <bob@example.org>\r\n", NOT_HERS("bob@example.org")},
        {"From: bob@example.org <ann@example.org>\r\n", UNCLEAR},
        {"From: <ann@example.org> <bob@example.org>\r\n", UNCLEAR},
        {"From: <ann@example.org bob@example.org>\r\n", UNCLEAR},
        {"From: <bob ann@example.org>\r\n", NOT_HERS("bobann@example.org")},
        {"From: <ann@example.org\r\n", UNCLEAR},
        {"From: <@bob.test:ann@example.org>\r\n", UNCLEAR},
        {"From: ann@example.org@bob.test\r\n", UNCLEAR},
        {"From: ann@example.org (x <bob@example.org>\r\n", UNCLEAR},
        {"From: ann@example.org, \"x <bob@example.org>\r\n", UNCLEAR},
        {"From: ann@example.org, bob\r\n", UNCLEAR},
        {"From: ann@example.org> <bob@example.org>\r\n", UNCLEAR},
        {"From: ann@example.org\r\nSender: ann@example.org bob\r\n", UNCLEAR},
        /* On behalf of another author: Sender names the user, and nobody else. */
        {"From: bob@example.org\r\nSender: Ann <ann@example.org>\r\n", "250 2.0.0 …"},
        {"Sender: list@example.org\r\nFrom: ann@example.org, x@b.test\r\n", "250 2.0.0 …"},
        {"From: x@b.test\r\nSender: bob@example.org\r\n", NOT_HERS("x@b.test")},
        {"From: x@b.test\r\nSender: ann\r\n", NOT_HERS("x@b.test")},
        {"From: x@b.test\r\nSender: ann@example.org, list@example.org\r\n", NOT_HERS("x@b.test")},
        {"From: x@b.test\r\nSender: Boss:;\r\nSender: ann@example.org\r\n", NOT_HERS("x@b.test")},
        {"From: x@b.test\r\nSender: bob@example.org <ann@example.org>\r\n", NOT_HERS("x@b.test")},
        {"From: x@b.test y <bob@example.org>\r\nSender: ann@example.org\r\n", UNCLEAR},
        {"Resent-Sender: bob@example.org\r\nFrom: ann@example.org\r\n", NOT_HERS("bob@example.org")},
        {"Resent-Sender: ann@example.org\r\nFrom: bob@example.org\r\n", NOT_HERS("bob@example.org")},
        /* Sending on: the first block is hers, the rest is others'. */
        {"Resent-From: ann@example.org\r\nFrom: bob@example.org\r\n", "250 2.0.0 …"},
        {"Received: x\r\nResent-Date: x\r\nResent-Sender: ann@example.org\r\nResent-From: ann@example.org\r\n"
         "Received: x\r\nResent-From: bob@example.org\r\nFrom: x@bob.test y\r\n",
         "250 2.0.0 …"},
        {"Resent-From: bob@example.org\r\nFrom: ann@example.org\r\n", NOT_HERS("bob@example.org")},
        {"Resent-From: ann@example.org\r\nResent-Sender: bob@example.org\r\n", NOT_HERS("bob@example.org")},
        {"Received: x\r\nResent-From: ann@example.org <bob@example.org> x\r\n", NOT_HERS("bob@example.org")},
        {"Resent-From: ann@example.org bob\r\nFrom: bob@example.org\r\n", UNCLEAR},
        {"Resent-From: ann\r\nFrom: bob@example.org\r\n", NOT_HERS("bob@example.org")},
        {"Resent-Date: x\r\nFrom: bob@example.org\r\n", NOT_HERS("bob@example.org")},
    };
    struct fixture f;
    struct buf many = {0};

    (void)state;
    begin(&f);
    fake_backend_sender(f.c.fb, f.ann, "list@example.org");
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        client_expect(&f.c, "MAIL FROM:<ann@example.org>\r\nRCPT TO:<bob@example.org>\r\nDATA\r\n", OK_MAIL OK_RCPT GO);
        client_say(&f.c, cases[i].header);
        client_expect(&f.c, "\r\nx\r\n.\r\n", cases[i].reply);
    }
    /* A bare CR becomes a space, so no reader finds a second From. */
    client_expect(&f.c, "MAIL FROM:<> BODY=BINARYMIME\r\nRCPT TO:<bob@example.org>\r\nBDAT 48 LAST\r\n",
                  OK_MAIL OK_RCPT);
    client_expect(&f.c, "From: ann@example.org\r\nX: \rFrom: bob@b.test\r\n\r\n\n", "250 2.0.0 …");
    /* An operator may have allowed all. */
    f.c.fb->any_sender = true;
    client_expect(&f.c, "MAIL FROM:<>\r\nRCPT TO:<bob@example.org>\r\nDATA\r\n", OK_MAIL OK_RCPT GO);
    client_expect(&f.c, "From: ann@example.org x <bob@example.org>\r\n\r\n.\r\n", "250 2.0.0 …");
    buf_append_str(&many, "From: ");
    for (int i = 0; i < 101; i++)
        buf_append_str(&many, "ann@example.org,\r\n ");
    buf_append_str(&many, "x@example.org\r\n\r\n.\r\n");
    client_expect(&f.c, "MAIL FROM:<>\r\nRCPT TO:<bob@example.org>\r\nDATA\r\n", OK_MAIL OK_RCPT GO);
    unsigned asked = f.c.fb->asked_senders;
    client_send(&f.c, buf_slice(&many).p, buf_len(&many));
    client_expect(&f.c, "", "550 5.6.0 Message has too many addresses in From and Sender\r\n");
    assert_int_equal(f.c.fb->asked_senders - asked, 1);
    buf_close(&many);
    smtp_end(&f);
}

/* Resent-Sender, From and Sender share one limit on lookups, and an address is looked up once. */
static void author_lookups(void **state)
{
    static const char *const names[] = {"Resent-Sender", "From", "Sender"};
    static const struct {
        unsigned per_field, different, lookups;
        const char *reply;
    } cases[] = {
        {100, 1, 1, "550 5.6.0 Message has too many addresses…"},
        {50, 20, 20, "250 2.0.0 …"},
        {7, 21, 20, "550 5.6.0 Message has too many addresses…"},
        {100, 300, 20, "550 5.6.0 Message has too many addresses…"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fixture f;
        struct buf text = {0};
        begin(&f);
        f.c.fb->any_sender = true;
        for (unsigned field = 0, n = 0; field < 3; field++) {
            buf_printf(&text, "%s:", names[field]);
            for (unsigned k = 0; k < cases[i].per_field; k++)
                buf_printf(&text, "%s all+%u@example.org\r\n", k > 0 ? " ," : "", n++ % cases[i].different);
        }
        buf_append_str(&text, "\r\nx\r\n.\r\n");
        client_expect(&f.c, "MAIL FROM:<>\r\nRCPT TO:<bob@example.org>\r\nDATA\r\n", OK_MAIL OK_RCPT GO);
        unsigned asked = f.c.fb->asked_senders;
        client_send(&f.c, buf_slice(&text).p, buf_len(&text));
        client_expect(&f.c, "", cases[i].reply);
        assert_int_equal(f.c.fb->asked_senders - asked, cases[i].lookups);
        buf_close(&text);
        smtp_end(&f);
    }
}

#define DATED "Date: d\r\nMessage-ID: i\r\n"

/* Local recipients get the checks and see the user in Sender. Resent-From keeps the message from being signed. */
static void on_behalf(void **state)
{
    static const struct {
        const char *to, *header;
        bool checked;
        const char *added, *after; /* the start of our fields, and the end of the header */
    } cases[] = {
        {"bob@example.org", "From: x@b.test\r\nSender: Ann <ann@example.org>\r\n", true,
         "\r\nResent-From: <ann@example.org>\r\nResent-Date: ",
         " +0000\r\nSender: <ann@example.org>\r\n" DATED
         "From: x@b.test\r\nX-Original-Sender: Ann <ann@example.org>\r\n"},
        {"bob@example.org", "Resent-From: list@example.org\r\nFrom: x@b.test\r\n", true,
         "\r\nResent-From: <ann@example.org>\r\n",
         "\r\nSender: <ann@example.org>\r\n" DATED "Resent-From: list@example.org\r\nFrom: x@b.test\r\n"},
        {"bob@example.org", "From: x@b.test\r\nSender: list@example.org\r\n", true,
         "\r\nResent-From: <ann@example.org>\r\n",
         "\r\nSender: <ann@example.org>\r\n" DATED "From: x@b.test\r\nX-Original-Sender: list@example.org\r\n"},
        {"x@a.test", "From: Doe, Jo <x@b.test>\r\nSender: list@example.org\r\n", false,
         "\r\nResent-From: <ann@example.org>\r\n", "From: Doe, Jo <x@b.test>\r\nSender: list@example.org\r\n"},
        {"bob@example.org", "Resent-From: ann@example.org\r\n" FROM "sender: y@b.test\r\n", true, "",
         "\r\nSender: <ann@example.org>\r\n" DATED "Resent-From: ann@example.org\r\n" FROM
         "X-Original-sender: y@b.test\r\n"},
        {"bob@example.org", "Resent-From: ann@example.org\r\n" FROM, false, "",
         " +0000\r\n" DATED "Resent-From: ann@example.org\r\n" FROM},
        {"bob@example.org", "From: list@example.org\r\nSender: ann@example.org\r\n", false, "",
         " +0000\r\n" DATED "From: list@example.org\r\nSender: ann@example.org\r\n"},
        {"x@a.test", "From: x@b.test\r\nSender: ann@example.org\r\n", false, "\r\nResent-From: <ann@example.org>\r\n",
         "Sender: ann@example.org\r\n"},
        {"x@a.test", "Resent-From: ann@example.org\r\nFrom: x@b.test\r\nSender: y@b.test\r\n", false, "",
         " +0000\r\n" DATED "Resent-From: ann@example.org\r\nFrom: x@b.test\r\nSender: y@b.test\r\n"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        for (size_t lines = 1; lines <= 4001; lines += 4000) { /* held until its end, and streamed */
            struct fixture f;
            char text[300];
            begin(&f);
            fake_backend_sender(f.c.fb, f.ann, "list@example.org");
            snprintf(text, sizeof(text), "MAIL FROM:<ann@example.org>\r\nRCPT TO:<%s>\r\nDATA\r\n", cases[i].to);
            client_expect(&f.c, text, OK_MAIL OK_RCPT GO);
            snprintf(text, sizeof(text), DATED "%s\r\n", cases[i].header);
            client_say(&f.c, text);
            for (size_t n = 0; n < lines; n++)
                client_say(&f.c, "0123456789012345678901234567890123456789012345678\r\n");
            client_expect(&f.c, ".\r\n", "250 2.0.0 …");
            struct slice got = f.c.fb->queued ? queued(&f) : inbox(&f, f.bob, 1);
            snprintf(text, sizeof(text), "%s\r\n0123", cases[i].after);
            if (!has(got, cases[i].added) || !has(got, text) ||
                has(got, "Authentication-Results") != cases[i].checked ||
                has(got, "Resent-Date") != (strstr(cases[i].added, "Resent-From") != NULL))
                fail_msg("case %zu: %.600s", i, (const char *)got.p);
            smtp_end(&f);
        }
}

/* If a reader could take the author for a colleague, From names the user. No Resent- field is left to prevent signing. */
static void on_behalf_of_colleague(void **)
{
    static const struct {
        const char *header, *name;
    } cases[] = {
        {"From: Boss <bob@example.org>\r\nSender: ann@example.org\r\n", "Boss"},
        {"Sender: list@example.org\r\nFrom: BOB+x@Example.ORG.\r\n", "BOB x"},
        {"From: x@b.test, bob@example.org\r\nSender: ann@example.org\r\n", "x"},
        {"From: Board: bob@example.org;\r\nSender: ann@example.org\r\n", "bob"},
        {"Resent-From: ann@example.org\r\nFrom: x@b.test\r\nfrom : bob@example.org\r\n", "x"},
        {"Resent-From: ann@example.org\r\nFrom: x@b.test\r\nSender: bob@example.org\r\n", "x"},
        {"Resent-From: ann@example.org\r\nFrom: x@b.test <bob@example.org> y\r\n", nullptr},
        {"Resent-From: ann@example.org\r\nFrom: <bob@example.org..>\r\n", "bob"},
        {"Resent-From: ann@example.org\r\nFrom: Boss\r\n", "Boss"},
        {"Resent-From: ann@example.org\r\nFrom: \"Boss <bob@example.org>      \" <bob@example.org>\r\n",
         "Boss bob example.org"},
        {"Resent-From: ann@example.org\r\nFrom: =?utf-8?q?Boss=E3=85=A4=E2=80=AE=0D=0A?= <bob@example.org>\r\n",
         "Boss"},
    };

    for (size_t i = 0; i < 2 * sizeof(cases) / sizeof(cases[0]); i++) {
        const bool is_streamed = i % 2;
        struct fixture f;
        char text[300];
        begin(&f);
        fake_backend_sender(f.c.fb, f.ann, "list@example.org");
        client_expect(&f.c, "MAIL FROM:<ann@example.org>\r\nRCPT TO:<x@a.test>\r\nDATA\r\n", OK_MAIL OK_RCPT GO);
        client_say(&f.c, cases[i / 2].header);
        client_say(&f.c, "\r\n");
        for (size_t n = 0; n < (is_streamed ? 4000 : 1); n++)
            client_say(&f.c, "0123456789012345678901234567890123456789012345678\r\n");
        client_expect(&f.c, ".\r\n", "250 2.0.0 …");
        struct slice got = queued(&f);
        snprintf(text, sizeof(text), "\r\nFrom: \"%s via ann@example.org\" <ann@example.org>\r\n",
                 cases[i / 2].name ? cases[i / 2].name : "");
        if (!has(got, cases[i / 2].name ? text : " via ann@example.org\" <ann@example.org>\r\n") ||
            !has(got, "\r\nReply-To: ") || has(got, "Resent-") || has(got, "Sender:") || has(got, "\nfrom") ||
            !has(got, "\r\n\r\n0123"))
            fail_msg("case %zu: %.600s", i / 2, (const char *)got.p);
        smtp_end(&f);
    }
}

/* The user's Sender is beyond the limits of ENVELOPE, so ours must come before all of the client's fields. */
static void on_behalf_oversized(void **state)
{
    static const struct {
        const char *before, *unit, *after;
        unsigned times;
    } cases[] = {
        {"Sender: \"", "xxxxxxxxxx", "\" <ann@example.org>\r\n", 7000},
        {"Reply-To: ", "a,", "\r\nSender: ann@example.org\r\n", 5000},
        {"Resent-From: ann@example.org\r\nReply-To: ", "a,", "\r\nSender: ann@example.org\r\n", 5000},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fixture f;
        struct buf text = {0};
        begin(&f);
        buf_printf(&text, DATED "From: Boss <boss@b.test>\r\n%s", cases[i].before);
        for (unsigned n = 0; n < cases[i].times; n++)
            buf_append_str(&text, cases[i].unit);
        buf_printf(&text, "%s\r\nx\r\n", cases[i].after);
        client_expect(&f.c, "MAIL FROM:<>\r\nRCPT TO:<bob@example.org>\r\nDATA\r\n", OK_MAIL OK_RCPT GO);
        client_send(&f.c, buf_slice(&text).p, buf_len(&text));
        client_expect(&f.c, ".\r\n", "250 2.0.0 …");
        struct slice got = inbox(&f, f.bob, 1);
        assert_true(has(got, "\r\nSender: <ann@example.org>\r\n" DATED "From: Boss"));
        assert_true(has(got, "\r\nX-Original-Sender: "));
        buf_close(&text);
        smtp_end(&f);
    }
}

/* Junk reaches the remote recipients that the user named, but not the remote targets of aliases. */
static void on_behalf_junk(void **state)
{
    struct fixture f;

    (void)state;
    begin(&f);
    f.c.fb->verdict = CHECK_JUNK;
    send(&f, "MAIL FROM:<ann@example.org>\r\nRCPT TO:<bob@example.org>\r\nRCPT TO:<x@a.test>\r\n",
         "From: x@b.test\r\nSender: ann@example.org\r\n\r\nx\r\n", "250 2.0.0 …",
         "deliver 1 junk\nqueue from <ann@example.org> by 1: x@a.test\n");
    fake_backend_address(f.c.fb, "both@example.org", RECIPIENT_LOCAL, &f.bob, 1);
    fake_backend_forward(f.c.fb, "both@example.org", "z@a.test");
    fake_backend_forward(f.c.fb, "both@example.org", "x@a.test");
    fake_backend_forward(f.c.fb, "fwd@example.org", "z@a.test");
    send(&f, "MAIL FROM:<ann@example.org>\r\nRCPT TO:<both@example.org>\r\nRCPT TO:<x@a.test>\r\n",
         "From: x@b.test\r\nSender: ann@example.org\r\n\r\nx\r\n", "250 2.0.0 …",
         "deliver 1 junk\nqueue from <ann@example.org> by 1: z@a.test quarantined x@a.test\n");
    send(&f, "MAIL FROM:<ann@example.org>\r\nRCPT TO:<fwd@example.org>\r\n",
         "From: x@b.test\r\nSender: ann@example.org\r\n\r\nx\r\n", "550 5.7.1 <fwd@example.org>: Suspected spam…", "");
    /* The address was given to the user a moment ago, through another node. */
    client_expect(&f.c, "MAIL FROM:<>\r\nRCPT TO:<bob@example.org>\r\nDATA\r\n", OK_MAIL OK_RCPT GO);
    f.c.fb->verdict = CHECK_TAKE;
    f.c.hold = true;
    client_expect(&f.c, "From: list@example.org\r\nSender: ann@example.org\r\n\r\nx\r\n.\r\n", "");
    fake_backend_sender(f.c.fb, f.ann, "list@example.org");
    f.c.hold = false;
    client_expect(&f.c, "", "250 2.0.0 …");
    assert_false(has(inbox(&f, f.bob, 3), "Resent-From"));
    assert_true(has(inbox(&f, f.bob, 3), "\r\nFrom: list@example.org\r\n"));
    smtp_end(&f);
}

/* Scripts and devices leave out what a submission server knows (RFC 6409 8). */
static void completed(void **state)
{
    static const struct {
        const char *mail, *text, *stored; /* behind Date and Message-ID, from the last field that we add */
    } cases[] = {
        {"<list@example.org>", "Subject: x\r\n\r\n", "\r\nFrom: <list@example.org>\r\nDate: "},
        {"<>", "Subject: x\r\n\r\n", "\r\nFrom: <ann@example.org>\r\nDate: "},
        {"<>", "From: root (Cron Daemon)\r\n\r\n", "\r\nFrom: Cron Daemon <ann@example.org>\r\nDate: "},
        {"<>", "From: root\r\n\r\n", "\r\nFrom: root <ann@example.org>\r\nDate: "},
        {"<>", "From: \"Dr. No\" <no>\r\n\r\n", "\r\nFrom: \"Dr. No\" <ann@example.org>\r\nDate: "},
        {"<>", "From:\r\n\r\n", "\r\nFrom: <ann@example.org>\r\nDate: "},
        {"<>", "From: nobody:;\r\n\r\n", "\r\nFrom: nobody <ann@example.org>\r\nDate: "},
        {"<>", "\r\nFrom: bob@example.org\r\n", "\r\nFrom: <ann@example.org>\r\nDate: "}, /* in the body */
        {"<>", " x <bob@example.org>\r\nDate: d\r\nMessage-ID: i\r\n\r\n",
         "\r\n\r\n x <bob@example.org>\r\nDate: d\r\n"}, /* no continuation of ours */
    };
    struct fixture f;
    char line[100];

    (void)state;
    begin(&f);
    fake_backend_sender(f.c.fb, f.ann, "list@example.org");
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        snprintf(line, sizeof(line), "MAIL FROM:%s\r\nRCPT TO:<bob@example.org>\r\nDATA\r\n", cases[i].mail);
        client_expect(&f.c, line, OK_MAIL OK_RCPT GO);
        client_say(&f.c, cases[i].text);
        client_expect(&f.c, ".\r\n", "250 2.0.0 …");
        struct slice body = inbox(&f, f.bob, (uint32_t)i + 1);
        assert_true(has(body, cases[i].stored) && has(body, "\r\nMessage-ID: "));
        const uint8_t *from = memmem(body.p, body.n, "\r\nFrom: ", 8);
        bool in_body = cases[i].text[0] == '\r';
        assert_int_equal(memmem(from + 8, (size_t)(body.p + body.n - from) - 8, "\r\nFrom: ", 8) != NULL, in_body);
    }
    smtp_end(&f);
}

static void fields_repaired(void **state)
{
    static const struct {
        const char *sent, *queued; /* NULL: unchanged */
    } cases[] = {
        {"From: Doe, Jo (Sales) <ann@example.org>", "From: \"Doe, Jo (Sales)\" <ann@example.org>"},
        {"From: Acme, Inc.\r\n (Sales) <ann@example.org>", "From: \"Acme, Inc. (Sales)\" <ann@example.org>"},
        {"From: Doe, \"Jo\" <ann@example.org>", "From: \"Doe, Jo\" <ann@example.org>"},
        {"From: Sales; Acme <ann@example.org>", "From: \"Sales; Acme\" <ann@example.org>"},
        {"From: Ann @ Home <ann@example.org>", "From: \"Ann @ Home\" <ann@example.org>"},
        {"From: Ann :) <ann@example.org>", "From: \"Ann :)\" <ann@example.org>"},
        {"From: ann@example.org.", "From: <ann@example.org>"},
        {"From: =?utf-8?q?A?= <ann@example.org.>", "From: =?utf-8?q?A?= <ann@example.org>"},
        {"From: =?utf-8?q?Doe?=, Jo <ann@example.org>", NULL},
        {"From: \"Doe, Jo\" (Sales) <ann@example.org>", NULL},
        {"From: ann@example.org., ann@example.org", NULL},
        {"From : ann@example.org\r\nA\t : b : c", "From: ann@example.org\r\nA: b : c"},
    };
    struct fixture f;
    char text[200];

    (void)state;
    begin(&f);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        snprintf(text, sizeof(text), DATED "%s\r\n\r\nx\r\n", cases[i].sent);
        send(&f, "MAIL FROM:<>\r\nRCPT TO:<x@a.test>\r\n", text, "250 2.0.0 …",
             "deliver 0\nqueue from <> by 1: x@a.test\n");
        snprintf(text, sizeof(text), DATED "%s\r\n\r\nx\r\n", cases[i].queued ? cases[i].queued : cases[i].sent);
        if (!has(queued(&f), text))
            fail_msg("%s", cases[i].sent);
    }
    smtp_end(&f);
}

#define BCC_SHOWN "550 5.6.0 Bcc follows a line that is not a header field…"

/* Repair must not turn a Bcc field into text. */
static void bcc_after_stray_line(void **state)
{
    static const struct {
        const char *text, *reply;
    } cases[] = {
        {FROM "Subject: one\r\ntwo\r\nBcc: secret@x.test\r\n\r\ntext\r\n", BCC_SHOWN},
        {FROM "Subject: one\ntwo words\nTo: a@b\nresent-bcc : secret@x.test\n\ntext\r\n", BCC_SHOWN},
        {" x\r\n" FROM "Bcc: secret@x.test\r\n", BCC_SHOWN},
        {"\xef\xbb\xbf" FROM "Bcc: secret@x.test\r\n\r\ntext\r\n", "250 2.0.0 …"},
        {FROM "two Bcc: text\r\nStatus: ok\r\n Bcc: text\r\n\r\nBcc: text\r\n", "250 2.0.0 …"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        for (unsigned step = 0; step < 4; step++) {
            struct fixture f;
            begin(&f);
            client_expect(&f.c, "MAIL FROM:<>\r\nRCPT TO:<bob@example.org>\r\nDATA\r\n", OK_MAIL OK_RCPT GO);
            f.c.step = step;
            client_say(&f.c, cases[i].text);
            client_expect(&f.c, ".\r\n", cases[i].reply);
            assert_int_equal(inbox_count(&f, f.bob), cases[i].reply[0] == '2');
            if (cases[i].reply[0] == '2')
                assert_false(has(inbox(&f, f.bob, 1), "secret@"));
            smtp_end(&f);
        }
}

/* NOTIFY=SUCCESS: of mailboxes here, to whoever submitted it. */
static void receipts(void **state)
{
    struct fixture f;

    (void)state;
    begin(&f);
    send(&f,
         "MAIL FROM:<ann@example.org> ENVID=e1\r\nRCPT TO:<bob@example.org> NOTIFY=SUCCESS ORCPT=rfc822;b@x.test\r\n"
         "RCPT TO:<ann@example.org> NOTIFY=FAILURE\r\nRCPT TO:<x@a.test> NOTIFY=SUCCESS\r\n",
         FROM "Subject: told\r\n\r\nx\r\n", "250 2.0.0 Ok: queued as s1.1\r\n",
         "deliver 2\nqueue from <ann@example.org> by 1: x@a.test2 envid=e1\ndeliver 1\n");
    struct slice told = inbox(&f, f.ann, 2);
    assert_true(has(told, "Return-Path: <>\r\n") && has(told, "Original-Envelope-Id: e1\r\n"));
    assert_true(has(told, "Original-Recipient: rfc822;b@x.test\r\nFinal-Recipient: rfc822;bob@example.org\r\n"
                          "Action: delivered\r\nStatus: 2.1.5\r\n"));
    assert_true(has(told, "\r\nSubject: told\r\n") && !has(told, "a.test2") &&
                !has(told, "Final-Recipient: rfc822;ann"));
    /* A mailbox that is full has nothing to be told of; nor has a sender who is none. */
    fake_backend_quota(f.c.fb, f.bob, 1, 0);
    send(&f, "MAIL FROM:<ann@example.org>\r\nRCPT TO:<bob@example.org> NOTIFY=SUCCESS\r\nRCPT TO:<ann@example.org>\r\n",
         FROM "\r\nx\r\n", "250 2.0.0 …", "deliver 2\n");
    send(&f, "MAIL FROM:<>\r\nRCPT TO:<ann@example.org> NOTIFY=SUCCESS\r\n", FROM "\r\nx\r\n", "250 2.0.0 …",
         "deliver 1\n");
    /* The connection may go before it is there. */
    client_expect(&f.c, "MAIL FROM:<ann@example.org>\r\nRCPT TO:<ann@example.org> NOTIFY=SUCCESS\r\nDATA\r\n",
                  OK_MAIL OK_RCPT GO);
    client_expect(&f.c, FROM "\r\nx\r\n.\r\nQUIT\r\n", "250 2.0.0 Ok: queued as s1.4\r\n221 2.0.0 …");
    smtp_end(&f);
    /* Strangers ask in vain. */
    smtp_prepare(&f);
    start(&f, SMTP_RELAY);
    send(&f, "MAIL FROM:<joe@b.test>\r\nRCPT TO:<ann@example.org> NOTIFY=SUCCESS\r\n", "\r\nx\r\n", "250 2.0.0 …",
         "deliver 1\n");
    smtp_end(&f);
}

static void author_recheck(void **state)
{
    struct fixture f;

    (void)state;
    begin(&f);
    client_expect(&f.c, "MAIL FROM:<>\r\nRCPT TO:<bob@example.org>\r\nDATA\r\n", OK_MAIL OK_RCPT GO);
    f.c.hold = true;
    client_expect(&f.c, "From: list@example.org\r\n\r\nx\r\n.\r\nNOOP\r\n", "");
    fake_backend_sender(f.c.fb, f.ann, "list@example.org");
    f.c.hold = false;
    client_expect(&f.c, "", "250 2.0.0 Ok: queued as s1.1\r\n250 2.0.0 Ok\r\n");
    f.c.fb->fail_status[FAKE_SYNC] = ERR_UNAVAILABLE;
    f.c.fb->fail_n[FAKE_SYNC] = 1;
    client_expect(&f.c, "MAIL FROM:<>\r\nRCPT TO:<bob@example.org>\r\nDATA\r\n", OK_MAIL OK_RCPT GO);
    client_expect(&f.c, "From: bob@example.org\r\n\r\nx\r\n.\r\n", "451 4.3.0 …");
    /* By BDAT, and the connection goes meanwhile. */
    client_expect(&f.c, "MAIL FROM:<>\r\nRCPT TO:<bob@example.org>\r\nBDAT 0 LAST\r\n", OK_MAIL OK_RCPT "250 2.0.0 …");
    f.c.hold = true;
    client_expect(&f.c, "MAIL FROM:<>\r\nRCPT TO:<bob@example.org>\r\nBDAT 11 LAST\r\nFrom: b@c\r\n", OK_MAIL OK_RCPT);
    smtp_end(&f);
}

/* What is sent as a shared address is put where those look who share it. */
static void sent_as(void **state)
{
    struct fixture f;

    (void)state;
    begin(&f);
    fake_backend_sender(f.c.fb, f.ann, "info@example.org");
    f.c.fb->lent = f.bob;
    send(&f, "MAIL FROM:<info@example.org>\r\nRCPT TO:<x@a.test>\r\n", "From: info@example.org\r\n\r\nx\r\n",
         "250 2.0.0 Ok: queued as s1.1\r\n", "deliver 1 sent of 3\nqueue from <info@example.org> by 1: x@a.test\n");
    /* They get it anyway. */
    send(&f, "MAIL FROM:<info@example.org>\r\nRCPT TO:<bob@example.org>\r\n", "From: info@example.org\r\n\r\nx\r\n",
         "250 2.0.0 Ok: queued as s1.2\r\n", "deliver 1\n");
    send(&f, "MAIL FROM:<ann@example.org>\r\nRCPT TO:<x@a.test>\r\n", FROM "\r\nx\r\n",
         "250 2.0.0 Ok: queued as s1.3\r\n", "deliver 0\nqueue from <ann@example.org> by 1: x@a.test\n");
    /* The header alone names them; the next message is her own again. */
    send(&f, "MAIL FROM:<ann@example.org>\r\nRCPT TO:<x@a.test>\r\n",
         "From: info@example.org\r\nSender: ann@example.org\r\n\r\nx\r\n", "250 2.0.0 Ok: queued as s1.4\r\n",
         "deliver 1 sent of 3\nqueue from <ann@example.org> by 1: x@a.test\n");
    send(&f, "MAIL FROM:<ann@example.org>\r\nRCPT TO:<x@a.test>\r\n", FROM "\r\nx\r\n",
         "250 2.0.0 Ok: queued as s1.5\r\n", "deliver 0\nqueue from <ann@example.org> by 1: x@a.test\n");
    smtp_end(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(foreign),
        cmocka_unit_test(parameters),
        cmocka_unit_test(parameters_of_mail),
        cmocka_unit_test(kinds_of_content),
        cmocka_unit_test(only_after_login),
        cmocka_unit_test(forwarding),
        cmocka_unit_test(mixed_outcomes),
        cmocka_unit_test(mail_from),
        cmocka_unit_test(authors),
        cmocka_unit_test(author_recheck),
        cmocka_unit_test(completed),
        cmocka_unit_test(receipts),
        cmocka_unit_test(sent_as),
        cmocka_unit_test(fields_repaired),
        cmocka_unit_test(on_behalf),
        cmocka_unit_test(on_behalf_junk),
        cmocka_unit_test(on_behalf_of_colleague),
        cmocka_unit_test(on_behalf_oversized),
        cmocka_unit_test(author_lookups),
        cmocka_unit_test(bcc_after_stray_line),
    };
    log_set_level(LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
