/* Built-in alerts. Every member runs a round every few seconds, with or without a quorum. Main thread.
 *
 *   status of all nodes ─► their ledgers (alert_ledger.h) ─► conditions ─► on one node: incidents ─► alert_outbox.h
 *
 * The deciding node is the leader, or else the first by name of those that answer. Doubt gives a duplicate, never a missing alert. */
#ifndef NODE_MONITOR_ALERTS_H
#define NODE_MONITOR_ALERTS_H

#include "node/core/cluster/questions.h"
#include "node/operations/monitor/alert_outbox.h"

struct alerts;

/* The arguments outlive the result. */
struct alerts *alerts_new(struct services *s, struct loop *loop, const struct config *c, struct questions *q,
                          struct metrics *m);
void alerts_stop(struct alerts *a);  /* before the queue and replication stop */
void alerts_free(struct alerts **a); /* after the loop has ended */

struct alerts_node {
    bool drained;      /* not considered once it is stopping: a stop alone is no planned maintenance */
    bool stopping;     /* it leaves new notifications to the others */
    bool probe_passes; /* so a majority exists, even if this node is cut off from it */
    const char *not_ready, *not_read_ready; /* the reasons of /readyz and /readyz/read; NULL: ready */
};
/* A few times a second, on a member. Adds a failing channel, and that no node serves, to `found`. */
void alerts_tick(struct alerts *a, const struct alerts_node *node, struct conditions *found);

/* Did the probe of any node pass in the last round? */
bool alerts_probe_passes(const struct alerts *a);

/* ---- for operations, on a member ---- */

/* With its channels read again; NULL if the node is stopping. */
struct alert_outbox *alerts_outbox(struct alerts *a);
/* The result of `alert list`. */
json_t *alerts_report(struct alerts *a);
/* Replaces the silence; 0 ends it. Returns its end. */
int64_t alerts_silence(struct alerts *a, int64_t duration_ms, bool all);
/* An array of notices for `mailctl status`. */
json_t *alerts_notices(struct alerts *a);

#endif
