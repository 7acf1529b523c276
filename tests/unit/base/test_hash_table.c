/* The hash table, compared with an array. */
#include "base/hash_table.h"
#include "tests/unit/support_dice.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { KEYS = 5000 };

static int values[KEYS];

/* In memory that the next call overwrites, so the table must copy it. */
static struct slice key_of(uint64_t number)
{
    static uint64_t key;
    key = number;
    return slice_make(&key, sizeof key);
}

static void agrees_with_array(void **state)
{
    (void)state;
    static int *expected[KEYS];
    struct hash_table t = {0};
    uint64_t seed = 1;
    for (unsigned i = 0; i < 20 * KEYS; i++) {
        const uint64_t k = dice(&seed, KEYS);
        assert_ptr_equal(hash_table_get(&t, key_of(k)), expected[k]);
        expected[k] = dice(&seed, 3) ? &values[dice(&seed, KEYS)] : NULL;
        if (expected[k])
            hash_table_put(&t, key_of(k), expected[k]);
        else
            hash_table_remove(&t, key_of(k));
    }
    hash_table_close(&t, NULL);
    assert_null(t.entries);
}

static void iterates_in_order_of_insertion_while_removing(void **state)
{
    (void)state;
    struct hash_table t = {0};
    for (unsigned i = 0; i < KEYS; i++)
        hash_table_put(&t, key_of(i), &values[i]);
    struct hash_table_cursor c = hash_table_begin(&t);
    for (unsigned i = 0; i < KEYS; i++) {
        assert_ptr_equal(hash_table_next(&c), &values[i]);
        hash_table_remove(&t, key_of(i));
    }
    assert_null(hash_table_next(&c));
    assert_null(t.entries);
}

static void count(void *value)
{
    ++*(int *)value;
}

static void empty_key_and_prefix_are_distinct(void **state)
{
    (void)state;
    int empty = 0, prefix = 0, whole = 0;
    struct hash_table t = {0};
    hash_table_put(&t, slice_str(NULL), &empty);
    hash_table_put(&t, SLICE_LITERAL("a"), &prefix);
    hash_table_put(&t, SLICE_LITERAL("a\0"), &whole);
    assert_ptr_equal(hash_table_get(&t, slice_str("")), &empty);
    assert_ptr_equal(hash_table_get(&t, slice_str(NULL)), &empty);
    assert_ptr_equal(hash_table_get(&t, slice_str("a")), &prefix);
    hash_table_close(&t, count);
    assert_true(empty == 1 && prefix == 1 && whole == 1);
    assert_null(hash_table_get(&t, slice_str("a")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(agrees_with_array),
        cmocka_unit_test(iterates_in_order_of_insertion_while_removing),
        cmocka_unit_test(empty_key_and_prefix_are_distinct),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
