/* Replicas are compared all the time: the leader's node asks each for its digest at one index of the log, as `mailctl verify`
 * does. That costs an entry without commands, and is left out while nothing changes. Main loop. */
#ifndef NODE_MAINTENANCE_REPLICAS_H
#define NODE_MAINTENANCE_REPLICAS_H

#include "io/loop.h"
#include "node/core/runtime/metrics.h"
#include "node/core/runtime/services.h"

enum { REPLICAS_MS = 30 * 1000 };

struct replicas;
struct replicas *replicas_new(struct services *s, struct loop *loop, struct metrics *m);
/* After the loop has ended. */
void replicas_free(struct replicas **r);
/* Some times a second, while the node is a member. */
void replicas_tick(struct replicas *r, const struct replication_now *now, int64_t now_ms);
/* Which replicas differ, in words; "": none, as far as this node's last comparison goes. */
const char *replicas_problem(const struct replicas *r);

/* Who differs from most of the others, of those that answered for the same index; into out, "n2 n3" with spaces between them, ""
 * when nobody does. Pure. */
void replicas_compare(const struct replication_status *s, char *out, size_t n);

#endif
