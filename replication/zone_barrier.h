/* The zone barrier waits until two zones have a committed log entry on disk (acknowledge.zones). Any thread.
 *
 * A request that finds its work already done proposes nothing, so nothing holds its reply back. But that work may be an earlier
 * attempt that only one zone has. Such a request passes this barrier before it reports success. */
#ifndef REPLICATION_ZONE_BARRIER_H
#define REPLICATION_ZONE_BARRIER_H

#include "base/list.h"
#include "base/task.h"

#include <stdint.h>

struct replication;

/* Entries up to this index need no barrier. UINT64_MAX while one zone is enough, or if r is NULL. */
uint64_t replication_zone_index(struct replication *r);

struct zone_barrier {
    struct task task;
    struct task_queue *home;
    uint64_t index;      /* 0: the last one that this node's views show */
    int64_t deadline_ms; /* steady clock; 0: write_wait_ms from now */
    int status;          /* 0 or ERR_UNAVAILABLE, which comes at once while the second zone is away */

    /* Private. */
    struct replication *r;
    struct task start;
    struct list item;
};
/* Posts b->task to b->home, exactly once. r is not NULL. */
void replication_zone_wait(struct replication *r, struct zone_barrier *b);

#endif
