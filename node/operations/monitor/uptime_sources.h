/* The sources of uptime records (uptime_record.h): the probe's samples, the state of outbound mail, request counts and events. Each
 * is merged into a series. One thread at a time. */
#ifndef NODE_MONITOR_UPTIME_SOURCES_H
#define NODE_MONITOR_UPTIME_SOURCES_H

#include "node/core/runtime/request_counts.h"
#include "node/operations/monitor/probe.h"
#include "node/operations/monitor/uptime_record.h"

#include <jansson.h>

/* health: the health report at the time, for the cause; may be nullptr. Pure. */
void uptime_sample_add(const struct probe_sample *s, const json_t *health, struct buf *series);

/* The probe sends nothing to other servers, so whether mail can leave rests on what real deliveries have found. */
struct uptime_sender {
    bool sends, has_quorum, is_read_only;
    struct condition_set has; /* the node's conditions */
    int64_t delivered_ms;     /* on the steady clock, as is now_ms; 0: never */
};
/* One node's state. *failing_ms is kept between calls, and is 0 at first. Pure. */
enum uptime_outbound uptime_outbound_judge(const struct uptime_sender *s, int64_t now_ms, int64_t *failing_ms);
/* A static text, or nullptr if the state is no outage. */
const char *uptime_outbound_cause(unsigned state);

/* Assigns the requests of this process to hours. All zero at the start. */
struct uptime_requests {
    int64_t hour;
    uint32_t source;
    struct request_totals base[REQUEST_PROTOCOLS]; /* at the start of the hour */
    struct request_totals seen[REQUEST_PROTOCOLS];
};
/* Merges what is new into the series. If that is nullptr, it is dropped. */
void uptime_requests_record(struct uptime_requests *r, int64_t now_s, struct buf *series);

/* The failovers, upgrades and drills that were last seen; zero: nothing yet. */
struct uptime_events {
    char release[32];
    uint64_t leader;
    char leader_name[64];
    uint32_t format;
    int64_t drill_ms;
};
/* Adds what has changed to the series. To be called every second. */
void uptime_events_poll(struct uptime_events *seen, struct services *s, const struct replication_now *now,
                        struct buf *series);

#endif
