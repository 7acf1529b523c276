/* The cache of compiled scripts, and the scripts that the operator's settings become. */
#include "node/transport/delivery/sieve/operator.h"
#include "protocol/sieve/cache.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct sieve_script *compiled(struct slice source)
{
    struct sieve_script *script;
    struct sieve_error error;
    assert_int_equal(sieve_compile(source, &script, &error), 0);
    return script;
}

static bool has(struct lru *c, uint64_t version)
{
    struct sieve_script *script = sieve_cache_get(c, version);
    bool found = script != NULL;
    sieve_script_unref(&script);
    return found;
}

static void test_least_recently_used_is_evicted(void **state)
{
    (void)state;
    struct sieve_script *script = compiled(SLICE_LITERAL("keep;"));
    struct lru cache, *c = &cache;
    sieve_cache_init(c, SIZE_MAX);
    sieve_cache_put(c, 1, script);
    sieve_cache_put(c, 1, script);
    size_t one = lru_weight(c);
    lru_close(c);

    sieve_cache_init(c, 2 * one);
    sieve_cache_put(c, 1, script);
    sieve_cache_put(c, 2, script);
    assert_true(has(c, 1));
    sieve_cache_put(c, 3, script);
    assert_true(has(c, 1) && !has(c, 2) && has(c, 3));
    assert_int_equal(lru_weight(c), 2 * one);
    lru_close(c);

    sieve_cache_init(c, one - 1);
    sieve_cache_put(c, 1, script);
    assert_false(has(c, 1));
    lru_close(c);
    sieve_script_unref(&script);
}

static void test_vacation_text_stays_text(void **state)
{
    (void)state;
    const struct store_vacation vacation = {.subject = SLICE_LITERAL("\"Away\\"),
                                            .text = SLICE_LITERAL("a\"; redirect \"x@example.org\";\n.\n"),
                                            .from_ms = 10,
                                            .until_ms = 20,
                                            .interval_s = 60};
    struct buf source = {0};
    sieve_operator_vacation_write(&vacation, &source);
    struct sieve_script *script = compiled(buf_slice(&source));
    assert_int_equal(sieve_script_needs(script), SIEVE_NEEDS_VACATION);
    assert_false(sieve_operator_vacation_active(&vacation, 9));
    assert_true(sieve_operator_vacation_active(&vacation, 10));
    assert_false(sieve_operator_vacation_active(&vacation, 20));
    sieve_script_unref(&script);
    buf_close(&source);
}

static void test_forward_names_each_target(void **state)
{
    (void)state;
    const struct store_forward forward = {.targets = SLICE_LITERAL("a@example.org\0b@example.org\0"), .keep = true};
    struct buf source = {0};
    size_t count;
    sieve_operator_forward_write(&forward, &source);
    struct sieve_script *script = compiled(buf_slice(&source));
    const struct sieve_reference *targets = sieve_script_references(script, &count);
    assert_int_equal(count, 2);
    assert_true(targets[1].copy && slice_eq(targets[1].value, SLICE_LITERAL("b@example.org")));
    sieve_script_unref(&script);
    buf_close(&source);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_least_recently_used_is_evicted),
        cmocka_unit_test(test_vacation_text_stays_text),
        cmocka_unit_test(test_forward_names_each_target),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
