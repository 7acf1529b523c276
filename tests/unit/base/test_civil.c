/* Civil dates, compared with the C library. */
#include "base/civil.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <time.h>

#include <cmocka.h>

enum { DAY_S = 86400 };

static void day_check(int64_t day)
{
    struct tm tm;
    assert_non_null(gmtime_r(&(time_t){day * DAY_S}, &tm));
    const struct civil_date date = civil_date_of_day(day);
    assert_int_equal(date.year, tm.tm_year + 1900);
    assert_int_equal(date.month, tm.tm_mon + 1);
    assert_int_equal(date.day, tm.tm_mday);
    assert_int_equal(civil_day_of_date(date), day);
}

static void days_agree_with_gmtime(void **state)
{
    (void)state;
    for (int64_t day = -900000; day < 200000; day++) /* from before the year -400 until after 2500 */
        day_check(day);
    for (int64_t day = INT32_MIN; day <= INT32_MAX; day += 100003)
        day_check(day);
}

static int64_t timegm_day(int year, int month, int day)
{
    return timegm(&(struct tm){.tm_year = year - 1900, .tm_mon = month - 1, .tm_mday = day}) / DAY_S;
}

static void months_agree_with_timegm(void **state)
{
    (void)state;
    for (int year = -401; year <= 10000; year++)
        for (int month = 1; month <= 12; month++) {
            assert_int_equal(civil_month_length(year, month),
                             timegm_day(year, month + 1, 1) - timegm_day(year, month, 1));
            assert_int_equal(civil_day_of_date((struct civil_date){year, month, 0}), timegm_day(year, month, 0));
            assert_int_equal(civil_day_of_date((struct civil_date){year, month, 32}), timegm_day(year, month, 32));
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(days_agree_with_gmtime),
                                       cmocka_unit_test(months_agree_with_timegm)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
