/* Jobs: coroutines on the main loop for work between paired clusters. They are canceled when the node stops. No view may stay
 * open during a step. */
#ifndef NODE_PAIRING_JOB_H
#define NODE_PAIRING_JOB_H

#include "node/core/runtime/frame.h"
#include "node/core/runtime/services.h"

/* Runs `run` at once, until its first step. */
void pair_job_start(struct services *s, frame_function *run, void *arg);
/* frame_work on the threads of all jobs. `work` may block, open views and use services->replication. */
int pair_job_work(struct frame *job, unsigned threads, void (*work)(void *arg), void *arg);
/* Calls `read` with a view on one of those threads. Returns its result, or why it was not called or has been canceled. */
int pair_job_read(struct frame *job, int (*read)(void *arg, struct store_view *v), void *arg);

#endif
