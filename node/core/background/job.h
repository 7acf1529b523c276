/* A background job as its own code sees it. The table in node/node_jobs.c says when and where each job runs; CONTRIBUTING.md has an
 * example. No two calls of one job overlap, except `stop`. */
#ifndef NODE_CORE_BACKGROUND_JOB_H
#define NODE_CORE_BACKGROUND_JOB_H

#include "node/core/runtime/services.h"

/* What `run` may return besides 0 and an error code. ERR_CANCELED is no failure either. */
enum {
    BACKGROUND_IDLE = 1,    /* nothing was due, so the error of an earlier run still stands */
    BACKGROUND_PENDING = 2, /* on a loop only: the run lasts until background_finish */
};

struct background_job {
    void *state; /* from its row */
    struct services *services;
    struct replication_now now; /* when the run began; all zero on a node that is no member */

    /* Results of a run, reset before each. */
    struct err_detail error;      /* may explain an error code */
    struct conditions conditions; /* in mailctl status until the next run ends, or the job pauses */
    const char *waits_for;        /* a condition that its row cannot state; a static text */
    int64_t rest_ms;              /* until the next run; preset from its row */
    /* Why work that the job started or supervises has failed. Every run sets it for as long as that is true. It is the
     * job's result in mailctl node jobs, but raises no problem. */
    struct err_detail work_error;
};

/* Only `run` is required. */
struct background_calls {
    int (*run)(struct background_job *job);
    /* After a run: its conditions no longer hold. Called where `run` is. A job on a thread is also paused when the node stops,
     * on the main thread, while replication is still there. */
    void (*pause)(struct background_job *job);
    /* The node stops: cancels what a run is waiting for. Main thread. */
    void (*stop)(struct background_job *job);
    /* Frees the state, after the main loop has ended. */
    void (*close)(struct background_job *job);
};

void background_state_free(struct background_job *job); /* a `close` for a state that owns nothing */

/* Ends a run that was BACKGROUND_PENDING, on the job's loop. It may be called before `run` returns. */
void background_finish(struct background_job *job, int status);

/* A long run calls one of these often, to show that it is not stuck. Any thread. */
void background_progress(struct background_job *job);
bool background_is_stopping(struct background_job *job);
bool background_may_continue(struct background_job *job); /* the node is not stopping, and the row's conditions hold */

/* Shown as the job's result until the run ends. Any thread. */
void background_report(struct background_job *job, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Makes a job on a thread due at once. Any thread. */
void background_wake(struct background_job *job);

#endif
