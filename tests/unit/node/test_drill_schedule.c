/* When a scheduled failover drill is due. */
#include "node/operations/drill/record.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { TODAY = 20000, HOUR = 3 };

static void due_once_in_its_hour(void **state)
{
    static const struct {
        int started_day, hour, every_days;
        bool is_due;
    } cases[] = {
        {0, HOUR, 7, true},           {0, HOUR, 0, false},        {0, HOUR - 1, 7, false},
        {0, HOUR + 1, 7, false},      {TODAY, HOUR, 1, false},    {TODAY - 1, HOUR, 1, true},
        {TODAY - 6, HOUR, 7, false},  {TODAY - 7, HOUR, 7, true}, {TODAY + 1, HOUR, 7, false}, /* another time zone */
        {TODAY + 900, HOUR, 7, true},                                                          /* a wrong clock */
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        json_t *schedule = json_pack("{s:i}", "started_day", cases[i].started_day);
        const int64_t last_s = (int64_t)TODAY * DRILL_DAY_S + (int64_t)(cases[i].hour + 1) * DRILL_HOUR_S - 1;
        assert_int_equal(drill_is_due(schedule, last_s, cases[i].every_days, HOUR), cases[i].is_due);
        json_decref(schedule);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(due_once_in_its_hour)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
