/* Detection of unusual use (docs/guide/rate-limits.md): merges pending activity into an account's record, and decides whether
 * the result is an event and whether it is worth a write. Pure. Times are as in activity.h. */
#ifndef NODE_AUTH_UNUSUAL_H
#define NODE_AUTH_UNUSUAL_H

#include "node/identity/auth/activity_table.h"

enum {
    UNUSUAL_FACTOR = 5,        /* a jump is this many times the usual level */
    UNUSUAL_INTERVAL_S = 3600, /* between routine writes of a record, and between its new-network events */
    UNUSUAL_FLOOR_MAX = 1000000000,
    UNUSUAL_LEARNING_DAYS_MAX = 365,
};

struct unusual_policy {
    bool networks;
    uint64_t floors[VOLUME_KINDS]; /* 0: no detection */
    uint32_t learning_s;           /* from the start of a record; no events meanwhile */
};

struct unusual_outcome {
    bool due;                      /* the record should be written now; true if there is an event */
    struct activity_login network; /* event: a login from a new network, unless its time is 0 */
    bool jumps[VOLUME_KINDS];      /* events; the record has the figures */
    struct activity_pending rest;  /* to be held: if not due, all that matters; otherwise networks yet to be reported */
};

/* Changes *a, which the caller discards unless it is due. Events count only once the record is written. */
struct unusual_outcome unusual_merge(struct activity *a, const struct activity_pending *p,
                                     const struct unusual_policy *policy, uint32_t now);

#endif
