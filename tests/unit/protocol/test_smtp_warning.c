/* What users are told when there is little room left. */
#include "protocol/smtp/warning.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const struct quota_info most = {.bytes = 1717986918, .bytes_max = 2147483648, .messages = 9, .messages_max = 10};

static bool has(struct buf *b, const char *what)
{
    buf_append_byte(b, 0);
    bool is = strstr((const char *)buf_slice(b).p, what) != NULL;
    buf_truncate(b, buf_len(b) - 1);
    return is;
}

static void test_ours(void **state)
{
    struct buf out = {0};
    (void)state;
    warning_write(&most, SLICE_LITERAL("ann@x.org"), "mx.x.org", 0, SLICE_LITERAL(""), &out);
    assert_true(has(&out, "To: <ann@x.org>\r\nSubject: Your mailbox is 90 % full\r\n"));
    assert_true(has(&out, "Auto-Submitted: auto-generated\r\n"));
    assert_true(has(&out, "\r\n\r\nYour mailbox ann@x.org is close to its quota:\r\n\r\n    1.5 GB of 2.0 GB\r\n"
                          "    9 messages of 10\r\n\r\n"));
    assert_true(has(&out, "If you need more space, ask your administrator.\r\n"));
    buf_close(&out);
}

static void test_own_words(void **state)
{
    struct buf out = {0};
    const struct quota_info one = {.bytes = 3, .messages = 96, .messages_max = 100};
    (void)state;
    warning_write(
        &one, SLICE_LITERAL("ann@x.org"), "mx.x.org", 0,
        SLICE_LITERAL("Postfach zu {percent} % voll: bitte aufr\xc3\xa4umen, {address}!\r\n{facts}Gru\xc3\x9f"), &out);
    assert_true(has(&out, "Subject: =?utf-8?B?UG9zdGZhY2ggenUgOTYgJSB2b2xsOiBiaXR0ZSBhdWZyw6R1bWVuLCBh?=\r\n"
                          " =?utf-8?B?bm5AeC5vcmch?=\r\nAuto"));
    assert_true(has(&out, "\r\n\r\n    96 messages of 100\r\nGru\xc3\x9f\r\n"));
    buf_close(&out);
}

static void test_check(void **state)
{
    static const struct {
        const char *text;
        int status;
    } rows[] = {
        {"Full\nof {facts} and {percent} {address}", 0},
        {"", 0},
        {"{persent} full", ERR_INVALID},
        {"Full\nan open { is none", ERR_INVALID},
        {"Full\nnot \xff text", ERR_INVALID},
        {"Full\x01", ERR_INVALID},
    };
    struct err_detail e;
    char line[1200];
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        assert_int_equal(warning_text_check(slice_str(rows[i].text), &e), rows[i].status);
    memset(line, 'x', sizeof line);
    assert_int_equal(warning_text_check(slice_make(line, 201), &e), ERR_INVALID); /* a subject */
    line[10] = '\n';
    assert_int_equal(warning_text_check(slice_make(line, 911), &e), 0);
    assert_int_equal(warning_text_check(slice_make(line, 912), &e), ERR_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ours),
        cmocka_unit_test(test_own_words),
        cmocka_unit_test(test_check),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
