/* Whether mail can leave the cluster, for the uptime report. The probe sends nothing to other servers, so this rests on what real
 * deliveries have found. Pure. */
#ifndef NODE_MONITOR_UPTIME_OUTBOUND_H
#define NODE_MONITOR_UPTIME_OUTBOUND_H

#include "replication/condition_list.h"

#include <stdbool.h>
#include <stdint.h>

/* The numbers are stored, and merging takes the greatest. Only a node that has tried to deliver knows of an outage, so that
 * outranks a node that is merely ready, but not one that delivers. */
enum uptime_outbound {
    OUTBOUND_UNMEASURED = 0, /* also: the node leaves outbound mail to others */
    OUTBOUND_NO_QUORUM = 1,
    OUTBOUND_READ_ONLY = 2, /* no quorum, but users could read their mail; the report uses this for all protocols */
    OUTBOUND_READY = 3,
    OUTBOUND_DEFERRED = 4,
    OUTBOUND_REJECTED = 5,
    OUTBOUND_BLOCKED = 6,
    OUTBOUND_SMARTHOST = 7,
    OUTBOUND_SMARTHOST_LOGIN = 8,
    OUTBOUND_RESOLVER = 9,
    OUTBOUND_DELIVERING = 255,
};

/* Times are on the steady clock; 0: never. */
struct uptime_sender {
    bool sends, has_quorum, is_read_only;
    struct condition_set has; /* the node's conditions */
    int64_t delivered_ms;
};

/* One node's state. *failing_ms is kept between calls, and is 0 at first. */
enum uptime_outbound uptime_outbound_judge(const struct uptime_sender *s, int64_t now_ms, int64_t *failing_ms);
/* A static text, or NULL if the state is no outage. */
const char *uptime_outbound_cause(unsigned state);

#endif
