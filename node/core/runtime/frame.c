/* The frame of a coroutine, and its common steps. On the thread of the frame's loop. */
#include "node/core/runtime/frame.h"

#include "base/clock.h"
#include "node/core/runtime/compute.h"
#include "node/core/runtime/coroutine.h"
#include "node/core/runtime/proposal.h"
#include "node/core/runtime/services.h"
#include "protocol/backend.h"

enum { TURN_US = 1000 };

/* ---- the life of a frame ---- */

static void view_close(struct frame *f)
{
    if (f->view)
        store_view_close(&f->view);
}

static void result_free(struct frame *f)
{
    if (f->result)
        merlion__result__free_unpacked(f->result, NULL);
    f->result = NULL;
}

static void body_run(void *arg)
{
    struct frame *f = arg;
    f->run(f, f->arg);
    view_close(f);
    result_free(f);
    arena_close(&f->arena);
    json_decref(f->owned);
}

static void end(struct frame *f)
{
    if (f->end)
        f->end(f, f->arg);
}

static void timer_closed(uv_handle_t *timer)
{
    end(timer->data);
}

/* is_running stays set once the function has returned, so that a late frame_wake does nothing. */
static void resume(struct frame *f)
{
    CRASH_SCOPE;
    int64_t begun_us = f->used_us ? clock_thread_us() : 0;
    f->turn_ends_us = clock_steady_us() + TURN_US;
    f->is_running = true;
    if (!coroutine_resume(f->coroutine)) {
        f->is_running = false;
        if (f->used_us)
            *f->used_us += (uint64_t)(clock_thread_us() - begun_us);
    } else if (f->timer.data) {
        uv_close((uv_handle_t *)&f->timer, timer_closed);
    } else {
        end(f);
    }
}

void frame_start(struct frame *f)
{
    f->coroutine = coroutine_new(body_run, f);
    resume(f);
}

static void first_turn(struct task *t)
{
    frame_start(container_of(t, struct frame, turn));
}

void frame_post(struct frame *f)
{
    f->turn.run = first_turn;
    task_post(frame_home(f), &f->turn);
}

int frame_check(const struct frame *f)
{
    return f->is_canceled && f->is_canceled(f) ? ERR_CANCELED : 0;
}

json_t *frame_own(struct frame *f, json_t *value)
{
    if (!f->owned)
        f->owned = json_array();
    json_array_append_new(f->owned, value);
    return value;
}

/* ---- waiting ---- */

void frame_wake(struct frame *f)
{
    f->is_woken = true;
    if (!f->is_running)
        resume(f);
}

int frame_wait(struct frame *f)
{
    view_close(f);
    if (!f->is_woken)
        coroutine_suspend(f->coroutine);
    f->is_woken = false;
    return frame_check(f);
}

static void next_turn(struct task *t)
{
    frame_wake(container_of(t, struct frame, turn));
}

void frame_wake_post(struct frame *f)
{
    f->turn.run = next_turn;
    task_post(frame_home(f), &f->turn);
}

void frame_yield(struct frame *f)
{
    if (clock_steady_us() < f->turn_ends_us)
        return;
    frame_wake_post(f);
    (void)frame_wait(f);
}

static void timer_fired(uv_timer_t *timer)
{
    frame_wake(timer->data);
}

int frame_wait_until(struct frame *f, int64_t deadline_ms)
{
    int64_t left_ms = deadline_ms - clock_steady_ms();
    if (frame_check(f))
        return ERR_CANCELED;
    if (left_ms <= 0)
        return ERR_TIMEOUT;
    if (!f->timer.data) {
        loop_timer_init(&f->loop->uv, &f->timer, f);
        list_init(&f->sleeping);
    }
    if (f->sleepers)
        list_append(f->sleepers, &f->sleeping);
    uv_timer_start(&f->timer, timer_fired, (uint64_t)left_ms, 0);
    int rc = frame_wait(f);
    uv_timer_stop(&f->timer);
    list_remove(&f->sleeping);
    return rc;
}

void frame_wake_soon(struct frame *f)
{
    uv_timer_start(&f->timer, timer_fired, 0, 0);
}

void frame_sleepers_wake(struct list *sleepers)
{
    while (!list_empty(sleepers))
        frame_wake(container_of(sleepers->next, struct frame, sleeping));
}

int frame_sleep(struct frame *f, uint64_t ms)
{
    int64_t deadline_ms = clock_steady_ms() + (int64_t)ms;
    int rc = 0;
    while (rc == 0)
        rc = frame_wait_until(f, deadline_ms);
    return rc == ERR_TIMEOUT ? 0 : rc;
}

/* ---- work on other threads ---- */

struct work {
    struct compute_job job;
    struct frame *frame;
    void (*run)(void *arg);
    void *arg;
    unsigned *pending;
};

static void work_run(struct compute_job *job)
{
    const struct work *w = container_of(job, struct work, job);
    w->run(w->arg);
}

static void work_done(struct task *t)
{
    const struct work *w = container_of(t, struct work, job.task);
    if (--*w->pending == 0)
        frame_wake(w->frame);
}

int frame_work(struct frame *f, struct compute *pool, unsigned threads, void (*work)(void *arg), void *arg)
{
    struct work works[FRAME_THREADS_MAX];
    unsigned pending = threads;
    ENSURE(threads > 0 && threads <= FRAME_THREADS_MAX);
    if (frame_check(f))
        return ERR_CANCELED;
    for (unsigned i = 0; i < threads; i++) {
        works[i] =
            (struct work){{.task.run = work_done, .home = frame_home(f), .work = work_run}, f, work, arg, &pending};
        compute_submit(pool, &works[i].job);
    }
    return frame_wait(f);
}

static void op_done(struct backend_op *op)
{
    frame_wake(op->owner);
}

struct backend_op frame_op(struct frame *f, struct backend_client *client)
{
    return (struct backend_op){.done = op_done, .owner = f, .client = client};
}

int frame_op_wait(struct frame *f, const struct backend_op *op)
{
    return frame_wait(f) ? ERR_CANCELED : op->status;
}

/* ---- the replicated state ---- */

struct barrier {
    struct read_barrier read;
    struct frame *frame;
};

static void synced(struct task *t)
{
    frame_wake(container_of(t, struct barrier, read.task)->frame);
}

int frame_sync(struct frame *f)
{
    int64_t deadline_ms = f->barrier_ms ? clock_steady_ms() + f->barrier_ms : 0;
    struct barrier b = {
        {.task.run = synced, .home = frame_home(f), .deadline_ms = deadline_ms, .for_client = f->for_client}, f};
    if (frame_check(f))
        return ERR_CANCELED;
    replication_read(f->services->replication, &b.read);
    return frame_wait(f) ? ERR_CANCELED : b.read.status;
}

int frame_sync_view(struct frame *f, struct store_view **view_r)
{
    int rc = frame_sync(f);
    return rc ? rc : store_view_open(f->services->store, view_r);
}

struct commit {
    struct proposal proposal;
    struct frame *frame;
    int status;
};

static void committed(struct proposal *p, int status, const Merlion__Result *result)
{
    struct commit *c = container_of(p, struct commit, proposal);
    c->status = status;
    c->frame->voters = p->propose.voters;
    if (result)
        c->frame->result = merlion__result__unpack(NULL, p->propose.result->n, p->propose.result->p);
    frame_wake(c->frame);
}

int frame_propose(struct frame *f, const Merlion__Command *command, int64_t deadline_ms,
                  const Merlion__Result **result_r)
{
    struct commit c = {.frame = f, .status = frame_check(f)};
    result_free(f);
    if (c.status == 0) {
        proposal_send(&c.proposal, f->services->replication, frame_home(f), command, deadline_ms, committed);
        (void)frame_wait(f);
    }
    if (result_r)
        *result_r = f->result;
    return c.status;
}

int frame_commit(struct frame *f, const Merlion__Command *command, const Merlion__Result **result_r,
                 struct err_detail *e)
{
    int rc = frame_propose(f, command, 0, result_r);
    const Merlion__Result *r = f->result;
    if (rc == 0 && frame_check(f))
        rc = ERR_TIMEOUT;
    return rc ? err_set(e, rc, "%s", r && r->text && r->text[0] ? r->text : err_text(rc)) : 0;
}
