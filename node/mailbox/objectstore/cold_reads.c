/* cold_reads.h. An account has one read at the bucket at a time, and LANES prefetches. These have a pool of their own, so that they
 * never delay a read. Each pool starts with its first job. */
#include "node/mailbox/objectstore/cold_reads.h"

#include "base/auto.h"
#include "base/clock.h"
#include "base/log.h"
#include "node/mailbox/objectstore/read_ahead.h"

#include <pthread.h>

enum { THREADS = 32, LANES = 16, LOG_EVERY_MS = 10 * 1000 };

struct cold_reads {
    struct cold_source source;
    struct cold_reader *reader;
    struct services *services;
    struct read_ahead *ahead;
    pthread_mutex_t lock; /* the next five */
    struct compute *pool, *prefetch_pool;
    struct task_queue prefetched; /* run by the thread that posts to it, because a reader's loop may end first */
    unsigned turn;                /* chooses the next lane */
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
    AUTO_LOCK(&c->lock);
    if (!c->stopped && !c->pool)
        c->pool = compute_new(THREADS);
    if (c->stopped)
        task_post(g->home, &j->job.task);
    else
        compute_submit(c->pool, &j->job);
}

/* ---- prefetching ---- */

struct prefetch_job {
    struct compute_job job;
    struct cold_prefetch *prefetch;
};

static void prefetch_work(struct compute_job *job)
{
    cold_prefetch_run(&container_of(job, struct prefetch_job, job)->prefetch);
}

static void prefetch_done(struct task *t)
{
    mem_free(container_of(t, struct prefetch_job, job.task));
}

static void prefetched_run(void *arg)
{
    struct cold_reads *c = arg;
    AUTO_LOCK(&c->lock);
    task_queue_run(&c->prefetched);
}

/* The pool gives each of its accounts one thread, so a lane counts as an account there. */
static void prefetch_submit(struct cold_reads *c, struct cold_prefetch *prefetch, uint64_t lane)
{
    struct prefetch_job *j = mem_alloc(sizeof *j);
    *j = (struct prefetch_job){
        {.task.run = prefetch_done, .home = &c->prefetched, .work = prefetch_work, .account = lane}, prefetch};
    if (!c->prefetch_pool)
        c->prefetch_pool = compute_new(THREADS);
    compute_submit(c->prefetch_pool, &j->job);
}

/* Leaves out the bodies of which this node still has a copy. */
static size_t upcoming_list(struct cold_reads *c, uint64_t account, const struct read_hint *hint,
                            struct body_hash next_r[READ_HINT_MAX])
{
    size_t n = hint->upcoming ? hint->upcoming(hint->arg, next_r) : 0;
    size_t missing = 0;
    if (n == 0 && hint->mailbox)
        n = read_ahead_predict(c->ahead, account, hint->mailbox, hint->uid, next_r);
    for (size_t i = 0; i < n; i++)
        if (!blob_has(c->services->blobs, &next_r[i]))
            next_r[missing++] = next_r[i];
    return missing;
}

/* A reader that downloads this message, instead of reading its header or text, will download the next ones too. */
static bool is_download(struct cold_reads *c, const struct body_get *g, uint64_t count)
{
    AUTO_VIEW v = nullptr;
    struct store_content content;
    if (g->from > 0 || store_view_open(c->services->store, &v))
        return false;
    bool is_whole = store_content_get(v, &g->hash, &content) == 0 && count >= content.size;
    return is_whole || count > BLOB_BLOCK;
}

static void source_prefetch(struct cold_source *source, const struct body_get *g, uint64_t account, uint64_t count,
                            const struct read_hint *hint)
{
    struct cold_reads *c = container_of(source, struct cold_reads, source);
    struct body_hash hashes[1 + READ_HINT_MAX] = {g->hash};
    struct cold_prefetch *plan[1 + READ_HINT_MAX];
    size_t n = cold_needs_request(c->reader, &g->hash) ? upcoming_list(c, account, hint, hashes + 1) : 0;
    if (n == 0)
        return;
    const bool whole = is_download(c, g, count);
    AUTO_LOCK(&c->lock);
    n = c->stopped ? 0 : cold_prefetch_plan(c->reader, account, hashes, 1 + n, whole, plan);
    for (size_t i = 0; i < n; i++)
        prefetch_submit(c, plan[i], 1 + account * LANES + c->turn++ % LANES);
}

/* ---- the service ---- */

static int source_record(struct cold_source *source, const struct body_hash *hash, bool bulk, struct bytes **record_r,
                         struct err_detail *e)
{
    struct cold_reads *c = container_of(source, struct cold_reads, source);
    struct err_detail why = {""};
    int rc = cold_record_read(c->reader, hash, bulk, record_r, &why);
    failure_note(c, rc, &why);
    return rc ? err_set(e, rc, "%s", why.text) : 0;
}

struct cold_reads *cold_reads_new(struct services *s, const struct cold_access *a, size_t cache_bytes)
{
    struct cold_reads *c = mem_zalloc(sizeof *c);
    c->source = (struct cold_source){.get = source_get, .prefetch = source_prefetch, .record = source_record};
    c->reader = cold_reader_new(s->store, a, cache_bytes);
    c->services = s;
    c->ahead = read_ahead_new(s->store);
    task_queue_init(&c->prefetched, prefetched_run, c);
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
    compute_free(&c->prefetch_pool);
}

void cold_reads_free(struct cold_reads **c)
{
    cold_reader_free(&(*c)->reader);
    read_ahead_free(&(*c)->ahead);
    pthread_mutex_destroy(&(*c)->lock);
    mem_free(PTR_TAKE(*c));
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
