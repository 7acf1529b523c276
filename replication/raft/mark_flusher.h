/* Syncs the mark on a thread of its own, so that the core thread and the next log write need not wait. Core thread. */
#ifndef REPLICATION_RAFT_MARK_FLUSHER_H
#define REPLICATION_RAFT_MARK_FLUSHER_H

#include "base/io_timer.h"
#include "base/worker.h"
#include "replication/raft/mark.h"

struct mark_flusher {
    struct mark *mark;
    struct task_queue *home;
    void (*done)(struct mark_flusher *f); /* runs on `home` */
    /* The rest starts as zero. */
    int status;        /* for `done`: 0 or ERR_IO */
    uint64_t sequence; /* for `done`: the sync covers the mark's writes up to this one */
    struct io_timer timer;
    struct worker_thread thread;
    struct task task;
    bool started, busy;
};

/* Begins a sync, unless one is in progress. The first call starts the thread, and returns an error if it cannot. */
int mark_flusher_request(struct mark_flusher *f);
/* Waits for a sync in progress. `done` is not called any more, but `f` must stay valid until `home` has run its tasks. */
void mark_flusher_stop(struct mark_flusher *f);

#endif
