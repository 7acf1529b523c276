/* What commands left to do in the background (store/apply/chore.c) goes on: the leader's node proposes a step, rests as
 * long as that took, proposes the next one. Every node tells which answers to deliveries arrived, when no later delivery
 * did. Main loop. */
#ifndef NODE_MAINTENANCE_CHORES_H
#define NODE_MAINTENANCE_CHORES_H

#include "io/loop.h"
#include "node/core/runtime/services.h"

struct chores;
struct chores *chores_start(struct services *s, struct loop *loop);
/* Before replication ends. The rest is freed when the step under way came home; the loop must turn until then. */
void chores_stop(struct chores **c);

#endif
