/* The attempt for a delayed message (store/submission.h). It is not sent to a host: a worker submits it for its user. The queue's
 * thread, but a job belongs to that worker until it comes home. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_DELAYED_H
#define NODE_OUTBOUND_QUEUE_DELIVER_DELAYED_H

#include "node/transport/outbound/queue/deliver/attempt.h"

struct delayed_job {
    struct task task; /* the worker posts it to `home` */
    struct task_queue *home;
    struct services *services;
    const char *hostname;
    uint64_t item, account, size;
    uint32_t attempt;
    struct body_hash hash;
    struct smtp_client_mail mail; /* result: the outcomes of the recipients that were not sent to */
    bool is_unsure;               /* result: it may have been sent, or be about to */

    /* Private. */
    struct arena arena;
    struct attempt *of; /* NULL: it has ended */
    struct ground *ground;
    void (*done)(struct attempt *a, bool has_outcomes);
};

/* done: if has_outcomes, the attempt has been loaded again with the recipients that are left, and each has its outcome. Otherwise
 * the lease is to be given back, if there still is one. The job is freed by then. */
struct delayed_job *delayed_begin(struct attempt *a, void (*done)(struct attempt *a, bool has_outcomes));
/* `done` will not be called. *job may be NULL. */
void delayed_abandon(struct delayed_job **job);

#endif
