/* Coroutines for work between paired clusters. Main loop. */
#include "base/clock.h"
#include "node/pairing/internal.h"
#include "node/core/runtime/coroutine.h"
#include "node/core/runtime/proposal.h"

struct pair_job {
    struct pairing *pairing;
    struct task start;
    struct coroutine *coroutine;
    void (*run)(struct pair_job *job, void *arg);
    void *arg;
    bool is_running, is_woken;
    uv_timer_t timer;
    struct list sleeping; /* in pairing.sleepers */
    struct read_barrier barrier;
    struct proposal proposal;
    int status; /* of the proposal */
    Merlion__Result *result;
};

static void result_free(struct pair_job *job)
{
    if (job->result)
        merlion__result__free_unpacked(job->result, NULL);
    job->result = NULL;
}

static void job_free(uv_handle_t *timer)
{
    result_free(timer->data);
    mem_free(timer->data);
}

static void resume(struct pair_job *job)
{
    job->is_running = true;
    if (coroutine_resume(job->coroutine))
        uv_close((uv_handle_t *)&job->timer, job_free);
    else
        job->is_running = false;
}

static void body_run(void *arg)
{
    struct pair_job *job = arg;
    job->run(job, job->arg);
}

static void begin(struct task *t)
{
    struct pair_job *job = container_of(t, struct pair_job, start);
    job->coroutine = coroutine_new(body_run, job);
    uv_timer_init(&job->pairing->loop->uv, &job->timer);
    job->timer.data = job;
    resume(job);
}

static struct pair_job *job_new(struct services *s, void (*run)(struct pair_job *job, void *arg), void *arg)
{
    struct pair_job *job = mem_alloc(sizeof *job);
    *job = (struct pair_job){.pairing = s->pairing, .start.run = begin, .run = run, .arg = arg};
    return job;
}

void pair_job_start(struct services *s, void (*run)(struct pair_job *job, void *arg), void *arg)
{
    begin(&job_new(s, run, arg)->start);
}

bool pair_job_post(struct services *s, void (*run)(struct pair_job *job, void *arg), void *arg)
{
    struct pair_job *job = job_new(s, run, arg);
    bool is_posted = pairing_post(s->pairing, &job->start);
    if (!is_posted)
        mem_free(job);
    return is_posted;
}

struct services *pair_job_services(struct pair_job *job)
{
    return job->pairing->services;
}

struct task_queue *pair_job_home(struct pair_job *job)
{
    return &job->pairing->loop->queue;
}

void pair_job_wake(struct pair_job *job)
{
    job->is_woken = true;
    if (!job->is_running)
        resume(job);
}

int pair_job_wait(struct pair_job *job)
{
    if (!job->is_woken)
        coroutine_suspend(job->coroutine);
    job->is_woken = false;
    return job->pairing->stopping ? ERR_CANCELED : 0;
}

static void timer_fired(uv_timer_t *timer)
{
    pair_job_wake(timer->data);
}

int pair_job_wait_until(struct pair_job *job, int64_t deadline_ms)
{
    int64_t left_ms = deadline_ms - clock_steady_ms();
    if (job->pairing->stopping)
        return ERR_CANCELED;
    if (left_ms <= 0)
        return ERR_TIMEOUT;
    list_append(&job->pairing->sleepers, &job->sleeping);
    uv_timer_start(&job->timer, timer_fired, (uint64_t)left_ms, 0);
    int rc = pair_job_wait(job);
    uv_timer_stop(&job->timer);
    list_remove(&job->sleeping);
    return rc;
}

void pair_job_wake_soon(struct pair_job *job)
{
    uv_timer_start(&job->timer, timer_fired, 0, 0);
}

void pair_jobs_cancel(struct pairing *p)
{
    while (!list_empty(&p->sleepers))
        pair_job_wake(container_of(p->sleepers.next, struct pair_job, sleeping));
}

int pair_job_sleep(struct pair_job *job, unsigned ms)
{
    int64_t deadline_ms = clock_steady_ms() + ms;
    int rc = 0;
    while (rc == 0)
        rc = pair_job_wait_until(job, deadline_ms);
    return rc == ERR_TIMEOUT ? 0 : rc;
}

struct work {
    struct compute_job compute;
    struct pair_job *job;
    void (*run)(void *arg);
    void *arg;
    unsigned *pending;
};

static void work_run(struct compute_job *compute)
{
    const struct work *w = container_of(compute, struct work, compute);
    w->run(w->arg);
}

static void work_done(struct task *t)
{
    const struct work *w = container_of(t, struct work, compute.task);
    if (--*w->pending == 0)
        pair_job_wake(w->job);
}

int pair_job_work(struct pair_job *job, unsigned threads, void (*work)(void *arg), void *arg)
{
    enum { POOL_THREADS = 16 }; /* they mostly wait for the disk or the bucket */
    struct work works[POOL_THREADS];
    unsigned pending = threads;
    ENSURE(threads > 0 && threads <= POOL_THREADS);
    if (job->pairing->stopping)
        return ERR_CANCELED;
    if (!job->pairing->pool)
        job->pairing->pool = compute_new(POOL_THREADS);
    for (unsigned i = 0; i < threads; i++) {
        works[i] = (struct work){
            {.task.run = work_done, .home = pair_job_home(job), .work = work_run}, job, work, arg, &pending};
        compute_submit(job->pairing->pool, &works[i].compute);
    }
    return pair_job_wait(job);
}

void pairing_work_stop(struct pairing *p)
{
    compute_free(&p->pool);
}

uint64_t pair_job_voters(const struct pair_job *job)
{
    return job->proposal.propose.voters;
}

static void synced(struct task *t)
{
    pair_job_wake(container_of(t, struct pair_job, barrier.task));
}

int pair_job_sync(struct pair_job *job)
{
    if (job->pairing->stopping)
        return ERR_CANCELED;
    job->barrier = (struct read_barrier){
        .task.run = synced, .home = pair_job_home(job), .deadline_ms = clock_steady_ms() + PAIR_TIMEOUT_MS};
    replication_read(job->pairing->services->replication, &job->barrier);
    return pair_job_wait(job) ? ERR_CANCELED : job->barrier.status;
}

int pair_job_view(struct pair_job *job, struct store_view **view_r)
{
    int rc = pair_job_sync(job);
    return rc ? rc : store_view_open(job->pairing->services->store, view_r);
}

static void committed(struct proposal *p, int status, const Merlion__Result *result)
{
    struct pair_job *job = container_of(p, struct pair_job, proposal);
    job->status = status;
    if (result)
        job->result = merlion__result__unpack(NULL, p->propose.result->n, p->propose.result->p);
    pair_job_wake(job);
}

int pair_job_commit(struct pair_job *job, const Merlion__Command *command, const Merlion__Result **result_r,
                    struct err_detail *e)
{
    result_free(job);
    job->status = ERR_CANCELED;
    if (!job->pairing->stopping) {
        proposal_send(&job->proposal, job->pairing->services->replication, pair_job_home(job), command, 0, committed);
        if (pair_job_wait(job) && job->status == 0)
            job->status = ERR_TIMEOUT; /* the job must end, and must not report that nothing has happened */
    }
    const Merlion__Result *r = job->result;
    if (result_r)
        *result_r = r;
    return job->status ? err_set(e, job->status, "%s", r && r->text && r->text[0] ? r->text : err_text(job->status))
                       : 0;
}
