#include "replication/applier/internal.h"

#include "base/clock.h"
#include "base/wait.h"
#include "replication/replication.h"
#include "store/dry_run.h"
#include "store/repack.h"

#include <errno.h>

enum { HOUSEKEEPING_MS = 1000, MARK_SLOW_MS = 2000 };

void applier_fail(struct applier *a, int status, const char *why)
{
    a->failed = true;
    a->c.fatal(a->c.arg, status, why);
}

static void news_run(struct task *t)
{
    struct applier *a = container_of(t, struct applier, task);
    atomic_store(&a->posted, false);
    a->c.news(a->c.arg);
}

void applier_news_post(struct applier *a)
{
    if (!atomic_exchange(&a->posted, true))
        task_post(a->c.home, &a->task);
}

struct applier_entry *applier_queue_take(struct applier *a, uint64_t most)
{
    struct applier_entry *e = a->first;
    if (!e || e->index > most)
        return NULL;
    a->first = e->next;
    if (!a->first)
        a->last = &a->first;
    a->queued_bytes -= e->n;
    return e;
}

void applier_entries_free(struct applier_entry *e)
{
    while (e) {
        struct applier_entry *next = e->next;
        mem_free(e);
        e = next;
    }
}

/* ---- the thread ---- */

/* On a slow disk it takes at most a fifth of the thread's time. */
static void mark_keep(struct applier *a, int64_t now)
{
    if (!a->c.mark || now < a->mark_sync_ms)
        return;
    if (mark_sync(a->c.mark) != 0)
        applier_fail(a, ERR_IO, "sync the acknowledged-index watermark");
    int64_t took = clock_steady_ms() - now;
    a->mark_sync_ms = now + took + 4 * (took < MARK_SLOW_MS ? took : MARK_SLOW_MS);
}

static void housekeeping(struct applier *a)
{
    int64_t now = clock_steady_ms();
    if (now < a->housekeeping_ms)
        return;
    a->housekeeping_ms = clock_beat_ms(now, HOUSEKEEPING_MS);
    pthread_mutex_unlock(&a->lock);
    applier_space_look(a);
    applier_bodies_retry(a);
    applier_awaited_check(a);
    mark_keep(a, clock_steady_ms());
    pthread_mutex_lock(&a->lock);
}

static void repack_serve(struct applier *a)
{
    struct err_detail e = {""};
    if (a->failed || !store_repack_waits(a->c.store))
        return;
    pthread_mutex_unlock(&a->lock);
    int rc = store_repack_serve(a->c.store, &e);
    if (rc != 0)
        applier_fail(a, rc, e.text);
    pthread_mutex_lock(&a->lock);
}

/* One at a time, so that previews cannot hold up the log. */
static void dry_run_serve(struct applier *a)
{
    struct propose *p = a->dry_runs;
    const bool can_run = !a->stop && !a->failed;
    if (!p)
        return;
    a->dry_runs = p->impl;
    pthread_mutex_unlock(&a->lock);
    p->status = can_run ? store_dry_run(a->c.store, p->command, &p->result) : ERR_UNAVAILABLE;
    task_post(p->home, &p->task);
    pthread_mutex_lock(&a->lock);
}

static void *run(void *arg)
{
    struct applier *a = arg;
    pthread_setname_np(pthread_self(), "applier");
    pthread_mutex_lock(&a->lock);
    while (!a->stop) {
        housekeeping(a);
        dry_run_serve(a);
        repack_serve(a);
        if (a->going && (applier_level_step(a) || applier_nowhere_step(a) || applier_batch_step(a)))
            continue;
        if ((a->going && applier_gap_apply(a)) || a->stop || a->dry_runs)
            continue;
        wait_until(&a->wake, &a->lock, a->housekeeping_ms);
    }
    while (a->dry_runs)
        dry_run_serve(a);
    pthread_mutex_unlock(&a->lock);
    return NULL;
}

int applier_start(const struct applier_config *c, struct applier **a_r)
{
    struct applier *a = mem_zalloc(sizeof *a);
    a->c = *c;
    a->last = &a->first;
    list_init(&a->refused);
    a->results_last = &a->news.results;
    a->batch_results_last = &a->batch_results;
    a->task.run = news_run;
    struct store_position p;
    store_position(c->store, &p);
    a->store_index = a->replay_until = p.index;
    a->replay_term = p.term;
    a->applied = p.index;
    int rc = held_open(&a->held, c->data_dir);
    if (rc != 0) {
        held_close(&a->held);
        mem_free(a);
        return rc;
    }
    a->held_from = a->held.from;
    a->held_to = a->held_put = a->held.to;
    applier_space_look(a);
    applier_events_set(a);
    pthread_mutex_init(&a->lock, NULL);
    wait_init(&a->wake);
    rc = pthread_create(&a->thread, NULL, run, a);
    if (rc != 0) {
        held_close(&a->held);
        mem_free(a);
        return err_from_errno(rc);
    }
    *a_r = a;
    return 0;
}

void applier_stop(struct applier *a)
{
    pthread_mutex_lock(&a->lock);
    a->stop = true;
    pthread_cond_signal(&a->wake);
    pthread_mutex_unlock(&a->lock);
    pthread_join(a->thread, NULL);
}

void applier_free(struct applier **ap)
{
    struct applier *a = PTR_TAKE(*ap);
    if (!a)
        return;
    applier_entries_free(a->first);
    applier_entries_free(a->again);
    held_close(&a->held);
    applier_bodies_close(a);
    if (a->import)
        store_import_abort(&a->import);
    while (a->news.results) {
        struct applier_result *x = a->news.results;
        a->news.results = x->next;
        bytes_unref(&x->result);
        mem_free(x);
    }
    pthread_cond_destroy(&a->wake);
    pthread_mutex_destroy(&a->lock);
    mem_free(a);
}

/* ---- from the core ---- */

void applier_log_loaded(struct applier *a, uint64_t index)
{
    a->loaded_index = index; /* read only after applier_go, which takes the lock */
}

/* Without a snapshot the log reaches back to the beginning: nothing that was held back is needed. */
void applier_go(struct applier *a)
{
    pthread_mutex_lock(&a->lock);
    if (!a->restored) {
        held_remove(&a->held);
        a->held_from = a->held_to = a->held_put = 0;
    }
    a->going = true;
    pthread_cond_signal(&a->wake);
    pthread_mutex_unlock(&a->lock);
}

static uint64_t within_reach(const struct applier *a)
{
    return a->committed < a->persisted ? a->committed : a->persisted;
}

/* It comes in several steps: on the own disk, on a majority's. Only the last one is worth waking for. */
bool applier_give(struct applier *a, struct applier_entry *first, uint64_t committed, uint64_t term, uint64_t persisted)
{
    pthread_mutex_lock(&a->lock);
    uint64_t before = within_reach(a);
    *a->last = first;
    for (; *a->last; a->last = &(*a->last)->next)
        a->queued_bytes += (*a->last)->n;
    a->committed = committed;
    a->committed_term = term;
    a->persisted = persisted;
    bool work = within_reach(a) != before || a->behind;
    pthread_mutex_unlock(&a->lock);
    return work;
}

/* Not under the lock: it would wake only to wait for that. */
void applier_wake(struct applier *a)
{
    pthread_cond_signal(&a->wake);
}

void applier_snapshot(struct applier *a, uint64_t index, uint64_t term)
{
    pthread_mutex_lock(&a->lock);
    a->snapshot_index = index;
    a->snapshot_term = term;
    a->snapshot_reached = false;
    pthread_cond_signal(&a->wake);
    pthread_mutex_unlock(&a->lock);
}

void applier_import(struct applier *a, struct store_import *i, const struct store_position *p)
{
    pthread_mutex_lock(&a->lock);
    ENSURE(!a->import);
    a->import = i;
    a->import_position = *p;
    pthread_cond_signal(&a->wake);
    pthread_mutex_unlock(&a->lock);
}

void applier_dry_run(struct applier *a, struct propose *p)
{
    pthread_mutex_lock(&a->lock);
    p->impl = a->dry_runs;
    a->dry_runs = p;
    pthread_cond_signal(&a->wake);
    pthread_mutex_unlock(&a->lock);
}

void applier_take(struct applier *a, struct applier_news *n_r)
{
    pthread_mutex_lock(&a->lock);
    *n_r = a->news;
    n_r->behind = a->behind;
    n_r->copy_min = a->holding ? a->hold_min : 0;
    a->news = (struct applier_news){.results = NULL};
    a->results_last = &a->news.results;
    pthread_mutex_unlock(&a->lock);
    n_r->applied = atomic_load(&a->applied);
}

uint64_t applier_applied(const struct applier *a)
{
    return atomic_load(&a->applied);
}

uint64_t applier_pending(const struct applier *a)
{
    return atomic_load(&a->blobs_issued) - atomic_load(&a->blobs_done) - atomic_load(&a->refused_n);
}

uint64_t applier_refused(const struct applier *a)
{
    return atomic_load(&a->unstored_n);
}

int applier_digest(struct applier *a, uint64_t index, struct sum128 *digest_r)
{
    int rc = ERR_NOTFOUND;
    pthread_mutex_lock(&a->lock);
    for (unsigned i = 0; i < APPLIER_DIGESTS; i++) {
        if (index != 0 && a->digests[i].index == index) {
            *digest_r = a->digests[i].digest;
            rc = 0;
        }
    }
    pthread_mutex_unlock(&a->lock);
    return rc;
}
