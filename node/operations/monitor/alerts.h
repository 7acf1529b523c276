/* Built-in alerts. Every member runs a round every few seconds, with or without a quorum. Main thread.
 *
 *   status of all nodes ─► their ledgers ─► alert_problems.h ─► on one node: alert_incidents.h ─► alert_outbox.h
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

/* A few times a second, on a member. Adds the conditions of the channels to `found`. A node that is stopping leaves new
 * notifications to the others, and does not count as drained: a stop alone is no planned maintenance. */
void alerts_tick(struct alerts *a, bool is_drained, bool is_stopping, struct conditions *found);

/* ---- for operations, on a member ---- */

/* With its channels read again; NULL if the node is stopping. */
struct alert_outbox *alerts_outbox(struct alerts *a);
/* The result of `alert list`. */
json_t *alerts_report(struct alerts *a);

#endif
