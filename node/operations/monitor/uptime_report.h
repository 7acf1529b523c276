/* The availability report, as `mailctl uptime --json` prints it. docs/guide/uptime.md has the rules. Pure. */
#ifndef NODE_MONITOR_UPTIME_REPORT_H
#define NODE_MONITOR_UPTIME_REPORT_H

#include "protocol/admin/tzif.h"

#include <jansson.h>

enum {
    UPTIME_WHOLE = 100 * 1000, /* 100 %, in the unit of targets */
    UPTIME_LIST_MAX = 500,     /* incidents, and events, in a report */
};

/* Times are seconds since the epoch. */
struct uptime_query {
    int64_t since_s, until_s, now_s;
    int64_t delay_s; /* for so long after the last measurement, the next one may still be under way */
    int64_t target;
    struct tzif zone;
};

/* A percentage above 0 and up to 100, with at most three decimals. */
bool uptime_target_read(struct slice text, int64_t *target_r);
/* Sets `name` to the time in the query's zone (RFC 3339), and name_ms. */
void uptime_time_set(const struct uptime_query *q, json_t *object, const char *name, int64_t time_s);
/* The series (uptime_record.h) must have the period, the first measurement ever, and the last delay_s. A new reference. */
json_t *uptime_report(struct slice series, const struct uptime_query *q);
/* Appends a report as one table. */
void uptime_report_csv(const json_t *report, struct buf *out);

#endif
