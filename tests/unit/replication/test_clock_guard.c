/* Which movements of the clocks trusted time follows. */
#include "replication/core/clock_guard.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MINUTE INT64_C(60000)
#define HOUR (60 * MINUTE)
#define DAY (24 * HOUR)
#define START (20000 * DAY)

static void test_movements(void **state)
{
    static const struct {
        bool resumed;
        int64_t clocks[3]; /* like the next two: ahead of the start */
        int64_t trusted;
        int64_t date;
    } rows[] = {
        {false, {0, 0, HOUR}, HOUR, HOUR},
        {false, {0, 0, -HOUR}, -HOUR, -HOUR},
        {false, {0, 0, 2 * HOUR}, 0, 2 * HOUR},
        {false, {0, 0, -2 * HOUR}, 0, 0},
        {false, {0, 0, 31 * DAY}, 0, 0},
        {false, {900 * DAY, -900 * DAY, MINUTE}, MINUTE, MINUTE},
        {false, {40 * MINUTE, 80 * MINUTE, 120 * MINUTE}, 40 * MINUTE, 120 * MINUTE},
        {false, {-40 * MINUTE, -80 * MINUTE, -90 * MINUTE}, -40 * MINUTE, -40 * MINUTE},
        {true, {DAY, DAY, DAY}, DAY, DAY},
        {true, {7 * DAY, 7 * DAY, 7 * DAY}, 0, 7 * DAY},
        {true, {900 * DAY, -900 * DAY, 5 * HOUR}, 5 * HOUR, 5 * HOUR},
        {true, {0, 0, 5 * HOUR}, 0, 5 * HOUR},
        {true, {8 * HOUR, 0, 0}, 0, 0},
        {true, {8 * HOUR, 0, 8 * HOUR}, 0, 8 * HOUR},
        {true, {8 * HOUR, 0, -8 * HOUR}, 0, 0},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct clock_guard g;
        (rows[i].resumed ? clock_guard_resume : clock_guard_set)(&g, START, 0);
        for (int64_t k = 0; k < 3; k++)
            clock_guard_observe(&g, START + rows[i].clocks[k] + k * 1000, k * 1000, HOUR);
        assert_int_equal(g.offset_ms - START, rows[i].trusted);
        assert_int_equal(g.jump_ms, rows[i].clocks[2] - rows[i].trusted);
        assert_int_equal(clock_guard_date_offset(&g) - START, rows[i].date);
    }
}

static void test_drift_is_no_jump(void **state)
{
    struct clock_guard g = {0};
    (void)state;
    for (int64_t steady = 0; steady < 30 * DAY; steady += MINUTE / 2) {
        clock_guard_observe(&g, START + steady + steady / 100, steady, HOUR);
        assert_int_equal(g.offset_ms, START + steady / 100);
    }
}

static void test_no_limit(void **state)
{
    struct clock_guard g;
    (void)state;
    clock_guard_set(&g, START, 0);
    clock_guard_observe(&g, 2 * START, 0, 0);
    assert_int_equal(g.offset_ms, 2 * START);
}

static void test_wire_format(void **state)
{
    static const char golden[] = "\3\17\0\0\0\0\0\0\0\376\377\377\377\377\377\377\377\3\0\0\0\0\0\0\0\4\0\0\0\0\0\0\0";
    struct reader in = {.in = slice_make(golden, sizeof golden - 1)};
    struct buf out = {0};
    (void)state;
    const struct clock_guard g = clock_guard_read(&in, 5);
    assert_true(g.known && g.resumed && g.offset_ms == 10 && g.jump_ms == -2 && g.stepped_ms == 3 &&
                g.downtime_ms == 4);
    clock_guard_write(&g, 5, &out);
    assert_true(slice_eq(buf_slice(&out), slice_make(golden, sizeof golden - 1)));
    buf_close(&out);
    for (size_t n = 0; n < sizeof golden - 1; n++) {
        in = (struct reader){.in = slice_make(golden, n)};
        assert_false(clock_guard_read(&in, 5).known);
        assert_true(in.failed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_movements), cmocka_unit_test(test_drift_is_no_jump),
                                       cmocka_unit_test(test_no_limit), cmocka_unit_test(test_wire_format)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
