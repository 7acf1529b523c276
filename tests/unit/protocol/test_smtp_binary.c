/* Binary parts that arrive by BDAT are stored and journaled as base64, on each path of a message through the session. */
#include "tests/unit/protocol/support_smtp.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define FIELDS "From: a@b.c\r\nMIME-Version: 1.0\r\n"
#define BINARY FIELDS "Content-Transfer-Encoding: binary\r\n\r\n"
#define CONVERTED FIELDS "Content-Transfer-Encoding: base64\r\n\r\nAP8K\r\n"
#define FILE_BYTES "\0\xff\n"
#define BINARYMIME " BODY=BINARYMIME"

static void send(struct fixture *f, const char *parameter, struct slice message, const char *reply)
{
    struct buf commands = {0};

    buf_printf(&commands, "MAIL FROM:<a@b.c>%s\r\nRCPT TO:<ann@example.org>\r\nBDAT %zu\r\n", parameter, message.n);
    buf_append_slice(&commands, message);
    client_send(&f->c, buf_slice(&commands).p, buf_len(&commands));
    client_take(&f->c);
    client_expect(&f->c, "BDAT 0 LAST\r\n", reply);
    buf_close(&commands);
}

static void converted(void **state)
{
    struct slice message = SLICE_LITERAL(BINARY FILE_BYTES), wanted = SLICE_LITERAL(CONVERTED);

    (void)state;
    for (unsigned way = 0; way < 32; way++) {
        struct fixture f;
        smtp_begin(&f, SMTP_RELAY);
        f.limits.message_max = message.n; /* the limit applies before the conversion */
        f.c.fb->journaled = f.ann;
        f.c.fb->checks = way & 1;
        f.c.fb->changed = way & 2 ? "X-Filter: added\r\n" BINARY : NULL;
        f.c.step = way & 4 ? 1 : 0;
        if (way & 8)
            f.limits.held_max = 1;
        send(&f, way & 16 ? BINARYMIME : "", message, "250 2.0.0 Ok: queued as s1.1\r\n");
        struct slice stored = inbox(&f, f.ann, 1);
        assert_true(slice_eq(slice_from(stored, stored.n - wanted.n), wanted));
        assert_int_equal(has(stored, "X-Filter"), (way & 3) == 3);
        assert_true(has(bytes_slice(f.c.fb->report), "Content-Transfer-Encoding: 8bit\r\n\r\n" CONVERTED "\r\n--"));
        smtp_end(&f);
    }
}

static void refused(void **state)
{
    struct fixture f;

    (void)state;
    smtp_begin(&f, SMTP_RELAY);
    send(&f, BINARYMIME, SLICE_LITERAL("Content-Type: multipart/mixed\r\n\r\n\0"), "554 5.6.3 …");
    assert_int_equal(inbox_count(&f, f.ann), 0);
    assert_int_equal(f.c.fb->bodies, 0);
    smtp_end(&f);
}

static void undeclared(void **state)
{
    struct fixture f;

    (void)state;
    smtp_begin(&f, SMTP_RELAY);
    send(&f, "", SLICE_LITERAL(FIELDS "\r\n" FILE_BYTES), "250 2.0.0 …");
    assert_true(has(inbox(&f, f.ann, 1), CONVERTED));
    send(&f, "", SLICE_LITERAL("A: \n" BINARY FILE_BYTES), "250 2.0.0 …");
    assert_true(has(inbox(&f, f.ann, 2), "A: \r\n" CONVERTED));
    smtp_end(&f);
}

/* The plan of one message is not applied to the next, and DATA is never converted. */
static void data_after_bdat(void **state)
{
    struct fixture f;

    (void)state;
    smtp_begin(&f, SMTP_RELAY);
    send(&f, BINARYMIME, SLICE_LITERAL(BINARY FILE_BYTES), "250 2.0.0 …");
    client_expect(&f.c, ENVELOPE "DATA\r\n" BINARY "text\r\n.\r\n", OK_MAIL OK_RCPT GO "250 2.0.0 …");
    assert_true(has(inbox(&f, f.ann, 2), BINARY "text\r\n"));
    smtp_end(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(converted), cmocka_unit_test(refused),
                                       cmocka_unit_test(undeclared), cmocka_unit_test(data_after_bdat)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
