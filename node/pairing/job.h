/* Coroutines on the main loop for work between paired clusters, and their steps. A job must return soon after a step has
 * returned ERR_CANCELED: the node is stopping, and services->replication may be gone. No view may stay open during a step. */
#ifndef NODE_PAIRING_JOB_H
#define NODE_PAIRING_JOB_H

#include "node/core/runtime/services.h"
#include "store/command.pb-c.h"

struct pair_job;

/* Runs `run` at once, until its first step. */
void pair_job_start(struct services *s, void (*run)(struct pair_job *job, void *arg), void *arg);
struct services *pair_job_services(struct pair_job *job);

/* A read barrier. */
int pair_job_sync(struct pair_job *job);
/* The same, and then a view, which the caller closes. */
int pair_job_view(struct pair_job *job, struct store_view **view_r);
/* The status is that of proposal_callback. result_r may be NULL; *result_r is NULL or valid until the job's next commit. */
int pair_job_commit(struct pair_job *job, const Merlion__Command *command, const Merlion__Result **result_r,
                    struct err_detail *e);
uint64_t pair_job_voters(const struct pair_job *job); /* propose.voters of that commit */
int pair_job_sleep(struct pair_job *job, unsigned ms);
/* Runs `work` on that many other threads at once. It may block, open views and use services->replication. 0 or ERR_CANCELED. */
int pair_job_work(struct pair_job *job, unsigned threads, void (*work)(void *arg), void *arg);

/* For making further steps: suspends the job until pair_job_wake, which may come first. 0 or ERR_CANCELED. */
int pair_job_wait(struct pair_job *job);
void pair_job_wake(struct pair_job *job);
struct task_queue *pair_job_home(struct pair_job *job);

#endif
