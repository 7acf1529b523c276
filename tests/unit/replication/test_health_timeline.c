/* The timeline that turns a log index into a lag: lookups, and its error once it is full. */
#include "replication/health/timeline.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { STEP_MS = 200 };

static void point_add(struct timeline *t, uint64_t index, int64_t ms)
{
    timeline_add(t, &(struct timeline_point){.index = index, .ms = ms, .messages = 2 * index, .bytes = 1000 * index});
}

static void finds_the_points_around_an_index(void **state)
{
    static const struct {
        uint64_t index, at, after; /* after 0: none */
    } rows[] = {{0, 10, 10}, {9, 10, 10}, {10, 10, 20}, {19, 10, 20}, {20, 20, 30}, {30, 30, 0}, {UINT64_MAX, 30, 0}};
    struct timeline t = {0};
    (void)state;
    assert_null(timeline_after(&t, 0));
    for (uint64_t index = 10; index <= 30; index += 10)
        point_add(&t, index, (int64_t)index);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct timeline_point *after = timeline_after(&t, rows[i].index);
        assert_int_equal(timeline_at(&t, rows[i].index)->index, rows[i].at);
        assert_int_equal(after ? after->index : 0, rows[i].after);
    }
}

/* An idle log must not make its last change look recent. */
static void keeps_the_first_time_of_an_index(void **state)
{
    struct timeline t = {0};
    (void)state;
    point_add(&t, 5, 100);
    point_add(&t, 5, 200);
    point_add(&t, 4, 300);
    assert_int_equal(t.n, 1);
    assert_int_equal(timeline_after(&t, 4)->ms, 100);
}

static void error_stays_within_five_percent_of_the_age(void **state)
{
    enum { LAST = 2 * 3600 * 1000 / STEP_MS };
    struct timeline t = {0};
    (void)state;
    for (uint64_t index = 1; index <= LAST; index++)
        point_add(&t, index, (int64_t)index * STEP_MS);
    assert_int_equal(t.n, TIMELINE_POINTS);
    assert_int_equal(timeline_after(&t, 0)->index, 1);
    assert_int_equal(timeline_at(&t, LAST)->index, LAST);
    for (uint64_t index = 1; index < LAST; index++) {
        const struct timeline_point *at = timeline_at(&t, index);
        const struct timeline_point *after = timeline_after(&t, index);
        assert_in_range(index, at->index, after->index - 1);
        assert_in_range(after->index - at->index, 1, 1 + (LAST - index) / 20);
        assert_int_equal(at->ms, at->index * STEP_MS);
        assert_int_equal(at->messages, 2 * at->index);
        assert_int_equal(at->bytes, 1000 * at->index);
    }
}

static void fills_up_within_one_millisecond(void **state)
{
    struct timeline t = {0};
    const uint64_t last = 2 * (uint64_t)TIMELINE_POINTS;
    (void)state;
    for (uint64_t index = 1; index <= last; index++)
        point_add(&t, index, 7);
    assert_int_equal(t.n, TIMELINE_POINTS);
    assert_int_equal(timeline_after(&t, 0)->index, 1);
    assert_int_equal(timeline_at(&t, last)->index, last);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(finds_the_points_around_an_index),
        cmocka_unit_test(keeps_the_first_time_of_an_index),
        cmocka_unit_test(error_stays_within_five_percent_of_the_age),
        cmocka_unit_test(fills_up_within_one_millisecond),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
