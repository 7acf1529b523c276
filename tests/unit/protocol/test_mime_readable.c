/* What people read of a part, wherever its octets are cut. */
#include "protocol/mime/readable.h"
#include "protocol/mime/summary.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

#define JIS "text/plain; charset=ISO-2022-JP"
#define FLOWED "text/plain; charset=utf-8; Format=Flowed"

static const struct {
    const char *type, *body, *text;
} table[] = {
    {JIS, "\x1b$B-j;3ED>&;v$N8+@Q=q\x1b(B!", "㈱山田商事の見積書!"},
    {JIS, "\x1b$@-!|b66\x1b(J 1", "①髙橋 1"},
    {JIS,
     "\x1b(I12\x1b(Ba\x0e"
     "12\x0f"
     "a\xb1",
     "ｱｲaｱｲaｱ"},
    {JIS, "\x1b$B!_!`t&_!\x1b(B", "×÷熙漾"},          /* where the octets jump */
    {JIS, "\x1b$(D0!\x1b$B;3;\r\n;3;", "�山\r\n山�"}, /* what is not known, or half there, takes nothing along */
    {FLOWED, "one \r\ntwo\r\nthree \r\n", "one two\r\nthree "},
    {FLOWED, "> one \r\n>> two \r\n >three\r\n> four", "> one two >three\r\n> four"},
    {FLOWED, "-- \r\nAnn -- \r\nLim \r", "-- \r\nAnn -- Lim \r"},
    {FLOWED "; delsp=yes", "打ち合わ \r\nせ and  \nmore", "打ち合わせ and more"},
    {"text/plain; delsp=yes", "one \r\ntwo", "one \r\ntwo"},
    {"text/html", "<meta charset=\"gb2312\">\xbb\xe1\xd2\xe9", " 会议"},
    {"text/html", "<META content='text/html; CHARSET=Shift_JIS'>\x82\xb1", " こ"},
    {"text/html", "<meta charset=utf-16>é", " é"},
    {"text/html", "é charset=", "é charset="},
    {"text/html; charset=utf-8", "<meta charset=gb2312>é", " é"},
};

static void expect(const char *type, struct slice body, const char *text)
{
    struct buf message = {0}, summary = {0}, got = {0};
    struct reader parts;
    struct mime_record part;
    buf_printf(&message, "Content-Type: %s\r\n\r\n", type);
    buf_append_slice(&message, body);
    mime_summary_build(buf_slice(&message), &summary);
    mime_summary_open(buf_slice(&summary), &parts);
    mime_record_read(&parts, 0, &part);
    for (size_t cut = 0; cut <= body.n; cut++) {
        struct readable r;
        readable_init(&r, &part);
        buf_clear(&got);
        buf_append_slice(&got, readable_feed(&r, slice_first(body, cut), READABLE_MORE));
        buf_append_slice(&got, readable_feed(&r, slice_from(body, cut), READABLE_LAST));
        buf_append_byte(&got, 0);
        assert_string_equal((const char *)buf_slice(&got).p, text);
        readable_close(&r);
    }
    buf_close(&message);
    buf_close(&summary);
    buf_close(&got);
}

static void any_cut(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof *table; i++)
        expect(table[i].type, slice_str(table[i].body), table[i].text);
}

static void a_charset_counts_near_the_beginning(void **state)
{
    struct buf b = {0};
    (void)state;
    buf_printf(&b, "%900s<meta charset=latin1>%900s\xe9", "", "");
    expect("text/html", buf_slice(&b), " é");
    buf_clear(&b);
    buf_printf(&b, "%1100s<meta charset=latin1>é", "");
    expect("text/html", buf_slice(&b), " é");
    buf_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(any_cut),
                                       cmocka_unit_test(a_charset_counts_near_the_beginning)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
