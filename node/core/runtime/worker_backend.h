/* The backend of one worker, as the modules that implement its operations share it (auth, delivery, mailstore). Belongs to the
 * worker's loop, except for the atomic counters. */
#ifndef NODE_RUNTIME_WORKER_BACKEND_H
#define NODE_RUNTIME_WORKER_BACKEND_H

#include "io/loop.h"
#include "node/core/runtime/services.h"
#include "protocol/backend_mailbox.h"

enum { WATCH_BUCKETS = 8192 };

struct worker_backend {
    struct backend backend;
    struct services *services;
    struct loop *loop;
    struct backend_watch *watches[WATCH_BUCKETS];        /* by mailbox; doubly linked */
    struct backend_listener *listeners[WATCH_BUCKETS];   /* by account; the same */
    _Atomic unsigned watch_n[WATCH_BUCKETS], listener_n; /* read by the applier to spare a wake-up */
    struct list second_readings;                         /* struct body_in that wait for theirs (body_in.c) */
    unsigned second_readings_n;                          /* under way */
};

static inline struct worker_backend *worker_of(struct backend *b)
{
    return container_of(b, struct worker_backend, backend);
}
static inline struct task_queue *home_of(struct worker_backend *w)
{
    return &w->loop->queue;
}
/* Steady-clock deadline of an operation that starts now. */
int64_t backend_deadline(const struct worker_backend *w);

/* A job for the client of that operation: home, account, gone. Its processor time is to be added to the client's. */
void backend_job_init(struct compute_job *job, struct worker_backend *w, const struct backend_op *op);

#endif
