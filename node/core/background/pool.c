/* The threads of background jobs. A job with a thread of its own has a pool of one.
 *
 * In the shared pool, one thread normally runs all due jobs in turn, while a spare one watches: it steps in for a job that has
 * been due for GRACE_MS. Whoever takes the last idle thread starts another, so a pool has at most as many threads as jobs. */
#include "base/auto.h"
#include "node/core/background/internal.h"

#include "base/clock.h"
#include "base/wait.h"
#include "node/core/runtime/behind.h"

#include <sys/prctl.h>

enum { GRACE_MS = 50, BEAT_MS = 1000, IDLE_MS = 3600 * 1000 };

struct pool {
    struct background *all;
    const char *name;
    bool is_low_priority;
    size_t first; /* the index of its first job */
    pthread_cond_t wake;
    /* Under the scheduler's lock. */
    bool is_ended;
    size_t job_n, thread_n, busy_n;
    pthread_t threads[];
};

static struct entry *earliest(const struct pool *p)
{
    struct entry *best = NULL;
    for (struct entry *e = p->all->entries + p->first; e < p->all->entries + p->all->n; e++)
        if (e->pool == p && !e->status.is_running && !e->is_stopping && (!best || e->due_ms < best->due_ms))
            best = e;
    return best;
}

static void *thread_run(void *arg);

static bool thread_start(struct pool *p)
{
    bool started = pthread_create(&p->threads[p->thread_n], NULL, thread_run, p) == 0;
    p->thread_n += started;
    return started;
}

/* Releases the lock meanwhile. */
static void job_take(struct pool *p, struct entry *e)
{
    e->status.is_running = true;
    e->progress_ms = clock_steady_ms();
    if (++p->busy_n == p->thread_n && p->thread_n < p->job_n)
        (void)thread_start(p); /* the next job tries again */
    pthread_mutex_unlock(&p->all->lock);
    prctl(PR_SET_NAME, e->row.name);
    background_take_turn(e);
    prctl(PR_SET_NAME, p->name);
    pthread_mutex_lock(&p->all->lock);
    p->busy_n--;
}

static void *thread_run(void *arg)
{
    struct pool *p = arg;
    prctl(PR_SET_NAME, p->name);
    if (p->is_low_priority)
        behind_others();
    AUTO_LOCK(&p->all->lock);
    for (bool has_worked = false; !p->is_ended;) {
        const int64_t now_ms = clock_steady_ms();
        /* A job that another thread is running may be due again before the earliest of the idle ones. */
        const int64_t latest_ms = clock_beat_ms(now_ms, p->job_n > 1 ? BEAT_MS : IDLE_MS);
        struct entry *e = earliest(p);
        const int64_t start_ms = e ? e->due_ms + (p->busy_n > 0 && !has_worked ? GRACE_MS : 0) : latest_ms;
        has_worked = e && now_ms >= start_ms;
        if (has_worked)
            job_take(p, e);
        else
            wait_until(&p->wake, &p->all->lock, start_ms < latest_ms ? start_ms : latest_ms);
    }
    return NULL;
}

static struct pool *pool_new(struct background *b, size_t first)
{
    const struct background_row *row = &b->entries[first].row;
    const bool is_shared = row->place == ON_SHARED_THREAD;
    struct pool *p = mem_zalloc(sizeof *p + (is_shared ? b->n : 1) * sizeof p->threads[0]);
    p->all = b;
    p->first = first;
    p->name = is_shared ? "jobs" : row->name;
    p->is_low_priority = row->place == ON_LOW_PRIORITY_THREAD;
    wait_init(&p->wake);
    return p;
}

/* NULL unless that job is the first of a pool. */
static struct pool *pool_at(const struct background *b, size_t i)
{
    struct pool *p = b->entries[i].pool;
    return p && p->first == i ? p : NULL;
}

void pools_start(struct background *b)
{
    struct pool *shared = NULL;
    for (size_t i = 0; i < b->n; i++) {
        struct entry *e = &b->entries[i];
        if (e->row.is_off || e->row.place < ON_SHARED_THREAD)
            continue;
        e->pool = e->row.place == ON_SHARED_THREAD && shared ? shared : pool_new(b, i);
        e->pool->job_n++;
        if (e->row.place == ON_SHARED_THREAD)
            shared = e->pool;
    }
    AUTO_LOCK(&b->lock);
    for (size_t i = 0; i < b->n; i++)
        if (pool_at(b, i))
            ENSURE(thread_start(pool_at(b, i)));
}

void pool_wake(struct pool *p)
{
    pthread_cond_broadcast(&p->wake);
}

static void pool_end(struct background *b, struct pool *p)
{
    pthread_mutex_lock(&b->lock);
    p->is_ended = true;
    pool_wake(p);
    pthread_mutex_unlock(&b->lock);
    for (size_t i = 0; i < p->thread_n; i++)
        pthread_join(p->threads[i], NULL);
    pthread_mutex_lock(&b->lock);
    for (size_t i = p->first; i < b->n; i++)
        if (b->entries[i].pool == p)
            b->entries[i].pool = NULL;
    pthread_mutex_unlock(&b->lock);
    pthread_cond_destroy(&p->wake);
    mem_free(p);
}

void pools_stop(struct background *b)
{
    for (size_t i = b->n; i-- > 0;)
        if (pool_at(b, i))
            pool_end(b, pool_at(b, i));
}
