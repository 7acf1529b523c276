/* For a thread that may wait: requests are posted home to it, and it runs them until all are back. One thread. */
#ifndef NODE_RUNTIME_WAITER_H
#define NODE_RUNTIME_WAITER_H

#include "base/task.h"

#include <pthread.h>
#include <stdint.h>
#include <stdbool.h>

struct waiter {
    struct task_queue home;
    pthread_mutex_t lock; /* woken */
    pthread_cond_t wake;
    bool woken;
    unsigned away;    /* requests that are not back; the owner counts up, waiter_back down */
    unsigned wait_ms; /* for a majority, of each command; 0: as long as a client's write. Set after waiter_init */
    uint64_t term;    /* if not 0, write_command takes effect only during this Raft term. Set after waiter_init */
};
void waiter_init(struct waiter *w);
void waiter_close(struct waiter *w);
/* Until nothing is away. */
void waiter_wait(struct waiter *w);
/* The `run` of a request whose home is a waiter's, and which needs nothing else when it is back. */
void waiter_back(struct task *t);

#endif
