/* After Howard Hinnant, "chrono-Compatible Low-Level Date Algorithms". Years begin in March here, which puts the leap day last. */
#include "base/civil.h"

enum {
    ERA_DAYS = 146097,        /* 400 years */
    DAYS_BEFORE_1970 = 719468 /* from 0000-03-01 */
};

int64_t civil_day_of_date(struct civil_date date)
{
    const int64_t year = (int64_t)date.year - (date.month <= 2), month = date.month + (date.month > 2 ? -3 : 9);
    const int64_t era = (year >= 0 ? year : year - 399) / 400, year_of_era = year - era * 400;
    const int64_t day_of_year = (153 * month + 2) / 5 + date.day - 1;
    return era * ERA_DAYS + year_of_era * 365 + year_of_era / 4 - year_of_era / 100 + day_of_year - DAYS_BEFORE_1970;
}

struct civil_date civil_date_of_day(int64_t day)
{
    day += DAYS_BEFORE_1970;
    const int64_t era = (day >= 0 ? day : day - (ERA_DAYS - 1)) / ERA_DAYS;
    const int day_of_era = (int)(day - era * ERA_DAYS);
    const int year_of_era = (day_of_era - day_of_era / 1460 + day_of_era / 36524 - day_of_era / 146096) / 365;
    const int day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    const int month = (5 * day_of_year + 2) / 153;
    return (struct civil_date){.year = (int)(era * 400 + year_of_era + (month >= 10)),
                               .month = month < 10 ? month + 3 : month - 9,
                               .day = day_of_year - (153 * month + 2) / 5 + 1};
}

int civil_month_length(int year, int month)
{
    if (month == 2)
        return 28 + (year % 4 == 0 && (year % 100 != 0 || year % 400 == 0));
    return month == 4 || month == 6 || month == 9 || month == 11 ? 30 : 31;
}
