/* Durations as operators write them, and times that are either a duration from now or a date (date.h). Every command and setting
 * reads them here, and adds only its own range. Pure. */
#ifndef ADMIN_DURATION_H
#define ADMIN_DURATION_H

#include "base/slice.h"

#define DURATION_DAY_MS (INT64_C(24) * 3600 * 1000)
#define DURATION_YEAR_MS (365 * DURATION_DAY_MS)
#define DURATION_MAX_MS (100 * DURATION_YEAR_MS)

/* "90s", "5m", "2h", "730d", or "0". max_ms is at most DURATION_MAX_MS. Returns 0 or ERR_INVALID. */
int duration_parse(struct slice text, int64_t max_ms, int64_t *ms_r);
/* A number of units of unit_s seconds: either that number, or a duration that is a whole number of them. 0 or ERR_INVALID. */
int duration_parse_units(struct slice text, unsigned unit_s, uint64_t max, uint64_t *n_r);

/* Milliseconds since the epoch, from an age or a date with an offset, which the dispatcher adds to arguments. 0 or ERR_INVALID. */
int past_time_parse(const char *text, int64_t now_ms, int64_t *ms_r);
/* The same from a duration that starts now, or a date, which may have passed. is_last_day: a day without a time stands for its end. */
int future_time_parse(const char *text, int64_t now_ms, bool is_last_day, int64_t *ms_r);

#endif
