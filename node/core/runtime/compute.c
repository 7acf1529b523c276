#include "node/core/runtime/compute.h"

#include "base/clock.h"
#include "base/err.h"
#include "base/list.h"
#include "base/mem.h"
#include "base/spin_guard.h"

#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

enum { BUCKETS = 256, BEHIND_NICE = 5 /* a quarter of the time where others want it all */ };

/* An account while it has jobs. */
struct turn {
    struct list ring; /* in compute.ring while it may be served */
    struct turn *next;
    uint64_t account;
    struct task *first, **last; /* compute_job.task, linked by next */
    unsigned running;           /* of its pieces */
};

struct compute {
    pthread_mutex_t lock;
    pthread_cond_t ready;
    struct list ring;
    struct turn *turns[BUCKETS]; /* by account */
    bool stop, behind;
    unsigned thread_n;
    pthread_t threads[];
};

/* ---- the ring; all under the lock ---- */

static struct turn **turn_place(struct compute *c, uint64_t account)
{
    struct turn **at = &c->turns[account % BUCKETS];
    while (*at && (*at)->account != account)
        at = &(*at)->next;
    return at;
}

/* To the end of the ring if there is work that may be taken; gone if there is none at all. True: there is. */
static bool turn_settle(struct compute *c, struct turn *t)
{
    bool busy = t->running > 0 && t->account != 0;
    list_remove(&t->ring);
    if (t->first && !busy) {
        list_append(&c->ring, &t->ring);
        return true;
    }
    if (!t->first && t->running == 0) {
        *turn_place(c, t->account) = t->next;
        mem_free(t);
    }
    return false;
}

static struct turn *turn_of(struct compute *c, uint64_t account)
{
    struct turn **at = turn_place(c, account), *t = *at;
    if (t)
        return t;
    t = *at = mem_zalloc(sizeof *t);
    list_init(&t->ring);
    t->account = account;
    t->last = &t->first;
    return t;
}

static void job_add(struct turn *t, struct compute_job *job)
{
    job->task.next = NULL;
    *t->last = &job->task;
    t->last = &job->task.next;
}

static struct compute_job *job_take(struct compute *c)
{
    while (list_empty(&c->ring) && !c->stop)
        pthread_cond_wait(&c->ready, &c->lock);
    if (list_empty(&c->ring))
        return NULL;
    struct turn *t = container_of(c->ring.next, struct turn, ring);
    struct task *first = t->first;
    t->first = first->next;
    if (!t->first)
        t->last = &t->first;
    t->running++;
    if (turn_settle(c, t))
        pthread_cond_signal(&c->ready);
    return container_of(first, struct compute_job, task);
}

/* ---- threads ---- */

static void piece_run(struct compute_job *job)
{
    CRASH_SCOPE;
    spin_guard_step();
    crash_context_set(&job->crash);
    int64_t begun = clock_thread_us();
    job->more = false;
    job->dropped = job->gone && atomic_load(job->gone);
    if (!job->dropped)
        job->work(job);
    job->used_us += (uint64_t)(clock_thread_us() - begun);
}

static void job_finish(struct task *t)
{
    struct compute_job *job = container_of(t, struct compute_job, task);
    crash_context_set(&job->crash);
    t->run = job->finish;
    t->run(t);
}

static void job_post(struct compute_job *job)
{
    job->finish = job->task.run;
    job->task.run = job_finish;
    task_post(job->home, &job->task);
}

static void *thread_run(void *arg)
{
    struct compute *c = arg;
    pthread_setname_np(pthread_self(), c->behind ? "behind" : "compute");
    if (c->behind)
        (void)setpriority(PRIO_PROCESS, (id_t)gettid(), BEHIND_NICE); /* of this thread alone; may always be lowered */
    pthread_mutex_lock(&c->lock);
    for (struct compute_job *job; (job = job_take(c)) != NULL;) {
        pthread_mutex_unlock(&c->lock);
        piece_run(job);
        uint64_t account = job->account;
        bool more = job->more;
        if (!more)
            job_post(job); /* it is not ours from here on */
        pthread_mutex_lock(&c->lock);
        struct turn *t = *turn_place(c, account);
        t->running--;
        if (more)
            job_add(t, job);
        turn_settle(c, t); /* nobody is woken for it: this thread takes one */
    }
    pthread_mutex_unlock(&c->lock);
    return NULL;
}

static struct compute *threads_new(unsigned threads, bool behind)
{
    struct compute *c = mem_zalloc(sizeof *c + threads * sizeof c->threads[0]);
    pthread_mutex_init(&c->lock, NULL);
    pthread_cond_init(&c->ready, NULL);
    list_init(&c->ring);
    c->behind = behind;
    for (; c->thread_n < threads; c->thread_n++)
        ENSURE(pthread_create(&c->threads[c->thread_n], NULL, thread_run, c) == 0);
    return c;
}

struct compute *compute_new(unsigned threads)
{
    return threads_new(threads, false);
}

struct compute *compute_new_behind(unsigned threads)
{
    return threads_new(threads, true);
}

void compute_submit(struct compute *c, struct compute_job *job)
{
    job->crash = crash_context;
    pthread_mutex_lock(&c->lock);
    struct turn *t = turn_of(c, job->account);
    job_add(t, job);
    bool ready = list_empty(&t->ring) && turn_settle(c, t); /* else it keeps its place */
    pthread_mutex_unlock(&c->lock);
    if (ready) /* who wakes finds the lock free */
        pthread_cond_signal(&c->ready);
}

void compute_free(struct compute **cp)
{
    struct compute *c = PTR_TAKE(*cp);
    if (!c)
        return;
    pthread_mutex_lock(&c->lock);
    c->stop = true;
    pthread_cond_broadcast(&c->ready);
    pthread_mutex_unlock(&c->lock);
    for (unsigned i = 0; i < c->thread_n; i++)
        pthread_join(c->threads[i], NULL);
    pthread_mutex_destroy(&c->lock);
    pthread_cond_destroy(&c->ready);
    mem_free(c);
}
