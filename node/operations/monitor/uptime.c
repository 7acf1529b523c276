#include "node/operations/monitor/uptime.h"

#include "base/auto.h"
#include "base/clock.h"
#include "base/log.h"
#include "node/core/cluster/writes.h"
#include "node/operations/monitor/uptime_burn.h"
#include "node/operations/monitor/uptime_store.h"

enum {
    LEADER_PAUSE_MS = 60 * 1000,
    FOLLOWER_PAUSE_MS = 10 * 60 * 1000,
    LEAST_PAUSE_MS = 2000,
    WRITE_WAIT_MS = 2000,
    CLOCK_STEP_MS = 2000,
    CAUSE_MS = 2000,
    MARK_SPAN_S = 31 * 24 * UPTIME_HOUR_S, /* bounds the work for one sample */
};

struct uptime {
    struct services *services;
    const char *data_dir;

    /* The main thread's. */
    bool is_running;
    struct uptime_alarm alarm;
    int64_t clock_offset_ms; /* at the last sample */
    int64_t stepped_s;       /* the time to which trusted time last stepped forward */
    int64_t sample_start_s;  /* of the last sample that had the cluster's time; INT64_MAX: none yet */
    int64_t sampled_ms;      /* the steady clock then, or at the start */
    int64_t repeat_end_s;    /* the time before this has passed before */
    int64_t marked_s;        /* up to here, that is on record */
    struct health_report *health;
    struct probe_sample failure; /* is added again at failure_ms, when the health report knows its cause */
    int64_t failure_ms;          /* steady clock; 0: none waits */
    enum uptime_outbound outbound;
    int64_t outbound_failing_ms;

    /* The writer's. */
    struct uptime_events events;
    uint64_t situation; /* at the last complete replication */
    int64_t replicated_ms;
    int save_status, replicate_status;
    _Atomic bool is_probing;

    pthread_mutex_t lock; /* for the rest */
    struct uptime_file pending;
    bool is_dirty;
    struct uptime_requests requests;
};

/* ---- the pending records: any thread ---- */

/* Closes `series`. Beyond the limit, the oldest hours are lost, and count as unmeasured. */
static void pending_add(struct uptime *u, struct buf *series)
{
    struct slice record;
    uint32_t hour;
    if (buf_len(series) == 0)
        return;
    pthread_mutex_lock(&u->lock);
    uptime_series_merge(&u->pending.series, buf_slice(series));
    struct slice kept = buf_slice(&u->pending.series);
    while (kept.n > UPTIME_PENDING_MAX && uptime_series_next(&kept, &hour, &record))
        ;
    buf_consume(&u->pending.series, buf_len(&u->pending.series) - kept.n);
    u->is_dirty = true;
    pthread_mutex_unlock(&u->lock);
    buf_close(series);
}

/* They reach the disk with the next sample, so that traffic causes no further fsync. */
static void requests_add(struct uptime *u)
{
    int64_t now_s = replication_clock_ms(u->services->replication) / 1000;
    AUTO_LOCK(&u->lock);
    uptime_requests_record(&u->requests, now_s, u->is_probing ? &u->pending.series : NULL);
}

static struct buf pending_copy(struct uptime *u)
{
    struct buf series = {0};
    AUTO_LOCK(&u->lock);
    buf_append_slice(&series, buf_slice(&u->pending.series));
    return series;
}

/* Stops at a record that has changed since it was copied. */
static void pending_remove(struct uptime *u, struct slice replicated)
{
    struct slice record;
    uint32_t hour;
    AUTO_LOCK(&u->lock);
    for (struct slice rest = replicated; uptime_series_next(&rest, &hour, &record); replicated = rest) {
        struct slice entry = slice_first(replicated, replicated.n - rest.n);
        if (!slice_eq(entry, slice_first(buf_slice(&u->pending.series), entry.n)))
            break;
        buf_consume(&u->pending.series, entry.n);
        u->is_dirty = true;
    }
}

/* Records why no sample followed the last one. If another node measured that second, the merge discards this. */
static void gap_explain(struct uptime *u, const char *cause)
{
    struct buf series = {0};
    pthread_mutex_lock(&u->lock);
    if (u->pending.measured_s && !u->pending.is_gap_explained)
        uptime_series_add_run(&series, u->pending.measured_s, u->pending.measured_s + 1, 0, cause);
    u->pending.is_gap_explained = true;
    pthread_mutex_unlock(&u->lock);
    pending_add(u, &series);
}

/* ---- the writer ---- */

static void pending_save(struct uptime *u)
{
    AUTO_BUF encoded = {};
    pthread_mutex_lock(&u->lock);
    memcpy(u->pending.release, u->events.release, sizeof u->pending.release);
    if (u->is_dirty || u->save_status)
        uptime_file_encode(&u->pending, &encoded);
    u->is_dirty = false;
    pthread_mutex_unlock(&u->lock);
    int rc = buf_len(&encoded) ? uptime_file_save(u->data_dir, buf_slice(&encoded)) : 0;
    if (rc && !u->save_status)
        log_event(LOG_WARN, "cannot save the uptime records", LOG_E("code", rc));
    u->save_status = rc;
}

/* Writes a part of the pending records, or if there are none, removes expired ones. ERR_BUSY: there are more. */
static int store_update(struct uptime *u, struct slice pending)
{
    struct store_view *v;
    AUTO_ARENA arena = {};
    struct err_detail e;
    Merlion__Command command;
    if (store_view_open(u->services->store, &v))
        return ERR_UNAVAILABLE;
    Merlion__AttributesSet *set = attributes_command(&arena, &command);
    struct slice part = uptime_store_merge(v, pending, &arena, set);
    if (pending.n == 0)
        uptime_store_prune(v, replication_trusted_ms(u->services->replication) / 1000, &arena, set);
    store_view_close(&v);
    int rc = set->n_changes ? write_command_within(u->services, WRITE_WAIT_MS, &command, &e) : 0;
    if (rc == 0)
        pending_remove(u, part);
    return rc == 0 && part.n < pending.n ? ERR_BUSY : rc;
}

static void replicate_if_due(struct uptime *u, bool is_leader, uint64_t situation)
{
    int64_t steady_ms = clock_steady_ms();
    bool is_due =
        situation != u->situation || steady_ms - u->replicated_ms >= (is_leader ? LEADER_PAUSE_MS : FOLLOWER_PAUSE_MS);
    if (!is_due || steady_ms - u->replicated_ms < LEAST_PAUSE_MS)
        return;
    AUTO_BUF pending = pending_copy(u);
    int rc = buf_len(&pending) ? ERR_CONFLICT : 0;
    for (unsigned i = 0; rc == ERR_CONFLICT && i < REPLICATION_MEMBERS_MAX; i++) /* all nodes write at once */
        rc = store_update(u, buf_slice(&pending));
    if (rc != ERR_BUSY && rc != ERR_CONFLICT)
        u->replicate_status = rc;
    if (rc == 0) {
        u->situation = situation;
        u->replicated_ms = steady_ms;
        if (is_leader)
            store_update(u, (struct slice){0});
    }
}

static bool member_sum(void *arg, const struct store_member *m)
{
    *(uint64_t *)arg += m->id;
    return true;
}

/* Changes when a node comes or goes. Then this one may be the only witness of an incident, or the next to be replaced. */
static uint64_t situation_of(struct store_view *v, const struct replication_now *now)
{
    uint64_t facts[] = {0, now->term, now->voters_reachable, now->contact_lapses, now->draining};
    store_member_each(v, member_sum, &facts[0]);
    return checksum64(slice_make(facts, sizeof facts));
}

static int writer_run(struct background_job *job)
{
    struct uptime *u = job->state;
    const struct replication_now now = job->now;
    struct store_view *v;
    struct buf events = {0};
    int rc = store_view_open(u->services->store, &v);
    if (rc)
        return rc;
    u->is_probing = setting_equals(v, SETTING_PROBE, "yes");
    bool can_write = now.writable && now.clock_known;
    uint64_t situation = situation_of(v, &now);
    store_view_close(&v);
    requests_add(u);
    uptime_events_poll(&u->events, u->services, &now, &events);
    if (u->is_probing)
        pending_add(u, &events);
    else
        gap_explain(u, "the probe was off");
    buf_close(&events);
    pending_save(u);
    if (can_write)
        replicate_if_due(u, now.is_leader, situation);
    else
        u->situation = 0;
    if (can_write && u->replicate_status)
        err_set(&job->work_error, 0, "cannot replicate the records: %s", err_text(u->replicate_status));
    if (u->save_status)
        err_set(&job->error, u->save_status, "cannot save %s/uptime: %s", u->data_dir, err_text(u->save_status));
    return u->save_status;
}

/* ---- samples ---- */

/* A success under a wrong date would hide what really happened then. A node that has started without a quorum has only its own
 * clock, which is good enough for failures, unless it has gone back. */
static bool is_dated_reliably(struct uptime *u, const struct probe_sample *s, bool clock_known)
{
    struct replication *r = u->services->replication;
    if (!clock_known)
        return probe_sample_has(s, PROBE_DOWN) && u->pending.measured_s && s->time_ms / 1000 >= u->pending.measured_s;
    int64_t trusted_ms = replication_trusted_ms(r);
    int64_t offset_ms = trusted_ms - clock_steady_ms();
    bool has_jumped = replication_clock_jump_ms(r) != 0 || s->time_ms > trusted_ms + CLOCK_STEP_MS;
    if (u->clock_offset_ms && offset_ms - u->clock_offset_ms > CLOCK_STEP_MS)
        u->stepped_s = trusted_ms / 1000;
    /* Samples from before a step may still come, so the gap is known only with the first one after it. */
    if (has_jumped || (u->pending.measured_s < u->stepped_s && u->pending.measured_s < s->time_ms / 1000))
        gap_explain(u, "the clocks jumped");
    u->clock_offset_ms = offset_ms;
    return !has_jumped;
}

/* Is the sample in repeated time? That time is marked in advance, because all nodes may be stopped when it comes. */
static bool repeat_mark(struct uptime *u, int64_t start_s, int64_t end_s, struct buf *series)
{
    if (start_s < u->sample_start_s && end_s < u->pending.measured_s) {
        int64_t unseen_s = (clock_steady_ms() - u->sampled_ms) / 1000; /* the step may be this old */
        u->marked_s = start_s - (unseen_s < MARK_SPAN_S ? unseen_s : MARK_SPAN_S);
        u->repeat_end_s = u->pending.measured_s;
    }
    int64_t until_s = u->repeat_end_s < end_s + MARK_SPAN_S ? u->repeat_end_s : end_s + MARK_SPAN_S;
    uptime_series_add_run(series, u->marked_s, until_s, UPTIME_REPEATED, "");
    u->marked_s = until_s;
    u->sample_start_s = start_s;
    u->sampled_ms = clock_steady_ms();
    return start_s < u->repeat_end_s;
}

static void sampled(void *arg, const struct probe_sample *sample)
{
    struct uptime *u = arg;
    struct probe_sample s = *sample;
    struct replication_now now;
    struct buf series = {0};
    int64_t end_s = (s.time_ms + s.interval_ms) / 1000;
    replication_now(u->services->replication, &now);
    if (!u->is_running || !is_dated_reliably(u, &s, now.clock_known))
        return;
    s.is_repeat = now.clock_known && repeat_mark(u, s.time_ms / 1000, end_s, &series);
    pthread_mutex_lock(&u->lock);
    if (now.clock_known && end_s > u->pending.measured_s)
        u->pending.measured_s = end_s;
    u->pending.is_gap_explained = false;
    pthread_mutex_unlock(&u->lock);
    uptime_sample_add(&s, probe_sample_has(&s, PROBE_DOWN) ? health_report_get(u->health) : NULL, &series);
    if (u->outbound)
        uptime_series_add_run(&series, s.time_ms / 1000, end_s, (uint32_t)u->outbound << UPTIME_OUTBOUND_SHIFT, "");
    pending_add(u, &series);
    uptime_alarm_sample(&u->alarm, &s);
    if (probe_sample_has(&s, PROBE_DOWN) && !u->failure_ms) {
        u->failure = s;
        u->failure_ms = clock_steady_ms() + CAUSE_MS;
    }
}

void uptime_sender_note(struct uptime *u, const struct uptime_sender *sender)
{
    u->outbound = uptime_outbound_judge(sender, clock_steady_ms(), &u->outbound_failing_ms);
    if (u->failure_ms && clock_steady_ms() >= u->failure_ms) {
        struct buf series = {0};
        uptime_sample_add(&u->failure, health_report_get(u->health), &series);
        pending_add(u, &series);
        u->failure_ms = 0;
    }
}

static void asked(void *arg, struct asked *a)
{
    struct uptime *u = arg;
    if (u->is_running)
        requests_add(u);
    AUTO_BUF pending = pending_copy(u);
    asked_answer(&a, buf_slice(&pending));
}

/* ---- life cycle ---- */

struct uptime *uptime_new(struct services *s, const char *data_dir, struct probe *probe, struct health_report *health,
                          struct questions *questions)
{
    struct uptime *u = mem_alloc(sizeof *u);
    *u = (struct uptime){.services = s,
                         .data_dir = data_dir,
                         .health = health,
                         .alarm = {.services = s, .questions = questions},
                         .lock = PTHREAD_MUTEX_INITIALIZER};
    probe_observe(probe, sampled, u);
    questions_answerer_set(questions, QUESTION_UPTIME, asked, u);
    return u;
}

void uptime_start(struct uptime *u)
{
    struct replication_now now;
    int rc = uptime_file_load(u->data_dir, &u->pending);
    if (rc && rc != ERR_NOTFOUND)
        log_event(LOG_WARN, "cannot read the uptime records", LOG_E("code", rc));
    replication_now(u->services->replication, &now);
    if (u->pending.cluster_id != now.cluster_id) {
        buf_close(&u->pending.series);
        u->pending = (struct uptime_file){.cluster_id = now.cluster_id};
    }
    memcpy(u->events.release, u->pending.release, sizeof u->events.release);
    gap_explain(u, "all nodes were stopped");
    u->sample_start_s = INT64_MAX;
    u->sampled_ms = clock_steady_ms();
    u->is_running = true;
}

/* The node stops. */
static void writer_pause(struct background_job *job)
{
    struct uptime *u = job->state;
    requests_add(u);
    u->is_dirty = u->is_dirty || u->is_probing;
    pending_save(u);
}

const struct background_calls uptime_job = {.run = writer_run, .pause = writer_pause};

static int alarm_run(struct background_job *job)
{
    struct uptime *u = job->state;
    uptime_alarm_tick(&u->alarm, &job->now, &job->conditions);
    return 0;
}

static void alarm_stop(struct background_job *job)
{
    struct uptime *u = job->state;
    u->is_running = false;
    u->alarm.is_stopped = true;
}

const struct background_calls error_budget_job = {.run = alarm_run, .stop = alarm_stop};

void uptime_free(struct uptime **u)
{
    if (!*u)
        return;
    question_close(&(*u)->alarm.question);
    buf_close(&(*u)->pending.series);
    mem_free(PTR_TAKE(*u));
}
