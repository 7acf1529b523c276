/* What commands left to do in the background (store/apply/chore.c) goes on: the leader's node proposes a step, rests as
 * long as that took, proposes the next one. Every node tells which answers to deliveries arrived, when no later delivery
 * did. Main loop. */
#ifndef NODE_MAINTENANCE_CHORES_H
#define NODE_MAINTENANCE_CHORES_H

#include "io/loop.h"
#include "node/core/background/job.h"

struct chores;
struct chores *chores_new(struct loop *loop); /* one for each job */
extern const struct background_calls chores_job, receipts_job;

#endif
