/* Request counts in uptime records (uptime_record.h), and in the report. The caller serializes the calls on one tally. */
#ifndef NODE_MONITOR_UPTIME_REQUESTS_H
#define NODE_MONITOR_UPTIME_REQUESTS_H

#include "base/buf.h"
#include "node/operations/monitor/uptime_report.h"
#include "node/core/runtime/request_counts.h"

/* Assigns the requests of this process to hours. All zero at the start. */
struct uptime_requests {
    int64_t hour;
    uint32_t source;
    struct request_totals base[REQUEST_PROTOCOLS]; /* at the start of the hour */
    struct request_totals seen[REQUEST_PROTOCOLS];
};

/* Merges what is new into the series. If that is NULL, it is dropped. */
void uptime_requests_record(struct uptime_requests *r, int64_t now_s, struct buf *series);
/* The rows "requests" of a report, from every hour that the period touches. A new reference. Pure. */
json_t *uptime_requests_report(struct slice series, const struct uptime_query *q);

#endif
