/* Spans, copies and characters of text in slices. */
#include "base/domain_part.h"
#include "base/mem.h"
#include "base/split.h"
#include "base/utf8.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <ctype.h>

static void text_check(struct slice text, const char *expected)
{
    assert_true(slice_eq(text, slice_str(expected)));
}

static void classes_agree_with_ctype(void **)
{
    for (int c = 0; c <= UINT8_MAX; c++) {
        const uint8_t byte = (uint8_t)c;
        const struct slice s = slice_make(&byte, 1);
        assert_int_equal(ascii_lower(byte), tolower(c));
        assert_int_equal(ascii_upper(byte), toupper(c));
        assert_int_equal(slice_span(s, ASCII_DIGITS), isdigit(c) != 0);
        assert_int_equal(slice_has_any(s, "ab"), c == 'a' || c == 'b');
        assert_int_equal(slice_is_alnum(s, "-"), isalnum(c) || c == '-');
        assert_int_equal(slice_is_visible(s, ":"), isgraph(c) && c != ':');
        assert_int_equal(slice_has_control(s), iscntrl(c) != 0);
    }
}

static void spans_end_at_the_first_other_byte(void **)
{
    const struct slice s = SLICE_LITERAL("12a-:\0 3");
    assert_int_equal(slice_span(s, ASCII_DIGITS), 2);
    assert_int_equal(slice_span_alnum(s, "-"), 4);
    assert_int_equal(slice_span_visible(s, ""), 5);
    assert_int_equal(slice_cspan(s, " "), 6);
    assert_int_equal(slice_cspan(s, "x"), s.n);
    assert_int_equal(slice_count(s, 0), 1);
    assert_true(slice_is_alnum((struct slice){}, "") && slice_is_visible((struct slice){}, ""));
}

static void takes_from_the_front(void **)
{
    struct slice rest = slice_str("MailTo:ann");
    assert_false(slice_iskip(&rest, "mailto:bob"));
    assert_true(slice_iskip(&rest, "mailto:"));
    text_check(slice_take(&rest, 1), "a");
    text_check(slice_take(&rest, 9), "nn");
    assert_int_equal(rest.n, 0);
}

static void numbers_have_a_fallback(void **)
{
    assert_int_equal(slice_u64_or(slice_str("10"), 10, 7), 10);
    assert_int_equal(slice_u64_or(slice_str("11"), 10, 7), 7);
    assert_int_equal(slice_u64_or(slice_str(""), 10, 7), 7);
}

static void copies_are_terminated(void **)
{
    char out[4];
    assert_true(slice_copy(out, sizeof out, slice_str("aBc")));
    text_check(slice_lower(out, slice_str(out)), "abc");
    assert_false(slice_copy(out, sizeof out, slice_str("wxyz")));
    assert_string_equal(out, "wxy");
    assert_true(slice_copy(out, 1, (struct slice){}));
    assert_string_equal(out, "");
    AUTO_ARENA arena = {};
    assert_string_equal((const char *)arena_lower(&arena, slice_str("A\xc3\x84")).p, "a\xc3\x84");
}

static void buffers_quote_and_terminate(void **)
{
    AUTO_BUF b = {};
    assert_string_equal(buf_terminate(&b), "");
    buf_set(&b, slice_str("xy"));
    buf_consume(&b, 1);
    buf_append_quoted(&b, slice_str("a\"\\"));
    assert_string_equal(buf_terminate(&b), "y\"a\\\"\\\\\"");
}

static void finds_whole_fields_and_levels(void **)
{
    const struct slice list = slice_str("a,Bc,");
    assert_true(split_has(list, ',', slice_str("Bc")) && split_ihas(list, ',', slice_str("bC")));
    assert_false(split_has(list, ',', slice_str("bc")) || split_ihas(list, ',', slice_str("b")));
    assert_false(split_has(list, ',', slice_str("")));
    const struct slice top = slice_str("a/b");
    assert_true(slice_is_within(top, top) && slice_is_within(slice_str("a/b/c"), top));
    assert_false(slice_is_within(slice_str("a/bc"), top) || slice_is_within(slice_str("a"), top));
    const struct slice domain = slice_str("example.org");
    assert_true(domain_is_within(domain, domain) && domain_is_within(slice_str("a.Example.org"), domain));
    assert_false(domain_is_within(slice_str("anexample.org"), domain) || domain_is_within(slice_str("org"), domain));
}

static void characters_stay_whole(void **)
{
    struct slice rest = slice_str("\u20ac\xe2\x82");
    text_check(utf8_cut(rest, 2), "");
    text_check(utf8_cut(rest, 4), "\u20ac");
    assert_int_equal(utf8_cut(rest, 9).n, rest.n);
    int32_t code = 0;
    text_check(utf8_take(&rest, &code), "\u20ac");
    assert_int_equal(code, 0x20ac);
    text_check(utf8_take(&rest, &code), "\xe2");
    assert_int_equal(code, -1);
    assert_true(utf8_is_line(slice_str("a \u00a0\u20ac")));
    const char *const refused[] = {"a\t", "\x7f", "\xc2\x9f", "\xe2\x80\xa8", "\xe2\x80\xa9", "\xe2\x82"};
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++)
        assert_false(utf8_is_line(slice_str(refused[i])));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(classes_agree_with_ctype),      cmocka_unit_test(spans_end_at_the_first_other_byte),
        cmocka_unit_test(takes_from_the_front),          cmocka_unit_test(numbers_have_a_fallback),
        cmocka_unit_test(copies_are_terminated),         cmocka_unit_test(buffers_quote_and_terminate),
        cmocka_unit_test(finds_whole_fields_and_levels), cmocka_unit_test(characters_stay_whole)};
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
