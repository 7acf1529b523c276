/* cold_reads.h. The threads start with the first cold read. An account has one request at the bucket at a time. */
#include "node/objectstore/cold_reads.h"

#include "base/clock.h"
#include "base/log.h"

#include <pthread.h>

enum { THREADS = 32, LOG_EVERY_MS = 10 * 1000 };

struct cold_reads {
    struct cold_source source;
    struct cold_reader *reader;
    pthread_mutex_t lock; /* the next two */
    struct compute *pool;
    bool stopped;
    _Atomic uint64_t errors;
    _Atomic int64_t logged_ms;
};

struct cold_job {
    struct compute_job job;
    struct cold_reads *reads;
    struct body_get *get;
    uint64_t count;
};

static void failure_note(struct cold_reads *c, int status, const struct err_detail *e)
{
    if (status == 0 || status == ERR_NOTFOUND || status == ERR_CANCELED)
        return;
    int64_t now = clock_steady_ms();
    int64_t last = atomic_load(&c->logged_ms);
    atomic_fetch_add(&c->errors, 1);
    if ((last == 0 || now - last >= LOG_EVERY_MS) && atomic_compare_exchange_strong(&c->logged_ms, &last, now))
        log_event(LOG_WARN, "cannot read a message from the bucket", LOG_S("why", e->text));
}

static void job_work(struct compute_job *job)
{
    struct cold_job *j = container_of(job, struct cold_job, job);
    struct body_get *g = j->get;
    struct blob_range range;
    struct err_detail e = {"the request waited too long for its turn"};
    bool late = g->deadline_ms && clock_steady_ms() > g->deadline_ms;
    int rc = late ? ERR_TIMEOUT : cold_range_read(j->reads->reader, &g->hash, g->from, j->count, &range, &e);
    failure_note(j->reads, rc, &e);
    g->status = rc == 0 || rc == ERR_NOTFOUND || rc == ERR_CANCELED ? rc : ERR_UNAVAILABLE;
    if (rc)
        return;
    g->body = range.octets;
    g->at = range.at;
    g->part = range.at > 0 || range.octets->n < range.size;
}

static void job_done(struct task *t)
{
    struct cold_job *j = container_of(t, struct cold_job, job.task);
    struct body_get *g = j->get;
    mem_free(j);
    g->task.run(&g->task);
}

static void source_get(struct cold_source *source, struct body_get *g, uint64_t account, uint64_t count)
{
    struct cold_reads *c = container_of(source, struct cold_reads, source);
    struct cold_job *j = mem_zalloc(sizeof *j);
    *j = (struct cold_job){.job = {.task.run = job_done, .home = g->home, .work = job_work, .account = account},
                           .reads = c,
                           .get = g,
                           .count = count};
    g->status = ERR_CANCELED;
    pthread_mutex_lock(&c->lock);
    if (!c->stopped && !c->pool)
        c->pool = compute_new(THREADS);
    if (c->stopped)
        task_post(g->home, &j->job.task);
    else
        compute_submit(c->pool, &j->job);
    pthread_mutex_unlock(&c->lock);
}

static int source_record(struct cold_source *source, const struct body_hash *hash, bool bulk, struct bytes **record_r,
                         struct err_detail *e)
{
    struct cold_reads *c = container_of(source, struct cold_reads, source);
    struct err_detail why = {""};
    int rc = cold_record_read(c->reader, hash, bulk, record_r, &why);
    failure_note(c, rc, &why);
    return rc ? err_set(e, rc, "%s", why.text) : 0;
}

struct cold_reads *cold_reads_new(struct store *s, const struct cold_access *a, size_t cache_bytes)
{
    struct cold_reads *c = mem_zalloc(sizeof *c);
    c->source = (struct cold_source){.get = source_get, .record = source_record};
    c->reader = cold_reader_new(s, a, cache_bytes);
    pthread_mutex_init(&c->lock, NULL);
    return c;
}

struct cold_source *cold_reads_source(struct cold_reads *c)
{
    return &c->source;
}

void cold_reads_stop(struct cold_reads *c)
{
    pthread_mutex_lock(&c->lock);
    c->stopped = true;
    pthread_mutex_unlock(&c->lock);
    compute_free(&c->pool);
}

void cold_reads_free(struct cold_reads **c)
{
    cold_reader_free(&(*c)->reader);
    pthread_mutex_destroy(&(*c)->lock);
    mem_free(*c);
    *c = NULL;
}

uint64_t cold_reads_suspect_take(struct cold_reads *c)
{
    return cold_reader_suspect_take(c->reader);
}

void cold_reads_stats(struct cold_reads *c, struct cold_reader_stats *st_r, uint64_t *errors_r)
{
    cold_reader_stats(c->reader, st_r);
    *errors_r = atomic_load(&c->errors);
}
