/* The LRU cache: eviction, replacement, ranges and references. */
#include "base/lru.h"
#include "base/mem.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct lru cache;
static struct bytes *a, *b;

static int setup(void **state)
{
    (void)state;
    a = bytes_new(1);
    b = bytes_new(1);
    lru_init(&cache, (struct lru_config){.values = &lru_bytes, .weight_max = 100, .count_max = 4});
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    lru_close(&cache);
    assert_int_equal(a->refs, 1);
    assert_int_equal(b->refs, 1);
    bytes_unref(&a);
    bytes_unref(&b);
    return 0;
}

/* All of these keys are in one chain. */
static struct lru_key named(uint64_t name)
{
    return lru_key_of(0, name, 0, 0);
}

static const struct bytes *lookup(struct lru_key key)
{
    struct bytes *value = lru_get(&cache, key, NULL);
    const struct bytes *found = value;
    bytes_unref(&value);
    return found;
}

static void weight_evicts_the_least_recently_used(void **state)
{
    (void)state;
    lru_add(&cache, named(1), a, 40);
    lru_add(&cache, named(2), a, 30);
    lru_add(&cache, named(3), a, 30);
    assert_int_equal(lru_weight(&cache), 100);
    assert_non_null(lookup(named(1)));
    lru_add(&cache, named(4), b, 31);
    assert_int_equal(lru_weight(&cache), 71);
    assert_null(lookup(named(2)));
    assert_null(lookup(named(3)));
    lru_add(&cache, named(5), b, 101);
    assert_null(lookup(named(5)));
    assert_ptr_equal(lookup(named(1)), a);
    assert_ptr_equal(lookup(named(4)), b);
}

static void the_count_is_bounded(void **state)
{
    (void)state;
    for (uint64_t i = 0; i < 10; i++)
        lru_add(&cache, lru_key_of(i, 0, 0, 0), a, 1);
    for (uint64_t i = 0; i < 10; i++)
        assert_ptr_equal(lookup(lru_key_of(i, 0, 0, 0)), i < 6 ? NULL : a);
    assert_int_equal(a->refs, 1 + 4);
}

static void add_keeps_a_match_and_set_replaces_it(void **state)
{
    struct lru_key other_kind = named(1);
    (void)state;
    other_kind.kind = 1;
    lru_add(&cache, other_kind, a, 10);
    lru_add(&cache, named(1), a, 80);
    lru_add(&cache, named(1), b, 20);
    assert_ptr_equal(lookup(named(1)), a);
    lru_set(&cache, named(1), b, 90);
    assert_ptr_equal(lookup(named(1)), b);
    assert_ptr_equal(lookup(other_kind), a);
    assert_int_equal(lru_weight(&cache), 100);
}

static void a_lookup_needs_its_whole_range(void **state)
{
    uint64_t first = 0;
    (void)state;
    lru_add(&cache, lru_key_of(1, 0, 10, 19), a, 1);
    lru_add(&cache, lru_key_of(1, 0, 15, 29), b, 1);
    assert_null(lookup(lru_key_of(1, 0, 9, 10)));
    assert_null(lookup(lru_key_of(1, 0, 14, 20)));
    assert_null(lookup(lru_key_of(1, 0, 29, 30)));
    assert_ptr_equal(lookup(lru_key_of(1, 0, 15, 19)), b);
    assert_ptr_equal(lookup(lru_key_of(1, 0, 10, 19)), a);
    struct bytes *value = lru_get(&cache, lru_key_of(1, 0, 15, 19), &first);
    assert_ptr_equal(value, a);
    assert_int_equal(first, 10);
    assert_int_equal(a->refs, 3);
    bytes_unref(&value);
}

static void remove_takes_overlapping_ranges(void **state)
{
    (void)state;
    lru_add(&cache, lru_key_of(1, 0, 0, 9), a, 1);
    lru_add(&cache, lru_key_of(1, 0, 10, 19), a, 2);
    lru_add(&cache, lru_key_of(1, 0, 20, 29), a, 4);
    lru_add(&cache, lru_key_of(1, 1, 0, 29), b, 8);
    lru_remove(&cache, lru_key_of(1, 0, 9, 10));
    assert_int_equal(lru_weight(&cache), 4 + 8);
    lru_remove(&cache, lru_key_of(1, 0, 0, UINT64_MAX));
    assert_int_equal(lru_weight(&cache), 8);
    assert_int_equal(a->refs, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(weight_evicts_the_least_recently_used, setup, teardown),
        cmocka_unit_test_setup_teardown(the_count_is_bounded, setup, teardown),
        cmocka_unit_test_setup_teardown(add_keeps_a_match_and_set_replaces_it, setup, teardown),
        cmocka_unit_test_setup_teardown(a_lookup_needs_its_whole_range, setup, teardown),
        cmocka_unit_test_setup_teardown(remove_takes_overlapping_ranges, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
