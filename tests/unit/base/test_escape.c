/* Escaping of untrusted text. */
#include "base/escape.h"
#include "base/utf8.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

static void expect(struct slice text, enum escape_mode mode, const char *wanted)
{
    struct buf out = {0};

    escape_text(text, mode, &out);
    buf_append_byte(&out, '\0');
    assert_string_equal((const char *)buf_slice(&out).p, wanted);
    buf_close(&out);
}

static void ordinary_text_is_unchanged(void **state)
{
    static const char *const texts[] = {
        "",         "a \"b\" c\\d", "陈大文", "தமிழ்", "مرحبا", "می\u200cخواهم", /* with ZWNJ */
        "👩\u200d💻",                                                             /* with ZWJ */
        "❤\ufe0f",  "a\u00a0b",
    };

    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        expect(slice_str(texts[i]), ESCAPE_LINE, texts[i]);
        assert_false(escape_needed(slice_str(texts[i])));
    }
}

static void unsafe_characters_are_escaped(void **state)
{
    static const unsigned codes[] = {0x00,   0x09,   0x0a,   0x0d,   0x1b,   0x1f,   0x7f,   0x80,   0x85,   0x9b,
                                     0x9f,   0xad,   0x061c, 0x200b, 0x200e, 0x200f, 0x2028, 0x2029, 0x202a, 0x202b,
                                     0x202c, 0x202d, 0x202e, 0x2066, 0x2067, 0x2068, 0x2069, 0xfeff, 0xfffb};

    (void)state;
    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++) {
        unsigned c = codes[i];
        struct buf text = {0}, wanted = {0};
        if (c < 0x80)
            buf_append_byte(&text, (uint8_t)c);
        else if (c < 0x800)
            buf_printf(&text, "%c%c", 0xc0 | c >> 6, 0x80 | (c & 0x3f));
        else
            buf_printf(&text, "%c%c%c", 0xe0 | c >> 12, 0x80 | (c >> 6 & 0x3f), 0x80 | (c & 0x3f));
        buf_printf(&wanted, "\\u%04x%c", c, '\0');
        assert_true(escape_needed(buf_slice(&text)));
        expect(buf_slice(&text), ESCAPE_LINE, (const char *)buf_slice(&wanted).p);
        expect(buf_slice(&text), ESCAPE_QUOTED, (const char *)buf_slice(&wanted).p);
        buf_close(&text);
        buf_close(&wanted);
    }
}

static void invalid_utf8_is_escaped_bytewise(void **state)
{
    static const char *const cases[][2] = {
        {"\xff", "\\xff"},
        {"\x9b[2J", "\\x9b[2J"},
        {"\xc0\x8a", "\\xc0\\x8a"},          /* overlong LF */
        {"\xed\xa0\x80", "\\xed\\xa0\\x80"}, /* surrogate */
        {"日\xe6\x97", "日\\xe6\\x97"},      /* truncated */
        {"\xe6日", "\\xe6日"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_true(escape_needed(slice_str(cases[i][0])));
        expect(slice_str(cases[i][0]), ESCAPE_LINE, cases[i][1]);
    }
}

static void modes(void **state)
{
    const struct slice text = SLICE_LITERAL("\"\\\r\n\xff");

    (void)state;
    expect(text, ESCAPE_LINE, "\"\\\\u000d\\u000a\\xff");
    expect(text, ESCAPE_LINES, "\"\\\\u000d\n\\xff");
    expect(text, ESCAPE_QUOTED, "\\\"\\\\\\u000d\\u000a\\\\xff");
}

static void every_result_is_safe(void **state)
{
    (void)state;
    for (unsigned pair = 0; pair <= 0xffff; pair++) {
        const uint8_t bytes[] = {0xe2, (uint8_t)(pair >> 8), (uint8_t)pair};
        struct buf out = {0};
        escape_text(slice_make(bytes, sizeof bytes), ESCAPE_LINE, &out);
        assert_true(utf8_valid(buf_slice(&out)));
        assert_false(escape_needed(buf_slice(&out)));
        assert_in_range(buf_len(&out), sizeof bytes, 6 * sizeof bytes);
        buf_close(&out);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ordinary_text_is_unchanged),
        cmocka_unit_test(unsafe_characters_are_escaped),
        cmocka_unit_test(invalid_utf8_is_escaped_bytewise),
        cmocka_unit_test(modes),
        cmocka_unit_test(every_result_is_safe),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
