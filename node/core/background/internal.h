/* What the scheduler and its threads share. */
#ifndef NODE_CORE_BACKGROUND_INTERNAL_H
#define NODE_CORE_BACKGROUND_INTERNAL_H

#include "node/core/background/scheduler.h"

#include <pthread.h>

struct entry {
    struct background_job job;
    struct background_row row;
    struct background *all;
    struct pool *pool; /* NULL: on a loop, or off */
    _Atomic bool is_stopping;
    _Atomic int64_t progress_ms;
    struct background_totals totals;

    /* These belong to whoever has set status.is_running, or runs its loop. */
    bool has_run; /* since its last pause */
    int64_t begun_us;

    /* Under the lock. */
    int64_t due_ms;
    bool is_woken;
    struct background_status status;
    struct conditions conditions; /* of the last run */
};

struct background {
    struct services *services;
    _Atomic(struct replication *) replication;
    uv_timer_t soon; /* for a job of the main loop that rests less than until the next poll */
    pthread_mutex_t lock;
    size_t n;
    struct entry entries[];
};

/* Runs or pauses a job on the calling thread, which has set its is_running and does not hold the lock. */
void background_take_turn(struct entry *e);

/* Gives each job that runs on a thread a pool, and starts the first thread of each pool. */
void pools_start(struct background *b);
void pool_wake(struct pool *p); /* under the lock */
void pools_stop(struct background *b);

#endif
