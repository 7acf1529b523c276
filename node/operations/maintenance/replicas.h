/* Replicas are compared all the time: the leader's node asks each for its digest at one index of the log, as `mailctl verify`
 * does. That costs an entry without commands, and is left out while nothing changes. Main loop. */
#ifndef NODE_MAINTENANCE_REPLICAS_H
#define NODE_MAINTENANCE_REPLICAS_H

#include "io/loop.h"
#include "node/core/background/job.h"
#include "node/core/runtime/metrics.h"

struct replicas;
struct replicas *replicas_new(struct loop *loop, struct metrics *m);
extern const struct background_calls replicas_job;

/* Who differs from most of the others, of those that answered for the same index; into out, "n2 n3" with spaces between them, ""
 * when nobody does. Pure. */
void replicas_compare(const struct replication_status *s, char *out, size_t n);

#endif
