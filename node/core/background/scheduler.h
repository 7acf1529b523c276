/* Runs a node's background jobs from a table, and keeps the result of each. Main thread, unless a function says otherwise. */
#ifndef NODE_CORE_BACKGROUND_SCHEDULER_H
#define NODE_CORE_BACKGROUND_SCHEDULER_H

#include "io/loop.h"
#include "node/core/background/job.h"

/* A job on a loop must not block. It first runs as soon as its conditions hold; a job on a thread rests first. */
enum background_place {
    ON_MAIN_LOOP,
    ON_QUEUE_LOOP,
    ON_SHARED_THREAD, /* a pool that grows while jobs block, so none waits for another */
    ON_OWN_THREAD,    /* for jobs that work for long, or start child processes */
    ON_LOW_PRIORITY_THREAD,
};

/* Each of the others implies NEEDS_MEMBER. */
enum {
    NEEDS_MEMBER = 1 << 0,
    NEEDS_LEADER = 1 << 1,
    NEEDS_WRITABLE = 1 << 2,
    NEEDS_CLOCK = 1 << 3,       /* trusted time is the cluster's */
    NEEDS_LEVEL = 1 << 4,       /* the store has caught up with this node's log */
    NEEDS_SPACE = 1 << 5,       /* the disks have room for new mail */
    NEEDS_MAINTENANCE = 1 << 6, /* maintenance is not turned off in maild.conf */
};

enum { BACKGROUND_PATIENCE_S = 300 };

struct background_row {
    const char *name; /* public, in metrics and JSON; at most 15 characters on a thread, which takes this name */
    int64_t every_ms; /* the rest between two runs; 0, on a loop: at each poll */
    enum background_place place;
    unsigned needs;
    struct background_calls calls;
    void *state;         /* NULL, on a loop: the argument of background_poll */
    unsigned patience_s; /* it is overdue after so long without progress; 0: BACKGROUND_PATIENCE_S */
    bool is_off;         /* by the configuration; none of its calls is made */
    bool starts_soon;    /* on a thread: the first rest is one second */
    bool outlasts;       /* background_cancel leaves it running */
    bool reports_itself; /* its failures have a problem code of their own */
};

struct background;

/* Copies the rows, and starts the threads. */
struct background *background_start(struct services *s, struct loop *main_loop, const struct background_row *rows,
                                    size_t n);
/* The node has become a member: services->replication is there until background_stop. */
void background_join(struct background *b);
/* Runs the jobs of a loop that are due. Called on that loop, at least once a second. */
void background_poll(struct background *b, enum background_place loop, void *state);
/* No run begins from now on, and those under way are told to end. */
void background_cancel(struct background *b);
/* After that, and after the queue's loop has stopped polling. Waits for the threads, that of the first row last. */
void background_stop(struct background *b);
/* After the main loop has ended. Closes the jobs, from the last row to the first. */
void background_free(struct background **b);

struct background_totals {
    _Atomic uint64_t runs, failures, us;
};

/* Times are on the steady clock. */
struct background_status {
    const struct background_row *row;
    const char *waits_for; /* the condition that does not hold, or NULL */
    bool is_running;
    int64_t progress_ms; /* of the run under way: its start, or its last sign of life */
    int64_t ended_ms;    /* of the last run; 0: none yet */
    int64_t took_us;
    int error; /* of the last run that was not idle */
    struct err_detail why;
    int64_t failed_ms;
    /* Failures in a row, and the first of them. Those without a quorum or without disk space do not count. */
    unsigned streak;
    int64_t streak_ms;
    struct background_totals *totals; /* valid until background_free */
    struct err_detail condition;      /* the detail of the first problem that its last run found */
    struct err_detail work_error;
    char report[80]; /* background_report */
};
/* Any thread. False: there is no row with that index. */
bool background_status_get(struct background *b, size_t index, struct background_status *status_r);
/* Appends what the last run of each job has found. Any thread. */
void background_conditions(struct background *b, struct conditions *out);

#endif
