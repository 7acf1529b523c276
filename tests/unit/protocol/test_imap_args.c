/* IMAP arguments that break the grammar but have only one meaning. */
#include "protocol/imap/args.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* Reads strings and lists of them, and writes them back in the strict form. */
static void values_copy(struct imap_args *a, struct buf *out)
{
    for (bool more = true; more;) {
        if (imap_args_try(a, '(')) {
            buf_append_byte(out, '(');
            if (imap_args_peek(a) != ')')
                values_copy(a, out);
            imap_args_char(a, ')');
            buf_append_byte(out, ')');
        } else {
            imap_write_astring(out, imap_args_astring(a));
        }
        more = imap_args_try(a, ' ');
        buf_append_str(out, more ? " " : "");
    }
}

static void spaces_and_strings(void **state)
{
    static const struct {
        const char *in, *strict; /* "!": refused */
    } cases[] = {
        {"a   b  ", "a b"},
        {"(  a  ( ) ( b ) ) ", "(a () (b))"},
        {"(a)(b)c", "(a) (b) c"},
        {"\"a\"b", "a b"},
        {"\" a \" {2}\r\nb ", "\" a \" \"b \""},
        {"100% a*b c\\d", "\"100%\" \"a*b\" \"c\\\\d\""},
        {"\"a\\.b\"", "a.b"},
        {"a\tb", "!"},
        {"a\"b\"", "!"},
        {"a )", "!"},
        {"( a ", "!"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct arena arena = {0};
        struct imap_args a = {.in = slice_str(cases[i].in), .arena = &arena};
        struct buf out = {0};
        values_copy(&a, &out);
        buf_append_byte(&out, 0);
        assert_string_equal(imap_args_end(&a) ? (const char *)buf_slice(&out).p : "!", cases[i].strict);
        buf_close(&out);
        arena_close(&arena);
    }
}

static void comma_after_set(void **state)
{
    struct arena arena = {0};
    struct imap_args a = {.in = SLICE_LITERAL("1,3, FLAGS"), .arena = &arena, .ranges_max = 9};
    struct imap_set set;

    (void)state;
    assert_true(imap_args_set(&a, &set) && imap_args_space(&a) && imap_args_word(&a, "FLAGS"));
    assert_int_equal(set.n, 2);
    arena_close(&arena);
}

static void space_inside_set(void **state)
{
    static const char *const cases[] = {"5, 6, 7", "5,6,  7:9 SEEN", "5, *"};

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct arena arena = {0};
        struct imap_args a = {.in = slice_str(cases[i]), .arena = &arena, .ranges_max = 9};
        struct imap_set set;
        assert_false(imap_args_set(&a, &set));
        assert_string_equal(a.error, "Space after a comma in a sequence set");
        arena_close(&arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(spaces_and_strings), cmocka_unit_test(comma_after_set),
                                       cmocka_unit_test(space_inside_set)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
