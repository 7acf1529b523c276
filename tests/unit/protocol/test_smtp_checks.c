/* Mail from other servers is checked between its last octet and the reply: what is found goes before it, and decides. */
#include "tests/unit/protocol/support_smtp.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { LARGE = 200000 };

static void begin(struct fixture *f, enum check_verdict verdict)
{
    smtp_begin(f, SMTP_RELAY);
    f->c.fb->checks = true;
    f->c.fb->verdict = verdict;
    client_expect(&f->c, ENVELOPE "DATA\r\n", OK_MAIL OK_RCPT GO);
}

#define FORGED "Authentication-Results: mx.example.org;\r\n dmarc=pass\r\n"
#define KEPT "Authentication-Results: mx.example.com; dmarc=pass\r\n"
#define HEADER "Subject: x\r\n" FORGED KEPT "From: a@b.c\r\n"

static void say(struct fixture *f, size_t size)
{
    client_say(&f->c, HEADER "\r\n");
    for (size_t n = 0; n < size; n += 50)
        client_say(&f->c, "0123456789012345678901234567890123456789012345678\r\n");
}

static void taken(void **state)
{
    (void)state;
    for (size_t size = 0; size <= LARGE; size += LARGE) {
        struct fixture f;
        begin(&f, CHECK_TAKE);
        say(&f, size);
        client_expect(&f.c, ".\r\n", "250 2.0.0 Ok: queued as s1.1\r\n");
        struct slice got = inbox(&f, f.ann, 1);
        assert_true(has(got, "Return-Path: <a@b.c>\r\nAuthentication-Results: mx.example.org; x=a@b.c\r\nReceived: "));
        assert_true(has(got, "Subject: x\r\n" KEPT "From: a@b.c\r\n\r\n"));
        assert_false(has(got, FORGED));
        assert_true(slice_eq(buf_slice(&f.c.fb->checked), SLICE_LITERAL(HEADER "\r\n"))); /* as it was signed */
        assert_true(has(buf_slice(&f.c.fb->trace), "deliver 1\n"));
        assert_int_equal(f.c.fb->bodies, 0);
        smtp_end(&f);
    }
}

static void decided(void **state)
{
    static const struct {
        enum check_verdict verdict;
        int status;
        const char *reply, *trace;
    } cases[] = {
        {CHECK_JUNK, 0, "250 2.0.0 …", "deliver 1 junk\n"},
        {CHECK_REFUSE, 0, "550 5.7.1 Not from a@b.c\r\n", NULL},
        {CHECK_TAKE, ERR_NOSPACE, "452 4.3.1 …", NULL},
        {CHECK_TAKE, ERR_CANCELED, "451 4.3.0 …", NULL},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        for (size_t size = 0; size <= LARGE; size += LARGE) {
            struct fixture f;
            begin(&f, cases[i].verdict);
            f.c.fb->fail_n[FAKE_CHECK] = cases[i].status != 0;
            f.c.fb->fail_status[FAKE_CHECK] = cases[i].status;
            say(&f, size);
            client_expect(&f.c, ".\r\n", cases[i].reply);
            assert_int_equal(f.c.fb->calls[FAKE_WRITE], cases[i].trace != NULL);
            if (cases[i].trace)
                assert_true(has(buf_slice(&f.c.fb->trace), cases[i].trace));
            assert_int_equal(f.c.fb->bodies, 0);
            client_expect(&f.c, "NOOP\r\n", "250 2.0.0 Ok\r\n");
            smtp_end(&f);
        }
}

static void junk_stays(void **state)
{
    static const struct {
        enum check_verdict verdict;
        const char *to;
        bool refused_alone;
    } cases[] = {
        {CHECK_TAKE, "RCPT TO:<fwd@example.org>\r\n", false},
        {CHECK_JUNK, "RCPT TO:<both@example.org>\r\n", false},
        {CHECK_JUNK, "RCPT TO:<fwd@example.org>\r\n", true},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        for (int alone = 0; alone < 2; alone++) {
            struct fixture f;
            smtp_begin(&f, SMTP_RELAY);
            f.c.fb->checks = true;
            f.c.fb->verdict = cases[i].verdict;
            fake_backend_address(f.c.fb, "both@example.org", RECIPIENT_LOCAL, &f.bob, 1);
            fake_backend_forward(f.c.fb, "both@example.org", "x@a.test");
            fake_backend_forward(f.c.fb, "fwd@example.org", "x@a.test");
            client_expect(&f.c, alone ? "MAIL FROM:<a@b.c>\r\n" : ENVELOPE, alone ? OK_MAIL : OK_MAIL OK_RCPT);
            client_expect(&f.c, cases[i].to, OK_RCPT);
            client_expect(&f.c, "DATA\r\n", GO);
            say(&f, 0);
            bool stored = !(alone && cases[i].refused_alone);
            client_expect(&f.c, ".\r\n", stored ? "250 2.0.0 …" : "550 5.7.1 <fwd@example.org>: Suspected spam …");
            assert_int_equal(f.c.fb->calls[FAKE_WRITE], stored);
            if (stored)
                assert_true(has(buf_slice(&f.c.fb->trace),
                                cases[i].verdict == CHECK_JUNK ? "x@a.test1 quarantined\n" : "x@a.test1\n"));
            assert_int_equal(f.c.fb->bodies, 0);
            smtp_end(&f);
        }
}

/* The end of the header arrives together with its start. Readers would see only the first MiB of From. */
static void long_header_at_once(void **state)
{
    (void)state;
    for (unsigned ends = 0; ends < 2; ends++) {
        struct fixture f;
        struct buf text = {0};
        begin(&f, CHECK_TAKE);
        buf_append_str(&text, "From:\r\n");
        for (unsigned i = 0; i < 1050; i++)
            buf_printf(&text, " (%0996u)\r\n", i);
        buf_append_str(&text, " ceo@bank.example.other.example\r\n\r\nx\r\n");
        buf_append_str(&text, ends ? ".\r\n" : "");
        buf_append_byte(&text, 0);
        client_say(&f.c, (const char *)text.base);
        client_expect(&f.c, ends ? "" : ".\r\n", "552 5.3.4 …");
        assert_int_equal(f.c.fb->calls[FAKE_CHECK], 0);
        buf_close(&text);
        smtp_end(&f);
    }
}

/* Nobody could say what stands behind the first MiB of a header. */
static void long_header(void **state)
{
    struct fixture f;
    (void)state;
    begin(&f, CHECK_TAKE);
    for (unsigned i = 0; i < 1100; i++) {
        char line[1003];
        snprintf(line, sizeof line, "X: %0996u\r\n", i);
        client_say(&f.c, line);
    }
    client_expect(&f.c, FORGED "\r\n.\r\n", "552 5.3.4 …");
    assert_int_equal(f.c.fb->calls[FAKE_CHECK], 0);
    assert_int_equal(f.c.fb->bodies, 0);
    smtp_end(&f);
}

/* Who is gone before the answer leaves nothing behind, and is delivered nothing. */
static void hung_up(void **state)
{
    struct fixture f;
    (void)state;
    begin(&f, CHECK_TAKE);
    say(&f, LARGE);
    f.c.hold = true;
    client_say(&f.c, ".\r\n");
    assert_int_equal(f.c.fb->calls[FAKE_CHECK], 1);
    smtp_end(&f); /* closes first, and sees that nothing is left */
}

/* Whatever a filter makes of its header, a message is known by what the client sent: a field that is new each time makes no other
 * message of a retry, and without any field two messages are two still. */
static void known_again(void **state)
{
    static const char *const changed[] = {NULL, "X-Scanned: 1\r\n" HEADER "X-Scanned: 2\r\n\r\n", "\r\n"};
    (void)state;
    for (size_t i = 0; i < sizeof changed / sizeof changed[0]; i++) {
        struct fixture f;
        begin(&f, CHECK_TAKE);
        f.c.fb->changed = changed[i];
        client_expect(&f.c, HEADER "\r\nhello\r\n.\r\n", "250 2.0.0 Ok: queued as s1.1\r\n");
        assert_int_equal(has(inbox(&f, f.ann, 1), "X-Scanned: 1\r\n"), i == 1);
        assert_true(slice_eq(buf_slice(&f.c.fb->came), SLICE_LITERAL(HEADER "\r\nhello\r\n")));
        smtp_end(&f);
    }
}

#define OWN "From: ann@example.org\r\nBcc: x@y.z\r\n" FORGED "Subject: x\r\n"

static void submit(struct fixture *f, enum check_verdict verdict, size_t size)
{
    smtp_prepare(f);
    f->c.fb->checks = true;
    f->c.fb->verdict = verdict;
    f->c.peer.tls = true;
    smtp_start(f, SMTP_SUBMISSION);
    client_say(&f->c, "EHLO c.example\r\nAUTH PLAIN AGFubkBleGFtcGxlLm9yZwBzZWNyZXQ=\r\n");
    client_take(&f->c);
    client_expect(&f->c, "MAIL FROM:<ann@example.org>\r\nRCPT TO:<bob@example.org>\r\nDATA\r\n", OK_MAIL OK_RCPT GO);
    client_say(&f->c, OWN "\r\n");
    for (size_t n = 0; n < size; n += 50)
        client_say(&f->c, "0123456789012345678901234567890123456789012345678\r\n");
}

/* Users' own mail is completed as always, and goes where it was to go, or nowhere. */
static void users(void **state)
{
    (void)state;
    for (size_t size = 0; size <= LARGE; size += LARGE) {
        struct fixture f;
        submit(&f, CHECK_TAKE, size);
        client_expect(&f.c, ".\r\n", "250 2.0.0 Ok: queued as s1.1\r\n");
        struct slice got = inbox(&f, f.bob, 1);
        assert_true(has(got, "Return-Path: <ann@example.org>\r\n") && has(got, "\r\nMessage-ID: <"));
        assert_true(has(got, "\r\nFrom: ann@example.org\r\nSubject: x\r\n\r\n") && !has(got, "Bcc"));
        assert_true(
            has(buf_slice(&f.c.fb->checked), "\r\nFrom: ann@example.org\r\nSubject: x\r\n\r\n")); /* completed */
        assert_true(slice_istarts(buf_slice(&f.c.fb->came),
                                  SLICE_LITERAL("From: ann@example.org\r\nSubject: x\r\n\r\n"))); /* and not */
        assert_int_equal(f.c.fb->bodies, 0);
        smtp_end(&f);

        submit(&f, CHECK_REFUSE, size);
        client_expect(&f.c, ".\r\n", "550 5.7.1 …");
        assert_int_equal(f.c.fb->calls[FAKE_WRITE], 0);
        assert_int_equal(f.c.fb->bodies, 0);
        smtp_end(&f);
    }
}

/* A forged author is refused before anybody is asked. */
static void users_forged(void **state)
{
    struct fixture f;
    (void)state;
    submit(&f, CHECK_TAKE, LARGE);
    client_expect(&f.c, ".\r\nMAIL FROM:<ann@example.org>\r\nRCPT TO:<bob@example.org>\r\nDATA\r\n",
                  "250 2.0.0 Ok: queued as s1.1\r\n" OK_MAIL OK_RCPT GO);
    client_say(&f.c, "From: bob@example.org\r\n\r\n");
    client_expect(&f.c, ".\r\n", "550 5.7.1 <bob@example.org>: From or Sender header rejected…");
    assert_int_equal(f.c.fb->calls[FAKE_CHECK], 1);
    f.c.fb->stopped = true;
    client_expect(&f.c, "MAIL FROM:<ann@example.org>\r\n", "550 5.7.1 Sending is suspended…");
    f.c.fb->stopped = false;
    client_expect(&f.c, "MAIL FROM:<ann@example.org>\r\n", OK_MAIL);
    smtp_end(&f);
}

/* What an internal server hands over by LMTP is not checked. */
static void not_checked(void **state)
{
    struct fixture f;
    (void)state;
    smtp_prepare(&f);
    f.c.fb->checks = true;
    smtp_start(&f, SMTP_LMTP);
    client_say(&f.c, "LHLO c.example\r\n" ENVELOPE "DATA\r\n" HEADER "\r\n.\r\n");
    assert_int_equal(f.c.fb->calls[FAKE_CHECK], 0);
    assert_int_equal(inbox_count(&f, f.ann), 1);
    smtp_end(&f);
}

/* Some readers end a line at CR, and a name at NUL. The checks see the repaired header, which is the one that is stored. */
static void binary_header(void **state)
{
    const struct {
        struct slice message;
        const char *header;
    } cases[] = {
        {SLICE_LITERAL(HEADER "\r\na\rb\n\0"), HEADER "\r\n"},
        {SLICE_LITERAL("X: y\rFrom: boss@example.org\r\n\r\n"), "X: y From: boss@example.org\r\n\r\n"},
        {SLICE_LITERAL("X: y\n\n\r\n" FORGED "\r\n"), "X: y\r\n\r\n"},
        {SLICE_LITERAL("From\0: boss@example.org\r\n\r\n"), "From : boss@example.org\r\n\r\n"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct fixture f;
        char line[40];
        smtp_begin(&f, SMTP_RELAY);
        f.c.fb->checks = true;
        client_expect(&f.c, "MAIL FROM:<a@b.c> BODY=BINARYMIME\r\nRCPT TO:<ann@example.org>\r\n", OK_MAIL OK_RCPT);
        snprintf(line, sizeof line, "BDAT %zu LAST\r\n", cases[i].message.n + 1);
        client_say(&f.c, line);
        client_send(&f.c, cases[i].message.p, cases[i].message.n);
        client_expect(&f.c, "x", "250 2.0.0 …");
        assert_true(has(buf_slice(&f.c.fb->checked), cases[i].header));
        assert_true(i == 0 || has(inbox(&f, f.ann, 1), cases[i].header)); /* the first one is converted */
        smtp_end(&f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(binary_header), cmocka_unit_test(taken),       cmocka_unit_test(decided),
        cmocka_unit_test(hung_up),       cmocka_unit_test(long_header), cmocka_unit_test(long_header_at_once),
        cmocka_unit_test(not_checked),   cmocka_unit_test(users),       cmocka_unit_test(users_forged),
        cmocka_unit_test(known_again),   cmocka_unit_test(junk_stays)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
