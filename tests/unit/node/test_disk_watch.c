/* Early warnings about the disk, in simulated time. */
#include "node/monitor/disk_watch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void expect(struct disk_watch *w, unsigned minute, uint64_t corrupt, uint64_t free_bytes, const char *codes)
{
    struct member_problems found = {0};
    disk_watch_tick(w, (int64_t)minute * 60000, corrupt, free_bytes, &found);
    assert_string_equal(found.codes, codes);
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(corruption_is_reported_for_an_hour),
        cmocka_unit_test(steady_growth_is_reported_until_there_is_space),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
