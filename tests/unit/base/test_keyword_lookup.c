/* keyword_lookup against the linear search of a keyword table. */
#include "base/buf.h"
#include "base/keyword_lookup.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { PREFIX = 96, NAME_SIZE = 128 };

/* 100 bytes, of which only the last four tell names of one letter apart. */
static struct slice name_make(char out[NAME_SIZE], char letter, unsigned number)
{
    memset(out, letter, PREFIX);
    snprintf(out + PREFIX, NAME_SIZE - PREFIX, "%04u", number);
    return slice_str(out);
}

static void finds_what_the_table_finds(void **state)
{
    struct arena arena = {0};
    struct buf packed = {0};
    struct keyword_table table;
    struct keyword_lookup lookup;
    char text[NAME_SIZE];
    (void)state;
    for (unsigned slot = 0; slot < KEYWORDS_MAX; slot++) { /* unsorted, and the last names repeat the first */
        struct slice name = name_make(text, slot % 2 ? 'a' : 'A', slot * 7 % 1000);
        buf_append_byte(&packed, (uint8_t)name.n);
        buf_append_slice(&packed, name);
    }
    assert_true(keyword_table_init(&table, buf_slice(&packed)));
    keyword_lookup_init(&lookup, &arena, &table);
    for (unsigned i = 0; i < 1010; i++) {
        struct slice name = name_make(text, 'A', i);
        assert_int_equal(keyword_lookup_find(&lookup, name), keyword_table_find(&table, name));
        assert_int_equal(keyword_lookup_find(&lookup, name) < KEYWORDS_MAX, i < 1000);
    }
    assert_int_equal(keyword_lookup_find(&lookup, slice_make(text, PREFIX)), KEYWORDS_MAX);
    assert_int_equal(keyword_lookup_find(&lookup, buf_slice(&packed)), KEYWORDS_MAX);
    buf_close(&packed);
    arena_close(&arena);
}

static void replaced_names_are_gone(void **state)
{
    struct arena arena = {0};
    struct keyword_lookup lookup = {.arena = &arena};
    char text[NAME_SIZE];
    (void)state;
    assert_int_equal(keyword_lookup_find(&lookup, SLICE_LITERAL("a")), KEYWORDS_MAX);
    for (unsigned slot = 0; slot < KEYWORDS_MAX; slot++)
        keyword_lookup_put(&lookup, slot, name_make(text, 'm', KEYWORDS_MAX - slot));
    for (unsigned slot = 0; slot < KEYWORDS_MAX; slot += 3)
        keyword_lookup_put(&lookup, slot, name_make(text, slot % 2 ? 'A' : 'Z', slot));
    for (unsigned slot = 0; slot < KEYWORDS_MAX; slot++) {
        unsigned by_old = keyword_lookup_find(&lookup, name_make(text, 'm', KEYWORDS_MAX - slot));
        unsigned by_new = keyword_lookup_find(&lookup, name_make(text, slot % 2 ? 'a' : 'z', slot));
        assert_int_equal(slot % 3 ? by_old : by_new, slot);
        assert_int_equal(slot % 3 ? by_new : by_old, KEYWORDS_MAX);
    }
    arena_close(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(finds_what_the_table_finds),
                                       cmocka_unit_test(replaced_names_are_gone)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
