/* Comparison functions. */
#include "base/order.h"
#include "base/slice.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void ascending_check(int (*order)(const void *a, const void *b), const void *array, size_t bytes, size_t size)
{
    for (size_t a = 0; a < bytes; a += size)
        for (size_t b = 0; b < bytes; b += size) {
            const int result = order((const char *)array + a, (const char *)array + b);
            assert_int_equal(result < 0, a < b);
            assert_int_equal(result > 0, a > b);
        }
}

static void orders_ascend(void **state)
{
    (void)state;
    const uint32_t small[] = {0, 1, 256, UINT32_C(1) << 31, UINT32_MAX};
    const uint64_t large[] = {0, 1, UINT64_C(1) << 32, UINT64_C(1) << 63, UINT64_MAX};
    const struct slice slices[] = {
        {0}, SLICE_LITERAL("a"), SLICE_LITERAL("a\0"), SLICE_LITERAL("b"), SLICE_LITERAL("\xff")};
    const char *const strings[] = {"", "B", "a", "ab", "\xff"};
    const int64_t signed_numbers[] = {INT64_MIN, -1, 0, INT64_MAX};
    const uint8_t packed[][8] = {{0}, {255}, {0, 1}, {[7] = 128}};
    const char names[][3] = {"", "B", "a", "ab"};
    ascending_check(order_i64, signed_numbers, sizeof signed_numbers, sizeof signed_numbers[0]);
    ascending_check(order_le64, packed, sizeof packed, sizeof packed[0]);
    ascending_check(order_chars, names, sizeof names, sizeof names[0]);
    ascending_check(order_u32, small, sizeof small, sizeof small[0]);
    ascending_check(order_u64, large, sizeof large, sizeof large[0]);
    ascending_check(order_slice, slices, sizeof slices, sizeof slices[0]);
    ascending_check(order_string, (const void *)strings, sizeof strings, sizeof strings[0]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(orders_ascend)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
