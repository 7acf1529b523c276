/* Percent-encoding. */
#include "base/percent.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void only_the_given_characters_stay(void **state)
{
    const struct {
        struct slice text;
        const char *keep, *encoded;
    } cases[] = {
        {{0}, PERCENT_UNRESERVED, ""},
        {SLICE_LITERAL("azAZ09-._~"), PERCENT_UNRESERVED, "azAZ09-._~"},
        {SLICE_LITERAL("a~ +@/%"), PERCENT_FORM, "a%7E%20%2B%40%2F%25"},
        {SLICE_LITERAL("aA@"), "a@", "a%41@"},
        {SLICE_LITERAL("\0\xc3\xa4\xff"), PERCENT_UNRESERVED, "%00%C3%A4%FF"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct buf out = {0};
        percent_encode(cases[i].text, cases[i].keep, &out);
        buf_append_byte(&out, 0);
        assert_string_equal((const char *)buf_slice(&out).p, cases[i].encoded);
        buf_close(&out);
    }
}

static void malformed_escapes_are_copied_and_reported(void **state)
{
    static const struct {
        const char *text, *decoded;
        bool well_formed;
    } cases[] = {
        {"", "", true},          {"a+b", "a+b", true},    {"%41%6a%6A", "Ajj", true}, {"%2541", "%41", true},
        {"%", "%", false},       {"a%4", "a%4", false},   {"%4g", "%4g", false},      {"%g4", "%g4", false},
        {"%%41b", "%Ab", false}, {"%4%41", "%4A", false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct buf out = {0};
        buf_append_byte(&out, '>');
        assert_int_equal(percent_decode_append(slice_str(cases[i].text), &out), cases[i].well_formed);
        assert_true(slice_eq(slice_from(buf_slice(&out), 1), slice_str(cases[i].decoded)));
        buf_close(&out);
    }
}

static void an_escape_ends_with_the_slice(void **state)
{
    uint8_t out[2];
    size_t n;
    (void)state;
    assert_false(percent_decode(slice_make("%41", 2), out, &n));
    assert_int_equal(n, 2);
}

static void every_byte_is_decoded_in_place(void **state)
{
    uint8_t all[256];
    struct buf text = {0};
    size_t n;
    (void)state;
    for (size_t i = 0; i < sizeof all; i++)
        all[i] = (uint8_t)i;
    percent_encode(slice_make(all, sizeof all), PERCENT_UNRESERVED, &text);
    assert_int_equal(buf_len(&text), 66 + 190 * 3);
    assert_true(percent_decode(buf_slice(&text), text.base, &n));
    assert_int_equal(n, sizeof all);
    assert_memory_equal(text.base, all, n);
    buf_close(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_given_characters_stay),
        cmocka_unit_test(malformed_escapes_are_copied_and_reported),
        cmocka_unit_test(an_escape_ends_with_the_slice),
        cmocka_unit_test(every_byte_is_decoded_in_place),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
