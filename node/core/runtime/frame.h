/* The frame of a coroutine: a function with local variables that runs on a loop, and whose steps return when they are done.
 * A frame belongs to the thread of its loop, which may be the main loop or a worker's.
 *
 *     job->frame = (struct frame){.services = s, .loop = loop, .run = job_run, .arg = job, .end = job_free};
 *     frame_start(&job->frame);
 *
 * A step that returns `int` returns ERR_CANCELED if the frame is canceled. The function must then return soon, and must not use
 * services->replication, which may be gone. A step that has begun is always waited for, so its state may be on the stack.
 * Each coroutine keeps its own crash context (base/crash.h), and begins with that of its starter. */
#ifndef NODE_RUNTIME_FRAME_H
#define NODE_RUNTIME_FRAME_H

#include "base/err.h"
#include "base/list.h"
#include "base/mem.h"
#include "io/loop.h"
#include "store/command.pb-c.h"

#include <jansson.h>

struct backend_client;
struct backend_op;
struct compute;
struct frame;
struct services;
struct store_view;

typedef void frame_function(struct frame *f, void *arg);

/* Embedded in its owner. All members but the first group begin as zero. */
struct frame {
    struct services *services;
    struct loop *loop;
    frame_function *run;
    void *arg;
    /* Optional. Runs outside the coroutine when `run` has returned, and may free the frame. After a sleep, that is a loop turn later. */
    frame_function *end;
    /* Optional. Whether the node is stopping or the client has left. Asked before and after each step. */
    bool (*is_canceled)(const struct frame *f);
    struct list *sleepers; /* optional: the frame is in this list while it sleeps, for frame_sleepers_wake */
    uint64_t *used_us;     /* optional: gets the CPU time of each turn that ends in a wait */
    unsigned barrier_ms;   /* the time limit of frame_sync; 0: the default */
    bool for_client;       /* of frame_sync, as in struct read_barrier */

    /* For the function. */
    struct arena arena;      /* freed when it returns */
    struct store_view *view; /* closed by the next wait. Set by the function */
    uint64_t voters;         /* propose.voters of the last commit */

    struct coroutine *coroutine;
    bool is_running, is_woken;
    int64_t turn_ends_us;
    struct task turn;
    uv_timer_t timer; /* initialized by the first sleep */
    struct list sleeping;
    Merlion__Result *result;
    json_t *owned;
};

/* Runs the function at once, until it first waits. The frame may have ended when this returns. */
void frame_start(struct frame *f);
/* Any thread: starts it from its loop. */
void frame_post(struct frame *f);

static inline struct task_queue *frame_home(const struct frame *f)
{
    return &f->loop->queue;
}
/* 0 or ERR_CANCELED. */
int frame_check(const struct frame *f);
/* Takes the reference, which may be NULL, and returns it borrowed until the function returns. */
json_t *frame_own(struct frame *f, json_t *value);

/* ---- steps ---- */

/* A read barrier. */
int frame_sync(struct frame *f);
/* The same, and then a view that the caller closes. */
int frame_sync_view(struct frame *f, struct store_view **view_r);
/* Returns the status of proposal_callback, or ERR_CANCELED if nothing was proposed. deadline_ms: as for proposal_send.
 * result_r may be NULL; *result_r is NULL, or valid until the next commit. */
int frame_propose(struct frame *f, const Merlion__Command *command, int64_t deadline_ms,
                  const Merlion__Result **result_r);
/* The same with the default deadline and the error's text. If the frame is canceled meanwhile, success becomes ERR_TIMEOUT: the
 * function must end, but must not report that nothing has happened. */
int frame_commit(struct frame *f, const Merlion__Command *command, const Merlion__Result **result_r,
                 struct err_detail *e);
int frame_sleep(struct frame *f, uint64_t ms);
enum { FRAME_THREADS_MAX = 16 };
/* Runs `work` on that many threads of the pool at once. */
int frame_work(struct frame *f, struct compute *pool, unsigned threads, void (*work)(void *arg), void *arg);
/* For long loops. It is cheap, and lets the loop serve others once the function has run for a millisecond. */
void frame_yield(struct frame *f);
/* The head of a backend operation (protocol/backend.h), and the wait for its status. */
struct backend_op frame_op(struct frame *f, struct backend_client *client);
int frame_op_wait(struct frame *f, const struct backend_op *op);

/* ---- for making further steps ---- */

/* Suspends the function until frame_wake, which may come first. Cancellation does not end the wait. 0 or ERR_CANCELED. */
int frame_wait(struct frame *f);
/* A completion calls this as its last action: the frame may have ended when it returns. */
void frame_wake(struct frame *f);
/* The same from a later task, for a completion that goes on afterwards. */
void frame_wake_post(struct frame *f);
/* frame_wait for a loop that checks a condition: it also ends at the deadline (steady clock), and by frame_sleepers_wake.
 * ERR_TIMEOUT if the deadline had passed before the call. */
int frame_wait_until(struct frame *f, int64_t deadline_ms);
/* Wakes a frame that is in frame_wait_until, but from the loop. */
void frame_wake_soon(struct frame *f);
/* Ends the sleep of frames that have been canceled. */
void frame_sleepers_wake(struct list *sleepers);

#endif
