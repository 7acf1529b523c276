/* Early warnings about the disk, in simulated time. */
#include "node/operations/monitor/disk_usage.h"
#include "tests/unit/node/support_conditions.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void expect(struct disk_watch *w, unsigned minute, uint64_t corrupt, uint64_t free_bytes, const char *codes)
{
    struct conditions found = {0};
    disk_watch_tick(w, (int64_t)minute * 60000, corrupt, free_bytes, &found);
    conditions_expect(&found, codes);
}

static void corruption_is_reported_for_an_hour(void **state)
{
    struct disk_watch w = {0};
    (void)state;
    expect(&w, 0, 0, 1, "");
    expect(&w, 1, 2, 1, "disk-corrupt");
    expect(&w, 60, 2, 1, "disk-corrupt");
    expect(&w, 61, 2, 1, "");
}

static void steady_growth_is_reported_until_there_is_space(void **state)
{
    struct disk_watch w = {0};
    (void)state;
    for (unsigned hour = 0; hour < 200; hour++)
        expect(&w, hour * 60, 0, 200 - hour, 200 - hour < 3 * 23 ? "disk-filling" : "");
    expect(&w, 199 * 60 + 1, 0, 100, "");
}

static void the_scarcer_of_bytes_and_inodes_decides(void **state)
{
    const int64_t hour_ms = 3600000;
    struct disk_watch w = {0}, uncounted = {0};
    (void)state;
    for (unsigned hour = 0; hour < 200; hour++) {
        disk_watch_inodes(&w, hour * hour_ms, 200 - hour);
        expect(&w, hour * 60, 0, 1000 - hour, 200 - hour < 3 * 23 ? "disk-filling" : "");
        assert_int_equal(disk_watch_full_in_ms(&w, hour * hour_ms), hour ? (200 - hour) * hour_ms : INT64_MAX);
        disk_watch_inodes(&uncounted, hour * hour_ms, UINT64_MAX);
        expect(&uncounted, hour * 60, 0, 1000 - hour, "");
        assert_int_equal(disk_watch_full_in_ms(&uncounted, hour * hour_ms), hour ? (1000 - hour) * hour_ms : INT64_MAX);
    }
    expect(&uncounted, 200 * 60, 0, 1000, "");
    assert_int_equal(disk_watch_full_in_ms(&uncounted, 200 * hour_ms), INT64_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(corruption_is_reported_for_an_hour),
        cmocka_unit_test(steady_growth_is_reported_until_there_is_space),
        cmocka_unit_test(the_scarcer_of_bytes_and_inodes_decides),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
