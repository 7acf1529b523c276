/* Which nodes can send from which addresses of the pools. While there are pools, each node announces its usable addresses to the others
 * (QUESTION_POOLS: the addresses, separated by spaces). The queue is told which pools are served, and the leader reports the others.
 * Main thread. */
#ifndef NODE_OUTBOUND_QUEUE_POOL_WATCH_H
#define NODE_OUTBOUND_QUEUE_POOL_WATCH_H

#include "node/core/background/job.h"
#include "node/core/cluster/questions.h"

#include <jansson.h>

struct pool_watch *pool_watch_new(struct questions *questions); /* the job's state, which the job frees */
extern const struct background_calls pool_watch_job;

/* A new array with the names of the nodes that could use this address at the job's last run. */
json_t *pool_watch_nodes(const struct pool_watch *w, const char *address);

#endif
