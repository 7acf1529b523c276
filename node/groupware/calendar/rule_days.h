/* The days that a recurrence rule selects, from libical. Calendar process only. */
#ifndef NODE_CALENDAR_RULE_DAYS_H
#define NODE_CALENDAR_RULE_DAYS_H

#include "node/groupware/calendar/recurrence.h"

enum { YEAR_WORDS = 6 };
struct year_days {
    uint64_t bits[YEAR_WORDS]; /* bit 0 is 1 January */
};
/* The days that pass BYMONTH, BYWEEKNO, BYYEARDAY, BYMONTHDAY and BYDAY. */
struct year_days rule_days(const struct ical_rule *rule, int year, int64_t *budget);
/* recurrence_expand for a rule with uses_rscale. Only the time limit of the process bounds it. */
bool rule_rscale_expand(const struct recurrence *r);

/* Weeks that begin on the weekday `week_start`, counted from that of 1970-01-01, a Thursday. */
static inline int64_t week_of_day(int64_t day, int week_start)
{
    return ical_floor_div(day + 3 - week_start, 7);
}
static inline int64_t week_first_day(int64_t week, int week_start)
{
    return 7 * week - 3 + week_start;
}
static inline int weekday_of(int64_t day)
{
    return (int)(day - week_first_day(week_of_day(day, 0), 0));
}

#endif
