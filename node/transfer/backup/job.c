#include "node/transfer/backup/job.h"

#include "base/clock.h"
#include "node/core/runtime/behind.h"

#include <unistd.h>

enum { TICK_MS = 1000, WORK_US = 5000, RESTS = 2 /* as long as it worked */, REST_US_MAX = 200 * 1000 };

struct jobs {
    struct loop *loop;
    struct job *now;
    uv_timer_t timer;
    bool joined, closed;
};

/* ---- on its thread ---- */

static bool step(void *arg, const struct backup_progress *p)
{
    struct job *j = arg;
    int64_t worked = clock_steady_us() - j->since_us;
    pthread_mutex_lock(&j->lock);
    j->progress = *p;
    pthread_mutex_unlock(&j->lock);
    if (worked >= WORK_US) {
        usleep((useconds_t)(RESTS * worked < REST_US_MAX ? RESTS * worked : REST_US_MAX));
        int64_t now = clock_steady_us();
        j->rested_us += now - j->since_us - worked;
        j->since_us = now;
    }
    return !atomic_load(&j->stop);
}

static void *run(void *arg)
{
    struct job *j = arg;
    pthread_setname_np(pthread_self(), "backup");
    behind_others();
    j->since_us = clock_steady_us();
    j->work(j);
    task_post(&j->jobs->loop->queue, &j->task);
    return NULL;
}

/* ---- main loop ---- */

static void ended(struct task *t)
{
    struct job *j = container_of(t, struct job, task);
    struct jobs *jobs = j->jobs;
    if (!jobs->joined)
        pthread_join(j->thread, NULL);
    pthread_mutex_destroy(&j->lock);
    jobs->now = NULL;
    uv_timer_stop(&jobs->timer);
    j->done(j);
}

static void tick(uv_timer_t *t)
{
    struct jobs *jobs = t->data;
    jobs->now->tick(jobs->now);
}

struct jobs *jobs_new(struct loop *loop)
{
    struct jobs *jobs = mem_zalloc(sizeof *jobs);
    jobs->loop = loop;
    loop_timer_init(&loop->uv, &jobs->timer, jobs);
    return jobs;
}

void jobs_stop(struct jobs *jobs)
{
    if (jobs->now && !jobs->joined) {
        job_stop(jobs->now);
        pthread_join(jobs->now->thread, NULL);
        jobs->joined = true;
    }
    uv_timer_stop(&jobs->timer);
    if (!jobs->closed)
        uv_close((uv_handle_t *)&jobs->timer, NULL);
    jobs->closed = true;
}

void jobs_free(struct jobs **jobs)
{
    mem_free(PTR_TAKE(*jobs));
}

bool jobs_busy(const struct jobs *jobs)
{
    return jobs->now || jobs->closed;
}

void job_start(struct jobs *jobs, struct job *j)
{
    ENSURE(!jobs_busy(jobs));
    j->jobs = jobs;
    j->task.run = ended;
    j->watch = (struct backup_watch){.arg = j, .step = step};
    atomic_init(&j->stop, false);
    pthread_mutex_init(&j->lock, NULL);
    jobs->now = j;
    uv_timer_start(&jobs->timer, tick, TICK_MS, TICK_MS);
    ENSURE(pthread_create(&j->thread, NULL, run, j) == 0);
}

void job_stop(struct job *j)
{
    atomic_store(&j->stop, true);
}

struct backup_progress job_progress(struct job *j)
{
    pthread_mutex_lock(&j->lock);
    struct backup_progress p = j->progress;
    pthread_mutex_unlock(&j->lock);
    return p;
}
