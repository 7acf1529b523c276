/* Decides whether the error budget burns fast: at 14.4 times the rate that the target allows, which uses 2 % of a month's budget
 * in an hour. A long window shows that the loss matters, and a short one that it continues. Pure, except for the alarm. */
#ifndef NODE_MONITOR_UPTIME_BURN_H
#define NODE_MONITOR_UPTIME_BURN_H

#include "node/core/cluster/questions.h"
#include "node/operations/monitor/uptime_sources.h"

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

/* Reports the problem error-budget-burning. Main thread. Its owner sets `services` and `questions`, sets is_stopped before replication
 * stops, and closes `question` after the loop has ended. */
struct uptime_alarm {
    struct services *services;
    struct questions *questions;
    bool is_stopped, is_probing;
    int64_t target, interval_ms;

    struct question question;
    bool is_asking;
    unsigned watched;         /* further samples after which to ask */
    int64_t end_s;            /* other nodes may still be measuring the time after this */
    int64_t burning_until_ms; /* steady clock: a node that stops probing drops its verdict */
    struct err_detail by_probe;

    int64_t next_ms; /* steady clock */
    uint64_t served[REQUEST_PROTOCOLS];
    struct burn_window windows[REQUEST_PROTOCOLS];
    struct err_detail by_requests; /* empty: they do not burn it */
};
/* Each sample of this node. After a failure, it asks all nodes what they have measured. */
void uptime_alarm_sample(struct uptime_alarm *a, const struct probe_sample *sample);
/* A few times a second. */
void uptime_alarm_tick(struct uptime_alarm *a, const struct replication_now *now, struct conditions *problems);

#endif
