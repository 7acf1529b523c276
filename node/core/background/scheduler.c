#include "base/auto.h"
#include "node/core/background/internal.h"

#include "base/clock.h"
#include "replication/condition.h"
#include "replication/health.h"

#include <stdarg.h>
#include <stdio.h>

enum { SECOND_MS = 1000, POLL_MS = 200 };

static struct entry *entry_of(struct background_job *job)
{
    return container_of(job, struct entry, job);
}

/* ---- conditions ---- */

static void now_read(struct background *b, struct replication_now *now_r)
{
    struct replication *r = b->replication;
    *now_r = (struct replication_now){0};
    if (r)
        replication_now(r, now_r);
}

static bool has_space(const struct replication_now *now)
{
    return !now->stuck && !now->disk_full && !now->state_full && !now->others_full;
}

/* What the job waits for, or NULL. */
static const char *obstacle_of(const struct entry *e, const struct replication_now *now)
{
    const struct {
        unsigned need;
        bool holds;
        const char *text;
    } conditions[] = {
        {~0U, e->all->replication != NULL, "membership"},
        {NEEDS_MAINTENANCE, !e->job.services->maintenance_off, "maintenance = yes"},
        {NEEDS_LEADER, now->is_leader, "leadership"},
        {NEEDS_WRITABLE, now->writable, "a quorum"},
        {NEEDS_CLOCK, now->clock_known, "the cluster's time"},
        {NEEDS_LEVEL, now->level && !now->syncing, "the node to catch up"},
        {NEEDS_SPACE, has_space(now), "disk space"},
    };
    for (size_t i = 0; i < sizeof conditions / sizeof *conditions; i++)
        if ((e->row.needs & conditions[i].need) && !conditions[i].holds)
            return conditions[i].text;
    return NULL;
}

void background_progress(struct background_job *job)
{
    entry_of(job)->progress_ms = clock_steady_ms();
}

void background_report(struct background_job *job, const char *format, ...)
{
    struct entry *e = entry_of(job);
    va_list args;
    va_start(args, format);
    pthread_mutex_lock(&e->all->lock);
    e->status.waits_for = NULL;
    (void)vsnprintf(e->status.report, sizeof e->status.report, format, args);
    pthread_mutex_unlock(&e->all->lock);
    va_end(args);
}

bool background_is_stopping(struct background_job *job)
{
    background_progress(job);
    return entry_of(job)->is_stopping;
}

bool background_may_continue(struct background_job *job)
{
    struct entry *e = entry_of(job);
    struct replication_now now;
    if (background_is_stopping(job))
        return false;
    now_read(e->all, &now);
    return !obstacle_of(e, &now);
}

/* ---- runs ---- */

static bool is_on_thread(const struct entry *e)
{
    return e->row.place >= ON_SHARED_THREAD;
}

/* Threads wake at the nearest full second, together with the others. A loop's poll may come a little early. */
static int64_t due_after(const struct entry *e, int64_t rest_ms)
{
    const int64_t due_ms = clock_steady_ms() + rest_ms;
    return is_on_thread(e) ? clock_beat_ms(due_ms - SECOND_MS / 2, SECOND_MS) : due_ms - POLL_MS / 2;
}

/* mailctl status reports these causes already. */
static bool failure_is_excused(struct background *b)
{
    struct replication_now now;
    now_read(b, &now);
    return b->replication && (!now.writable || !has_space(&now) || replication_zone_refuses(b->replication));
}

static void result_record(struct entry *e, int status, bool is_excused)
{
    struct background_status *st = &e->status;
    st->ended_ms = clock_steady_ms();
    st->took_us = clock_steady_us() - e->begun_us;
    e->totals.us += (uint64_t)st->took_us;
    e->totals.runs++;
    if (status == BACKGROUND_IDLE || status == ERR_CANCELED)
        return;
    st->error = status;
    st->streak = status && !is_excused ? st->streak + 1 : 0;
    if (status == 0)
        return;
    e->totals.failures++;
    st->failed_ms = st->ended_ms;
    if (st->streak == 1)
        st->streak_ms = st->ended_ms;
    err_set(&st->why, status, "%s", e->job.error.text[0] ? e->job.error.text : err_text(status));
}

static void soon_fired(uv_timer_t *t);

/* Under the lock. */
static void conditions_keep(struct entry *e, const struct conditions *found)
{
    conditions_close(&e->conditions);
    conditions_append(&e->conditions, found, "");
    e->status.condition.text[0] = 0;
    CONDITIONS_EACH(c, found)
        if (!e->status.condition.text[0] && condition_kinds[c->code].severity > SEVERITY_NOTICE)
            err_set(&e->status.condition, 0, "%s", c->detail);
}

void background_finish(struct background_job *job, int status)
{
    struct entry *e = entry_of(job);
    struct background *b = e->all;
    const bool is_excused = status < 0 && !e->is_stopping && failure_is_excused(b);
    pthread_mutex_lock(&b->lock);
    if (!job->waits_for)
        result_record(e, status, is_excused);
    if (status >= 0 && job->work_error.text[0] && !e->status.work_error.text[0]) /* once, however long it lasts */
        e->totals.failures++;
    e->status.work_error = job->work_error;
    e->status.waits_for = job->waits_for;
    conditions_keep(e, &job->conditions);
    e->status.report[0] = 0;
    e->status.is_running = false;
    e->due_ms = e->is_woken ? clock_steady_ms() : due_after(e, job->rest_ms);
    e->is_woken = false;
    const bool is_soon = e->row.place == ON_MAIN_LOOP && e->row.every_ms && job->rest_ms < POLL_MS && !e->is_stopping;
    pthread_mutex_unlock(&b->lock);
    if (is_soon && !uv_is_active((uv_handle_t *)&b->soon)) {
        b->soon.data = e;
        uv_timer_start(&b->soon, soon_fired, (uint64_t)job->rest_ms, 0);
    }
}

static void job_run(struct entry *e)
{
    struct background_job *job = &e->job;
    job->error.text[0] = job->work_error.text[0] = 0;
    conditions_close(&job->conditions);
    job->waits_for = NULL;
    job->rest_ms = e->row.every_ms;
    e->has_run = true;
    e->begun_us = clock_steady_us();
    const int status = e->row.calls.run(job);
    if (status != BACKGROUND_PENDING)
        background_finish(job, status);
}

static void job_pause(struct entry *e)
{
    if (e->has_run && e->row.calls.pause)
        e->row.calls.pause(&e->job);
    e->has_run = false;
}

/* Its problems are out of date from now on: another node may do the work. A new leader does not know when that last happened. */
static void job_hold(struct entry *e, const char *obstacle, const struct replication_now *now)
{
    struct background_status *st = &e->status;
    job_pause(e);
    AUTO_LOCK(&e->all->lock);
    st->waits_for = obstacle;
    st->is_running = e->is_woken = false;
    st->streak = 0;
    st->work_error.text[0] = 0;
    conditions_keep(e, &(struct conditions){});
    if (is_on_thread(e))
        e->due_ms = due_after(e, e->row.every_ms);
    else if ((e->row.needs & NEEDS_LEADER) && !now->is_leader)
        e->due_ms = 0;
}

void background_take_turn(struct entry *e)
{
    now_read(e->all, &e->job.now);
    const char *obstacle = obstacle_of(e, &e->job.now);
    if (obstacle)
        job_hold(e, obstacle, &e->job.now);
    else
        job_run(e);
}

void background_wake(struct background_job *job)
{
    struct entry *e = entry_of(job);
    AUTO_LOCK(&e->all->lock);
    e->is_woken = e->status.is_running;
    e->due_ms = clock_steady_ms();
    if (e->pool)
        pool_wake(e->pool);
}

/* ---- loops ---- */

/* Only this loop changes the job's status, so it can read it without the lock. */
static void job_poll(struct entry *e, const struct replication_now *now)
{
    if (e->status.is_running || e->is_stopping)
        return;
    const char *obstacle = obstacle_of(e, now);
    if (obstacle != e->status.waits_for && (obstacle || !e->has_run))
        job_hold(e, obstacle, now);
    if (obstacle || clock_steady_ms() < e->due_ms)
        return;
    e->progress_ms = clock_steady_ms();
    pthread_mutex_lock(&e->all->lock);
    e->status.is_running = true;
    pthread_mutex_unlock(&e->all->lock);
    e->job.now = *now;
    job_run(e);
}

static void soon_fired(uv_timer_t *t)
{
    struct entry *e = t->data;
    struct replication_now now;
    now_read(e->all, &now);
    job_poll(e, &now);
}

void background_poll(struct background *b, enum background_place loop, void *state)
{
    struct replication_now now;
    now_read(b, &now);
    for (struct entry *e = b->entries; e < b->entries + b->n; e++) {
        if (e->row.place != loop || e->row.is_off)
            continue;
        if (!e->row.state)
            e->job.state = state;
        job_poll(e, &now);
    }
}

/* ---- start and stop ---- */

struct background *background_start(struct services *s, struct loop *main_loop, const struct background_row *rows,
                                    size_t n)
{
    struct background *b = mem_zalloc(sizeof *b + n * sizeof b->entries[0]);
    b->services = s;
    b->n = n;
    pthread_mutex_init(&b->lock, NULL);
    uv_timer_init(&main_loop->uv, &b->soon);
    for (size_t i = 0; i < n; i++) {
        struct entry *e = &b->entries[i];
        e->all = b;
        e->row = rows[i];
        e->job.state = rows[i].state;
        e->job.services = s;
        e->status.row = &e->row;
        e->status.totals = &e->totals;
        e->status.waits_for = rows[i].needs ? "membership" : NULL;
        if (is_on_thread(e))
            e->due_ms = due_after(e, rows[i].starts_soon ? SECOND_MS : rows[i].every_ms);
    }
    pools_start(b);
    return b;
}

void background_join(struct background *b)
{
    b->replication = b->services->replication;
    AUTO_LOCK(&b->lock);
    for (struct entry *e = b->entries; e < b->entries + b->n; e++)
        if (e->row.needs) /* until its next turn */
            e->status.waits_for = NULL;
}

void background_cancel(struct background *b)
{
    uv_close((uv_handle_t *)&b->soon, NULL);
    for (struct entry *e = b->entries; e < b->entries + b->n; e++)
        e->is_stopping = !e->row.outlasts;
    for (struct entry *e = b->entries; e < b->entries + b->n; e++)
        if (!e->row.is_off && e->row.calls.stop)
            e->row.calls.stop(&e->job);
}

void background_stop(struct background *b)
{
    pools_stop(b);
    for (struct entry *e = b->entries; e < b->entries + b->n; e++)
        if (is_on_thread(e))
            job_pause(e);
    b->replication = NULL;
}

void background_state_free(struct background_job *job)
{
    mem_free(job->state);
}

void background_free(struct background **bp)
{
    struct background *b = PTR_TAKE(*bp);
    for (size_t i = b->n; i-- > 0;) {
        if (!b->entries[i].row.is_off && b->entries[i].row.calls.close)
            b->entries[i].row.calls.close(&b->entries[i].job);
        conditions_close(&b->entries[i].job.conditions);
        conditions_close(&b->entries[i].conditions);
    }
    pthread_mutex_destroy(&b->lock);
    mem_free(b);
}

void background_conditions(struct background *b, struct conditions *out)
{
    AUTO_LOCK(&b->lock);
    for (size_t i = 0; i < b->n; i++)
        conditions_append(out, &b->entries[i].conditions, "");
}

bool background_status_get(struct background *b, size_t index, struct background_status *status_r)
{
    if (index >= b->n)
        return false;
    pthread_mutex_lock(&b->lock);
    *status_r = b->entries[index].status;
    pthread_mutex_unlock(&b->lock);
    status_r->progress_ms = b->entries[index].progress_ms;
    return true;
}
