/* Watches a node's disk and threads, in two background jobs that run once a second.
 *
 * One makes small test writes, so that the latency of an idle disk is known. The other never touches the disk: it sends systemd's
 * keep-alives, and ends the process when the disk has been stalled for too long. */
#ifndef NODE_MAINTENANCE_WATCHDOG_H
#define NODE_MAINTENANCE_WATCHDOG_H

#include "node/core/background/job.h"

struct replication;
struct watchdog;

struct watchdog_config {
    const char *data;        /* the data directory; only read by watchdog_new */
    unsigned disk_timeout_s; /* 0: wait for ever */
    void (*timed_out)(void); /* ends the process */
};

struct watchdog *watchdog_new(const struct watchdog_config *c);
/* From now on the disk is watched. r must run until the jobs have stopped. */
void watchdog_watch(struct watchdog *w, struct replication *r);
/* The main thread calls this several times a second, unless all workers are hung. */
void watchdog_beat(struct watchdog *w);
extern const struct background_calls disk_probe_job, watchdog_job;

#endif
