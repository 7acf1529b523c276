#include "base/number_map.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void keys_survive_growth(void **state)
{
    (void)state;
    enum { N = 5000 };
    struct number_map m = {0};
    uint64_t value = 0;
    assert_false(number_map_get(&m, 1, &value));
    for (uint64_t i = 1; i <= N; i++)
        assert_true(number_map_add(&m, i << 40, i));
    for (uint64_t i = 1; i <= N; i++) {
        assert_false(number_map_add(&m, i << 40, 0));
        assert_true(number_map_get(&m, i << 40, &value));
        assert_int_equal(value, i);
        assert_false(number_map_get(&m, i, NULL));
    }
    assert_int_equal(m.n, N);
    number_map_close(&m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(keys_survive_growth)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
