/* A scheduler's coroutine, and the command that it plans. On a worker. */
#include "node/groupware/scheduling/internal.h"
#include "store/schedule.h"

#include <semaphore.h>

enum { PLAN_CHANGES = 128, PLAN_BYTES = 1 << 20, PLAN_MEMORY = 32 << 20 };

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
    store_view_close(&s->view);
    number_map_close(&s->times);
    s->times = (struct number_map){0};
    notice_clear(&s->notice);
    buf_close(&s->requests);
    s->requests = (struct buf){0};
    arena_reset(&s->arena);
}

static void closed(uv_handle_t *timer)
{
    struct scheduler *s = timer->data;
    s->service->running--;
    mem_free(s);
}

static void body(struct frame *f, void *arg)
{
    struct scheduler *s = arg;
    loop_timer_init(&f->loop->uv, &s->patience, s);
    s->run(s);
    release(s);
    plan_close(s);
    arena_close(&s->arena);
    number_map_close(&s->refusing);
    uv_close((uv_handle_t *)&s->patience, closed);
}

void scheduler_start(struct worker_backend *worker, void (*run)(struct scheduler *s), void *arg, struct task *done)
{
    struct scheduler *s = mem_alloc(sizeof *s);
    *s = (struct scheduler){.service = container_of(worker->services->scheduling, struct scheduling, handler),
                            .worker = worker,
                            .run = run,
                            .arg = arg,
                            .frame = {.services = worker->services, .loop = worker->loop, .run = body, .arg = s},
                            .done = done};
    s->service->running++;
    frame_post(&s->frame);
}

struct waiter {
    struct task done;
    sem_t ended;
};

static void waiter_wake(struct task *t)
{
    sem_post(&container_of(t, struct waiter, done)->ended);
}

int scheduling_wait(struct services *services, void (*run)(struct scheduler *s), void *arg)
{
    struct scheduling *service = container_of(services->scheduling, struct scheduling, handler);
    struct waiter w = {.done.run = waiter_wake};
    service->running++; /* before the test, so that the workers outlast the wait */
    int rc = service->is_stopping ? ERR_UNAVAILABLE : 0;
    sem_init(&w.ended, 0, 0);
    if (rc == 0)
        scheduler_start(services->workers[0], run, arg, &w.done);
    while (rc == 0 && sem_wait(&w.ended) != 0)
        continue;
    sem_destroy(&w.ended);
    service->running--;
    return rc;
}

struct calendar_caller scheduler_caller(struct scheduler *s)
{
    return (struct calendar_caller){
        .service = s->worker->services->calendar, .account = s->client.account, .arena = &s->arena, .frame = &s->frame};
}

/* ---- the plan ---- */

static size_t expand(struct itip *t, struct slice text, struct ical_range range, struct ical_instance **instances_r)
{
    struct scheduler *s = container_of(t, struct scheduler, itip);
    struct calendar_caller caller = scheduler_caller(s);
    struct calendar_item item = {.text = text};
    if (!plan_check(s, calendar_instances(&caller, range, &item, 1)) || item.is_incomplete)
        return 0;
    *instances_r = item.instances;
    return item.instance_n;
}

int plan_begin(struct scheduler *s, uint64_t actor)
{
    struct services *services = s->worker->services;
    plan_close(s);
    s->itip = (struct itip){.arena = &s->arena, .times = &s->times, .expand = expand};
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

void plan_job_add(struct scheduler *s, struct schedule_job *job)
{
    notice_attach(s, job);
    if (job->accounts.n == 0 && job->mails.n == 0)
        return;
    job->created_s = s->itip.now_s;
    job->epoch = store_schedule_epoch(s->view, job->owner, job->actor);
    struct slice packed = schedule_job_pack(&s->arena, job);
    s->step.add = (ProtobufCBinaryData){packed.n, (uint8_t *)packed.p};
}

int plan_commit(struct scheduler *s)
{
    const Merlion__DavWrite *w = s->command->dav_write;
    const Merlion__Result *result;
    struct schedule_job notice = s->notice.job;
    if (notice.owner && s->step.add.len == 0)
        plan_job_add(s, &notice);
    if (buf_len(&s->requests) > 0 && s->step.add.len == 0)
        plan_job_add(s, &s->requests_job);
    store_view_close(&s->view);
    if (s->error)
        return s->error;
    s->command->schedule = s->step.job || s->step.add.len ? &s->step : NULL;
    int rc = frame_propose(&s->frame, s->command, backend_deadline(s->worker), &result);
    uint32_t refused = result && rc ? result->next : 0; /* the change, from 1 */
    if (rc == ERR_CONFLICT || refused == 0 || refused > w->n_changes || !w->changes[refused - 1]->by_server)
        return rc;
    return number_map_add(&s->refusing, w->changes[refused - 1]->account, 0) ? ERR_CONFLICT : rc;
}
