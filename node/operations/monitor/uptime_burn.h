/* Decides whether the error budget burns fast: at 14.4 times the rate that the target allows, which uses 2 % of a month's budget
 * in an hour. A long window shows that the loss matters, and a short one that it continues. Pure. */
#ifndef NODE_MONITOR_UPTIME_BURN_H
#define NODE_MONITOR_UPTIME_BURN_H

#include "base/err.h"
#include "base/slice.h"
#include "node/core/runtime/request_counts.h"

enum { BURN_SHORT_INTERVALS = 30, BURN_LONG_INTERVALS = 360 }; /* of the probe: by default 5 minutes and an hour */

/* By the probe's records of all nodes (uptime_record.h) for the hour before end_s. target as in uptime_query. */
bool burn_by_probe(struct slice series, int64_t end_s, int64_t interval_s, int64_t target, struct err_detail *why_r);

/* One protocol's requests on one node. All zero: none. */
struct burn_window {
    unsigned next;
    struct {
        uint32_t served, failed;
    } counts[BURN_LONG_INTERVALS];
    struct request_failures failures[BURN_SHORT_INTERVALS];
};

/* Once in each interval. */
void burn_window_add(struct burn_window *w, uint32_t served, const struct request_failures *failures);
/* Only failures of several users who were logged in count, so that no anonymous client or single user can cause it. */
bool burn_by_requests(const struct burn_window *w, const char *protocol, int64_t target, struct err_detail *why_r);

#endif
