/* What all parts of the runner stand on: its loop, what the node lends it, what it goes by, who it is to the cluster.
 * The queue's thread, but what is said to be for any thread. queue.c makes it and moves it on; the others
 * read, and have the plan refreshed when they have a view open. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_GROUND_H
#define NODE_OUTBOUND_QUEUE_DELIVER_GROUND_H

#include "io/loop.h"
#include "node/transport/outbound/queue/plan/plan.h"
#include "node/core/runtime/services.h"
#include "store/queue.h"

enum {
    QUEUE_LEASE_MS = 30 * 60 * 1000,
    QUEUE_ATTEMPT_MS = 25 * 60 * 1000, /* the longest one: well within its lease */
};

/* Submits a delayed message on a worker (delayed.h). Called on the queue's thread. */
struct delayed_job;
struct delayed_submitter {
    void (*run)(void *arg, struct delayed_job *job);
    void *arg;
};

struct ground {
    struct loop loop;
    struct services *services; /* outlives the runner */
    char *hostname;            /* HELO, and who reports in notices */
    struct queue_plan plan;
    struct delayed_submitter submitter;
    bool draining, stopped; /* nothing new begins; all is over, and the loop about to end */
    unsigned jobs;          /* on their way to other threads: they come home before the end */

    _Atomic uint64_t node, boot; /* the two of a lease. Any thread; 0: not known yet */
    _Atomic int64_t late_ms;     /* steady: when mail was last seen to be late by a cap alone (caps.h). Any thread */
    _Atomic bool ready;          /* the node is in the cluster, has its clock, and a whole state. Any thread */
    _Atomic int64_t
        pool_served_ms[QUEUE_ROOM_BUCKETS]; /* steady, by a hash of the name: a collision only delays. Any thread */
};

int ground_open(struct ground *g, struct services *s, const char *hostname, unsigned deliveries, struct err_detail *e);
void ground_close(struct ground *g); /* when the loop has ended, or never began */

void ground_job_begin(struct ground *g); /* something is on its way to another thread */
void ground_job_end(struct ground *g);
struct task_queue *ground_home(struct ground *g);

/* How old items are goes by trusted time: the clocks may be days off, and mail would be bounced. */
int64_t ground_clock_ms(const struct ground *g);
/* Leases and due times are the state machine's, whose time may be ahead of that clock. Any thread. */
int64_t ground_time_ms(const struct ground *g);

/* Notes that some node can send for this pool, which then holds for a few seconds. Any thread. */
void ground_pool_serve(struct ground *g, struct slice pool);
bool ground_pool_is_served(const struct ground *g, struct slice pool);

/* Is it leased to this boot of this node? */
bool ground_holds(const struct ground *g, const struct store_queue_leg *l);

#endif
