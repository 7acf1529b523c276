/* Splitting text at a separator. */
#include "base/split.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void takes_one_field(void **state)
{
    (void)state;
    static const struct {
        const char *text, *field, *rest;
    } cases[] = {{"a,b,c", "a", "b,c"}, {",a", "", "a"}, {"a,,b", "a", ",b"}, {"a,", "a", ""},
                 {" a ", " a ", ""},    {"", "", ""},    {NULL, "", ""}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct slice rest = slice_str(cases[i].text);
        assert_true(slice_eq(split_next(&rest, ','), slice_str(cases[i].field)));
        assert_true(slice_eq(rest, slice_str(cases[i].rest)));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(takes_one_field)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
