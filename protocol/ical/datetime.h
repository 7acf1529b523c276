/* DATE, DATE-TIME, DURATION and PERIOD values (RFC 5545 3.3). Times are seconds since 1970. Knows no time zones. Pure. */
#ifndef PROTOCOL_ICAL_DATETIME_H
#define PROTOCOL_ICAL_DATETIME_H

#include "base/numbers.h"
#include "base/slice.h"

/* Before and after every time that can be written. */
#define ICAL_TIME_MIN (-(INT64_C(1) << 40))
#define ICAL_TIME_MAX (INT64_C(1) << 40)
#define ICAL_YEAR_0 INT64_C(-62167219200)
#define ICAL_YEAR_10000 INT64_C(253402300800)
#define ICAL_DAY_S INT64_C(86400)
enum { ICAL_TIME_TEXT_SIZE = 20 };

/* [start, end) in UTC. An open end is ICAL_TIME_MIN or ICAL_TIME_MAX. */
struct ical_range {
    int64_t start, end;
};

enum ical_time_form { ICAL_FORM_UTC, ICAL_FORM_LOCAL, ICAL_FORM_DATE };

struct ical_time {
    int64_t s; /* the clock's reading, as if it were UTC */
    enum ical_time_form form;
};
bool ical_time_read(struct slice text, struct ical_time *time_r);
/* Returns the text, which also ends with a NUL. Years are clamped to 0..9999. */
struct slice ical_time_text(int64_t s, enum ical_time_form form, char text_r[ICAL_TIME_TEXT_SIZE]);

/* Days follow the local clock; seconds are exact. Both have the duration's sign. */
struct ical_duration {
    int64_t days, s;
};
bool ical_duration_read(struct slice text, struct ical_duration *duration_r);
/* end_r is on the clock of start_r. */
bool ical_period_read(struct slice text, struct ical_time *start_r, int64_t *end_r);

/* Rounds down. divisor > 0. */
static inline int64_t ical_floor_div(int64_t n, int64_t divisor)
{
    return n / divisor - (n % divisor < 0);
}
#endif
