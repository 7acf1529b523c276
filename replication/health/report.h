/* The health report that every member sends to every other one (LINK_REPORT). Pure.
 *
 *   u8 flags, u8 cause, u8 good_links, u32 disk_ms, cpu_ms, stalled_ms, u64 applied, complete, missing, zone_index, lag_ms, lag_bytes
 *
 * A later release may append fields. */
#ifndef REPLICATION_HEALTH_REPORT_H
#define REPLICATION_HEALTH_REPORT_H

#include "base/buf.h"

struct report {
    bool syncing;
    bool serves;              /* clients: its listeners are open, and it does not drain */
    bool no_lead;             /* [peer] lead = no */
    bool doubts_disk;         /* its last writes were slow, so all nodes measure theirs more often */
    bool leads;               /* zone_away and zone_index are the leader's word */
    bool zone_away;           /* no second zone can store writes now */
    uint8_t cause;            /* enum slow_cause */
    uint8_t good_links;       /* to other voters */
    uint32_t disk_ms, cpu_ms; /* latency_worst */
    uint32_t stalled_ms;      /* how long its disk has completed no write */
    uint64_t applied;
    uint64_t complete; /* it has all bodies up to this index */
    uint64_t missing;  /* bodies that it has yet to fetch */
    uint64_t zone_index;
    uint64_t lag_ms, lag_bytes; /* the receiver's, as the sender sees it */
};

void report_encode(const struct report *r, struct buf *out);
/* ERR_PROTOCOL: too short. */
int report_decode(struct slice in, struct report *r_r);

#endif
