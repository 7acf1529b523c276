/* Detection of clock jumps. Trusted time advances with the monotonic clock, and follows the members' median clock only in small
 * steps (docs/internals/replication.md, "Clock jumps"). Pure; `steady_ms` is the caller's monotonic clock. */
#ifndef REPLICATION_CORE_CLOCK_GUARD_H
#define REPLICATION_CORE_CLOCK_GUARD_H

#include "base/buf.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stdint.h>

/* All zero: no time is known yet. */
struct clock_guard {
    bool known;
    bool resumed;        /* from a recorded time, and the clocks have not agreed with it since */
    int64_t offset_ms;   /* trusted time minus the monotonic clock */
    int64_t jump_ms;     /* the median clock minus trusted time; 0 while trusted time follows it */
    int64_t stepped_ms;  /* the sum of recent steps, which decays by the limit each day */
    int64_t downtime_ms; /* believed when it resumed; the clocks may take it back */
    int64_t decayed_ms;  /* monotonic */
};

/* Trusts this time without any check. */
void clock_guard_set(struct clock_guard *g, int64_t time_ms, int64_t steady_ms);
/* Continues from a recorded time, after a downtime that no monotonic clock has measured. */
void clock_guard_resume(struct clock_guard *g, int64_t recorded_ms, int64_t steady_ms);
/* Follows the median clock, or notes a jump. limit_ms 0: always follows. */
void clock_guard_observe(struct clock_guard *g, int64_t median_ms, int64_t steady_ms, int64_t limit_ms);
/* The time for dates and credentials, minus the monotonic clock. */
int64_t clock_guard_date_offset(const struct clock_guard *g);

/* u8 flags (1 known, 2 resumed), i64 trusted time, jump, sum of steps, downtime. Invalid input reads as not known. */
void clock_guard_write(const struct clock_guard *g, int64_t steady_ms, struct buf *out);
struct clock_guard clock_guard_read(struct reader *in, int64_t steady_ms);

#endif
