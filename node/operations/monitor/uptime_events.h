/* Notices the failovers, upgrades and drills that the availability report lists. One thread. */
#ifndef NODE_MONITOR_UPTIME_EVENTS_H
#define NODE_MONITOR_UPTIME_EVENTS_H

#include "node/core/runtime/services.h"

/* What was last seen; zero: nothing yet. */
struct uptime_events {
    char release[32];
    uint64_t leader;
    char leader_name[64];
    uint32_t format;
    int64_t drill_ms;
};

/* Adds what has changed to the series (uptime_record.h). To be called every second. */
void uptime_events_poll(struct uptime_events *seen, struct services *s, const struct replication_now *now,
                        struct buf *series);

#endif
