/* Messages that are too large to be gathered go to the backend while they come. */
#include "tests/unit/protocol/support_smtp.h"

#include "base/log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { STEP = 7000, LINE = 64, HELD = 64 * 1024 };

/* A line a number; some begin with a dot. */
static void lines_add(struct buf *b, unsigned from, unsigned n)
{
    for (unsigned i = from; i < from + n; i++)
        buf_printf(b, "%s%061u\r\n", i % 5 == 0 ? "." : "x", i);
}

/* As SMTP wants it (RFC 5321 4.5.2). */
static void stuffed_add(struct buf *out, struct slice text)
{
    for (size_t at = 0; at < text.n; at += LINE) {
        if (text.p[at] == '.')
            buf_append_byte(out, '.');
        buf_append(out, text.p + at, LINE);
    }
}

static void begin(struct fixture *f, enum smtp_kind kind)
{
    smtp_prepare(f);
    f->c.step = STEP;
    f->c.fb->tight = true;
    f->c.peer.tls = kind == SMTP_SUBMISSION;
    smtp_start(f, kind);
    client_say(&f->c, kind == SMTP_LMTP ? "LHLO c.example\r\n" : "EHLO c.example\r\n");
    if (kind == SMTP_SUBMISSION)
        client_say(&f->c, "AUTH PLAIN AGFubkBleGFtcGxlLm9yZwBzZWNyZXQ=\r\n");
    client_say(&f->c,
               kind == SMTP_SUBMISSION ? "MAIL FROM:<ann@example.org>\r\nRCPT TO:<ann@example.org>\r\n" : ENVELOPE);
    client_take(&f->c);
}

/* The message as it was stored ends with this, behind lines of ours. */
static void expect_stored(struct fixture *f, struct slice text)
{
    struct slice got = inbox(f, f->ann, 1);
    assert_true(got.n > text.n && got.n < text.n + 1000);
    assert_true(slice_eq(slice_from(got, got.n - text.n), text));
    assert_true(has(slice_first(got, got.n - text.n), "Received: from c.example"));
    assert_int_equal(f->c.fb->bodies, 0);
}

static void data(void **state)
{
    struct fixture f;
    struct buf text = {0}, stuffed = {0};

    (void)state;
    begin(&f, SMTP_RELAY);
    buf_append_str(&text, "Subject: large\r\nX: ");
    while (buf_len(&text) < LINE - 4)
        buf_append_byte(&text, 'y');
    buf_append_str(&text, "\r\n\r\n");
    lines_add(&text, 0, 5000);
    stuffed_add(&stuffed, buf_slice(&text));
    client_expect(&f.c, "DATA\r\n", GO);
    client_send(&f.c, buf_slice(&stuffed).p, HELD / 2);
    assert_int_equal(f.c.fb->bodies, 0); /* it may be small yet */
    client_send(&f.c, buf_slice(&stuffed).p + HELD / 2, buf_len(&stuffed) - HELD / 2);
    assert_int_equal(f.c.fb->bodies, 1);
    assert_true(f.c.fb->portion_most < 4 * HELD);
    client_expect(&f.c, ".\r\n", "250 2.0.0 Ok: queued as s1.1\r\n");
    expect_stored(&f, buf_slice(&text));
    client_expect(&f.c, "NOOP\r\n", "250 2.0.0 Ok\r\n");
    buf_close(&text);
    buf_close(&stuffed);
    smtp_end(&f);
}

static void chunks(void **state)
{
    struct fixture f;
    struct buf text = {0};
    char command[40];

    (void)state;
    begin(&f, SMTP_LMTP);
    buf_append_str(&text, "Subject: large\r\n\r\n");
    lines_add(&text, 0, 4000);
    struct slice rest = buf_slice(&text);
    for (size_t n = 1000; rest.n > 0; n *= 3) {
        struct slice chunk = slice_first(rest, n);
        rest = slice_from(rest, chunk.n);
        snprintf(command, sizeof command, "BDAT %zu%s\r\n", chunk.n, rest.n == 0 ? " LAST" : "");
        client_say(&f.c, command);
        client_send(&f.c, chunk.p, chunk.n);
        assert_memory_equal(client_take(&f.c), "250 2.", 6);
    }
    expect_stored(&f, buf_slice(&text));
    buf_close(&text);
    smtp_end(&f);
}

/* Whatever ends it early: nothing is left at the backend. */
static void ends_early(void **state)
{
    struct fixture f;
    struct buf text = {0};

    (void)state;
    lines_add(&text, 1, 4); /* a header that is none */
    buf_append_str(&text, "\r\n");
    lines_add(&text, 1, 4);
    while (buf_len(&text) < 4 * HELD)
        buf_append_str(&text, "some text\r\n");
    buf_append_byte(&text, 0);
    const char *large = (const char *)buf_slice(&text).p;

    begin(&f, SMTP_RELAY);
    f.limits.message_max = buf_len(&text);
    client_expect(&f.c, "DATA\r\n", GO);
    client_say(&f.c, large);
    assert_int_equal(f.c.fb->bodies, 1);
    client_say(&f.c, "ab\r\n"); /* a fault: the rest is for nobody */
    assert_int_equal(f.c.fb->bodies, 0);
    client_say(&f.c, large);
    client_expect(&f.c, ".\r\n", "552 5.3.4 Message is too big\r\n");
    client_say(&f.c, ENVELOPE "BDAT 300000\r\n");
    client_take(&f.c);
    client_send(&f.c, large, 300000 < buf_len(&text) ? 300000 : buf_len(&text) - 1);
    assert_int_equal(f.c.fb->bodies, 1);
    f.c.session->ops->close(f.c.session);
    assert_int_equal(f.c.fb->bodies, 0);
    client_close(&f.c);
    buf_close(&text);
}

static void no_space(void **state)
{
    struct fixture f;

    (void)state;
    begin(&f, SMTP_RELAY);
    client_expect(&f.c, "DATA\r\n", GO);
    client_say(&f.c, "Subject: x\r\n\r\n");
    for (unsigned i = 0; i < 3 * HELD / 10; i++)
        client_say(&f.c, "12345678\r\n");
    f.c.fb->fail_status[FAKE_WRITE] = ERR_NOSPACE;
    f.c.fb->fail_n[FAKE_WRITE] = 1;
    client_expect(&f.c, ".\r\n", "452 4.3.1 Insufficient system storage, try again later\r\n");
    smtp_end(&f);
}

/* ---- what is judged by the header, however long it is ---- */

static const char *header_sent(struct fixture *f, const char *first, size_t filled, const char *last)
{
    client_expect(&f->c, "DATA\r\n", GO);
    client_say(&f->c, first);
    struct buf fill = {0};
    while (buf_len(&fill) < filled)
        buf_append_str(&fill, "X-Fill: some words that say nothing at all\r\n");
    client_send(&f->c, buf_slice(&fill).p, buf_len(&fill));
    buf_close(&fill);
    client_say(&f->c, last);
    client_say(&f->c, "\r\ntext\r\n.\r\n");
    return client_take(&f->c);
}

static void long_headers(void **state)
{
    static const struct {
        enum smtp_kind kind;
        const char *first;
        size_t filled;
        const char *last, *reply;
    } cases[] = {
        {SMTP_SUBMISSION, "From: ann@example.org\r\n", 3 * HELD, "", "250 2.0.0 Ok"},
        {SMTP_SUBMISSION, "", 3 * HELD, "From: ann@example.org\r\n", "250 2.0.0 Ok"},
        {SMTP_SUBMISSION, "From: ann@example.org\r\n", 3 * HELD, "Sender: eve@example.org\r\n", "550 5.7.1 <eve@"},
        {SMTP_SUBMISSION, "Subject: x\r\n", 3 * HELD, "", "250 2.0.0 Ok"},
        {SMTP_SUBMISSION, "From: ann@example.org\r\n", 2 << 20, "From: eve@example.org\r\n", "552 5.3.4 "},
        {SMTP_RELAY, "Subject: x\r\n", 2 << 20, "", "250 2.0.0 Ok"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct fixture f;
        begin(&f, cases[i].kind);
        const char *reply = header_sent(&f, cases[i].first, cases[i].filled, cases[i].last);
        if (strncmp(reply, cases[i].reply, strlen(cases[i].reply)) != 0)
            fail_msg("case %zu: %s", i, reply);
        assert_int_equal(f.c.fb->bodies, 0);
        smtp_end(&f);
    }
}

static void large_loop(void **state)
{
    struct fixture f;
    struct buf hops = {0};

    (void)state;
    begin(&f, SMTP_RELAY);
    for (unsigned i = 0; i <= f.limits.received_max; i++)
        buf_append_str(&hops, "Received: by somebody\r\n");
    buf_append_byte(&hops, 0);
    assert_string_equal(header_sent(&f, (const char *)buf_slice(&hops).p, 3 * HELD, ""),
                        "554 5.4.6 Too many hops, mail loop detected\r\n");
    assert_int_equal(f.c.fb->bodies, 0);
    buf_close(&hops);
    smtp_end(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(data),     cmocka_unit_test(chunks),       cmocka_unit_test(ends_early),
        cmocka_unit_test(no_space), cmocka_unit_test(long_headers), cmocka_unit_test(large_loop),
    };
    log_set_level((enum log_level)(LOG_ERROR + 1));
    return cmocka_run_group_tests(tests, NULL, NULL);
}
