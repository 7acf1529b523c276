/* The compute pool: a few threads for work that would hold up a loop (search in bodies, decoding, parsing of large mail,
 * reading bodies from disk). libuv's own pool is left to libraft's log writes.
 *
 *   the accounts that have work, in a ring     ann: job job job ──► bob: job ──► eve: job job ──► ann
 *
 * A thread takes the first job of the next account, runs one piece of it, and the account goes to the end. An account
 * never has two threads: whatever it asks for, others find one within the length of a piece. */
#ifndef NODE_RUNTIME_COMPUTE_H
#define NODE_RUNTIME_COMPUTE_H

#include "base/task.h"
#include "base/crash.h"

#include <stdint.h>

struct compute;

struct compute_job {
    struct task task; /* set task.run: run on home when the work is done */
    struct task_queue *home;
    void (*work)(struct compute_job *job); /* on a pool thread: a piece of some milliseconds */
    uint64_t account;                      /* whom it is for. 0: the node itself, whose jobs run side by side */
    const _Atomic bool
        *gone;        /* true: nobody waits for it any more, and its next piece is not run. NULL: always wanted */
    bool more;        /* set by work at each piece: there is another one, after the others' turns */
    bool dropped;     /* result: the work is not done, as `gone` was true */
    uint64_t used_us; /* result: processor time */
    /* the pool's: */
    struct crash_context crash; /* of the submitter, for `work` and task.run */
    void (*finish)(struct task *t);
};

struct compute *compute_new(unsigned threads);
/* The same behind all others: its threads get what the processors have left. For an operator's bulk work. */
struct compute *compute_new_behind(unsigned threads);
/* Any thread. Jobs of an account start in the order of submission. The job belongs to the pool until it is posted home. */
void compute_submit(struct compute *c, struct compute_job *job);
/* Finishes what was submitted, then stops. */
void compute_free(struct compute **c);

#endif
