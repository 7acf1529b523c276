/* A thread that does a piece of work every so often, after a rest at first, until it is stopped. */
#ifndef NODE_RUNTIME_ROUNDS_H
#define NODE_RUNTIME_ROUNDS_H

#include <pthread.h>
#include <stdbool.h>

struct rounds {
    const char *name; /* of the thread, in 15 characters */
    unsigned rest_s;
    void (*work)(void *arg);
    void *arg;
    /* the rest is rounds_start's */
    pthread_t thread;
    pthread_mutex_t lock; /* stop */
    pthread_cond_t wake;
    bool stop;
};
void rounds_start(struct rounds *r);
/* Ends a rest at once, and waits for the work. */
void rounds_stop(struct rounds *r);
bool rounds_stopped(struct rounds *r); /* for work that takes long */

#endif
