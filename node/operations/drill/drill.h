/* This node's part in the failover drill of `mailctl cluster drill` (docs/guide/failover-drill.md). There is no coordinator: nodes
 * advance a replicated record (record.h) by compare-and-set, and any of them ends a run whose deadline has passed. */
#ifndef NODE_DRILL_DRILL_H
#define NODE_DRILL_DRILL_H

#include "node/core/background/job.h"
#include "node/core/config/config.h"
#include "node/operations/drill/record.h"

struct drill;
struct tls;

/* The arguments outlive it. */
struct drill *drill_new(struct services *s, const struct config *c, struct tls *tls);

/* Both have the struct drill as their state. The first runs on a thread, and frees it; the second runs on the main loop. */
extern const struct background_calls drill_job, drill_balancer_job;

#endif
