/* Reports unusual use: a log event, a metric, an audit record and, if the setting says so, a notice to the user. On the
 * activity writer's thread. */
#ifndef NODE_MAINTENANCE_UNUSUAL_REPORT_H
#define NODE_MAINTENANCE_UNUSUAL_REPORT_H

#include "node/identity/auth/unusual.h"
#include "node/core/runtime/metrics.h"
#include "node/core/runtime/services.h"
#include "node/core/runtime/waiter.h"

enum unusual_kind { UNUSUAL_NETWORK, UNUSUAL_SENDING, UNUSUAL_DOWNLOAD, UNUSUAL_KINDS };

struct unusual_reporter {
    struct services *services;
    struct waiter *waiter;
    const char *hostname;
    struct counter *events[UNUSUAL_KINDS];
};

/* Keeps the pointers. */
void unusual_reporter_init(struct unusual_reporter *r, struct services *s, struct waiter *w, const char *hostname,
                           struct metrics *m);
/* Reports the events of an outcome whose record was written. Blocks while notices are delivered, which is tried once and only
 * if *notices is true; a failure clears it, so that a batch waits for a lost quorum only once. */
void unusual_report(struct unusual_reporter *r, const struct activity *a, const struct unusual_outcome *o,
                    bool *notices);

#endif
