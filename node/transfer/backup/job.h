/* Long work that an operator asked for, on a thread of its own, one at a time. It rests as long as it works, so that clients
 * hardly notice. */
#ifndef NODE_BACKUP_JOB_H
#define NODE_BACKUP_JOB_H

#include "io/loop.h"
#include "store/backup.h"

#include <pthread.h>

struct jobs;
struct job {
    void (*work)(struct job *j); /* on its thread */
    void (*tick)(struct job *j); /* once a second, main loop: progress may be told, or job_stop called */
    void (*done)(struct job *j); /* main loop; the job is the starter's again */
    struct backup_watch watch;   /* for work; job_start sets it */

    /* Its own. */
    struct jobs *jobs;
    struct task task;
    pthread_t thread;
    _Atomic bool stop;
    pthread_mutex_t lock; /* progress */
    struct backup_progress progress;
    int64_t since_us;  /* it works since then */
    int64_t rested_us; /* in total; work may read it */
};

/* Main loop, all of it. */
struct jobs *jobs_new(struct loop *loop);
/* Waits for the one that is under way, which was told to stop; its `done` is still called while the loop turns. Before
 * replication ends. */
void jobs_stop(struct jobs *j);
void jobs_free(struct jobs **j); /* after the loop has ended */
bool jobs_busy(const struct jobs *j);
/* Not while another one is under way. */
void job_start(struct jobs *jobs, struct job *j);
void job_stop(struct job *j);
struct backup_progress job_progress(struct job *j);

#endif
