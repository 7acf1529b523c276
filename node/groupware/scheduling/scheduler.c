/* A scheduler's coroutine, and the command that it plans. On a worker. */
#include "base/clock.h"
#include "node/core/runtime/coroutine.h"
#include "node/core/runtime/proposal.h"
#include "node/groupware/scheduling/internal.h"
#include "store/schedule.h"

enum { TURN_US = 1000, PLAN_CHANGES = 128, PLAN_BYTES = 1 << 20, PLAN_MEMORY = 32 << 20 };

static void release(struct scheduler *s)
{
    if (s->done)
        task_post(home_of(s->worker), s->done);
    s->done = NULL;
}

static void patience_ended(uv_timer_t *timer)
{
    release(timer->data);
}

void scheduler_release_after(struct scheduler *s, uint64_t ms)
{
    uv_timer_start(&s->patience, patience_ended, ms, 0);
}

static void plan_close(struct scheduler *s)
{
    if (s->view)
        store_view_close(&s->view);
    number_map_close(&s->times);
    s->times = (struct number_map){0};
    arena_reset(&s->arena);
}

static void closed(uv_handle_t *timer)
{
    struct scheduler *s = timer->data;
    s->service->running--;
    mem_free(s);
}

static void body(void *arg)
{
    struct scheduler *s = arg;
    uv_timer_init(&s->worker->loop->uv, &s->patience);
    s->patience.data = s;
    s->run(s);
    release(s);
    plan_close(s);
    arena_close(&s->arena);
    number_map_close(&s->refusing);
    uv_close((uv_handle_t *)&s->patience, closed);
}

static void resume(void *arg)
{
    CRASH_SCOPE;
    struct scheduler *s = arg;
    s->turn_ends_us = clock_steady_us() + TURN_US;
    (void)coroutine_resume(s->co);
}

static void woken(struct task *t)
{
    resume(container_of(t, struct scheduler, wake));
}

void scheduler_start(struct worker_backend *worker, void (*run)(struct scheduler *s), void *arg, struct task *done)
{
    struct scheduler *s = mem_alloc(sizeof *s);
    *s = (struct scheduler){.service = container_of(worker->services->scheduling, struct scheduling, handler),
                            .worker = worker,
                            .run = run,
                            .arg = arg,
                            .co = coroutine_new(body, s),
                            .wake.run = woken,
                            .done = done};
    s->service->running++;
    task_post(home_of(worker), &s->wake);
}

void scheduler_wait(struct scheduler *s)
{
    coroutine_suspend(s->co);
}

void scheduler_yield(struct scheduler *s)
{
    if (clock_steady_us() < s->turn_ends_us)
        return;
    task_post(home_of(s->worker), &s->wake);
    scheduler_wait(s);
}

static void op_done(struct backend_op *op)
{
    struct scheduler *s = op->owner;
    task_post(home_of(s->worker), &s->wake);
}

struct backend_op scheduler_op(struct scheduler *s)
{
    return (struct backend_op){.done = op_done, .owner = s, .client = &s->client};
}

struct calendar_caller scheduler_caller(struct scheduler *s)
{
    return (struct calendar_caller){.service = s->worker->services->calendar,
                                    .account = s->client.account,
                                    .arena = &s->arena,
                                    .co = s->co,
                                    .home = home_of(s->worker),
                                    .resume = resume,
                                    .arg = s};
}

/* ---- the plan ---- */

int plan_begin(struct scheduler *s, uint64_t actor)
{
    struct services *services = s->worker->services;
    plan_close(s);
    s->itip = (struct itip){.arena = &s->arena, .times = &s->times};
    s->command = dav_command_new(&s->arena, actor);
    merlion__schedule_step__init(&s->step);
    s->bytes = 0;
    s->is_withdrawn = false;
    s->error = s->service->is_stopping || store_view_open(services->store, &s->view) ? ERR_UNAVAILABLE : 0;
    if (s->error == 0)
        s->itip.now_s = replication_clock_ms(services->replication) / 1000;
    return s->error;
}

bool plan_check(struct scheduler *s, int rc)
{
    if (s->error == 0)
        s->error = rc;
    return s->error == 0;
}

bool plan_is_full(const struct scheduler *s)
{
    return s->error || s->command->dav_write->n_changes >= PLAN_CHANGES || s->bytes >= PLAN_BYTES ||
           s->step.add.len > 0 || (s->arena.total >= PLAN_MEMORY && s->step.progress > s->step.if_progress);
}

struct slice plan_take(struct scheduler *s, struct buf *b)
{
    struct slice taken = arena_copy(&s->arena, buf_slice(b));
    buf_close(b);
    return taken;
}

void plan_job_add(struct scheduler *s, struct schedule_job *job)
{
    if (job->accounts.n == 0 && job->mails.n == 0)
        return;
    job->created_s = s->itip.now_s;
    job->epoch = store_schedule_epoch(s->view, job->owner, job->actor);
    struct slice packed = schedule_job_pack(&s->arena, job);
    s->step.add = (ProtobufCBinaryData){packed.n, (uint8_t *)packed.p};
}

struct commit {
    struct proposal proposal;
    struct scheduler *scheduler;
    int status;
    uint32_t refused; /* the change, from 1 */
};

static void committed(struct proposal *p, int status, const Merlion__Result *result)
{
    struct commit *c = container_of(p, struct commit, proposal);
    c->status = status;
    c->refused = result && status ? result->next : 0;
    task_post(home_of(c->scheduler->worker), &c->scheduler->wake);
}

int plan_commit(struct scheduler *s)
{
    struct commit c = {.scheduler = s};
    const Merlion__DavWrite *w = s->command->dav_write;
    store_view_close(&s->view);
    if (s->error)
        return s->error;
    s->command->schedule = s->step.job || s->step.add.len ? &s->step : NULL;
    proposal_send(&c.proposal, s->worker->services->replication, home_of(s->worker), s->command,
                  backend_deadline(s->worker), committed);
    scheduler_wait(s);
    if (c.status == ERR_CONFLICT || c.refused == 0 || c.refused > w->n_changes || !w->changes[c.refused - 1]->by_server)
        return c.status;
    return number_map_add(&s->refusing, w->changes[c.refused - 1]->account, 0) ? ERR_CONFLICT : c.status;
}
