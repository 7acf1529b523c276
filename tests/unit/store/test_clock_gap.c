/* How clock gaps are recorded, and what they say about a stamp. */
#include "store/clock_gap.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define HOUR INT64_C(3600000)
#define DAY (24 * HOUR)
#define START (20000 * DAY)
#define JUMP (40 * DAY)
#define LAG (JUMP + 2000)

static void test_stamps(void **state)
{
    static const struct {
        int64_t end, stamp, now, lag, ignored, credit;
    } rows[] = {
        {0, -HOUR, DAY, 0, JUMP, 0}, /* before a jump that lasts */
        {0, -1, DAY, LAG, JUMP, 0},  /* possibly between the jump and its record */
        {0, HOUR, DAY, LAG, 0, 0},   /* during it */
        {0, -HOUR, JUMP, 0, 0, 0},   /* confirmed, but the end is not recorded yet */
        {0, HOUR, JUMP + DAY, LAG, 0, LAG},
        {JUMP + DAY, HOUR, 2 * JUMP, LAG, 0, LAG}, /* confirmed */
        {JUMP + DAY, JUMP + 2 * DAY, 2 * JUMP, 0, 0, 0},
        {3 * HOUR, HOUR, DAY, 2 * HOUR, 0, 2 * HOUR}, /* corrected */
        {3 * HOUR, -HOUR, DAY, 0, 0, 0},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct clock_gaps g = {0};
        const int64_t stamp = START + rows[i].stamp, now = START + rows[i].now;
        assert_true(clock_gaps_update(&g, START, JUMP));
        assert_true(rows[i].end == 0 || clock_gaps_update(&g, START + rows[i].end, 0));
        assert_int_equal(clock_gaps_latest_ms(&g, stamp) - stamp, rows[i].lag);
        assert_int_equal(clock_gaps_ignored_ms(&g, stamp, now), rows[i].ignored);
        assert_int_equal(clock_gaps_credit_ms(&g, stamp, now), rows[i].credit);
        assert_int_equal(clock_gaps_latest_ms(&g, INT64_MAX), INT64_MAX);
    }
}

static void test_cover(void **state)
{
    struct clock_gaps g = {0};
    (void)state;
    assert_true(clock_gaps_cover(&g, 0) && clock_gaps_cover(&g, -JUMP));
    assert_false(clock_gaps_cover(&g, JUMP));
    clock_gaps_update(&g, START, JUMP);
    assert_true(clock_gaps_cover(&g, JUMP));
    assert_false(clock_gaps_cover(&g, JUMP + HOUR));
    clock_gaps_update(&g, START + HOUR, 0);
    assert_false(clock_gaps_cover(&g, JUMP));
}

static void test_record(void **state)
{
    struct clock_gaps g = clock_gaps_parse(SLICE_LITERAL("1 2 3 4 5 6 x"));
    struct buf text = {0};
    (void)state;
    assert_false(clock_gaps_update(&g, 10, 0));
    assert_false(clock_gaps_update(&g, 10, -HOUR));
    assert_true(clock_gaps_update(&g, 10, HOUR));
    assert_false(clock_gaps_update(&g, 20, HOUR + 100));
    assert_true(clock_gaps_update(&g, 30, DAY));
    clock_gaps_write(&g, &text);
    assert_true(slice_eq(buf_slice(&text), SLICE_LITERAL("10 30 0 86400000 1 2 3 4")));
    buf_close(&text);
    for (int64_t i = 0; i < 40; i++)
        assert_true(clock_gaps_update(&g, 100 + i, i % 2 * HOUR));
    assert_int_equal(g.n, CLOCK_GAPS_MAX);
    assert_int_equal(g.all[0].from_ms, 139);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_stamps), cmocka_unit_test(test_cover),
                                       cmocka_unit_test(test_record)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
