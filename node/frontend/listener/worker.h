/* Worker threads: each runs a loop, a backend and the connections that were given to it. */
#ifndef NODE_LISTENER_WORKER_H
#define NODE_LISTENER_WORKER_H

#include "base/list.h"
#include "io/loop.h"
#include "node/frontend/listener/liveness.h"

struct backend;
struct packer;
struct workers;

struct worker {
    struct loop loop;
    char name[16];
    struct backend *backend;
    struct workers *all;
    _Atomic unsigned assigned; /* connections given to it and not yet freed */
    _Atomic unsigned steps;    /* ticks, and turns of connections; only its own thread writes it */
    _Atomic bool hung;
    struct liveness liveness; /* belongs to the thread that calls workers_check */
    /* The rest is the worker's thread's. */
    struct list connections; /* listener_conn's */
    struct list ready;       /* to be pumped, or freed, at this turn of the loop */
    struct list later;     /* their turn was over before their work was: they share a few ms of each turn of the loop */
    uv_idle_t turn;        /* active while there are any */
    int64_t turn_ends_us;  /* of the connection that works now (clock_steady_us) */
    uv_timer_t tick;       /* once a second: idle timers */
    struct packer *packer; /* for clients that compress; NULL: there was none yet */
    unsigned recheck_left; /* connections that the pass of recheck.c has yet to look at */
    int64_t stop_ms;       /* stopping gives up then */
    bool stuck;            /* it gave up: the memory must stay */
};

struct workers_config {
    unsigned n; /* 0: one a core, at most 64 */
    /* Called for each worker by workers_start, on the caller's thread, before the worker's thread runs. */
    struct backend *(*backend_new)(void *arg, struct loop *loop);
    /* Called by workers_free, after the worker's thread ended. May be NULL. */
    void (*backend_free)(void *arg, struct backend *b);
    int64_t (*now_ms)(void *arg); /* the date for sessions, on any thread; NULL: this machine's clock */
    void *arg;
};

int workers_start(const struct workers_config *c, struct workers **w_r);
int64_t workers_now_ms(const struct workers *w);
unsigned workers_count(const struct workers *w);
struct worker *workers_get(struct workers *w, unsigned i);
/* Returns how many workers are hung (liveness.h). One thread calls it, several times a second. */
unsigned workers_check(struct workers *w);
/* The one with the fewest connections, and not a hung one unless all are; counts one more for it. Any thread. */
struct worker *workers_assign(struct workers *w);
/* Ends the threads and waits for them: after listeners_drain is done, or connections are cut. Operations of sessions
 * are waited for, at most 5 s: whoever completes them must still run. */
void workers_free(struct workers **w);

#endif
