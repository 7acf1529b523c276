/* Runs scheduling jobs: at once on the node that has created them, and otherwise on the leader. Several nodes may attempt the same
 * step, and one succeeds. */
#include "base/clock.h"
#include "base/crash.h"
#include "base/log.h"
#include "node/groupware/scheduling/internal.h"
#include "replication/condition.h"
#include "store/hidden.h"
#include "store/schedule.h"

#include <stdio.h>

enum { RETRY_MS = 15000, DELIVERY_WAIT_MS = 500, JOB_LATE_S = 300, JOB_LIFETIME_S = 2 * 24 * 3600 };

int64_t job_age_s(const struct scheduler *s, const struct schedule_job *job)
{
    return replication_trusted_ms(s->worker->services->replication) / 1000 - job->created_s;
}

bool job_is_expired(const struct scheduler *s, const struct schedule_job *job)
{
    return job_age_s(s, job) > JOB_LIFETIME_S;
}

/* It waits for the outcome of a domain move, or of a restore. */
static bool job_is_paused(struct scheduler *s, const struct schedule_job *job, uint32_t progress)
{
    const struct ownership o = store_schedule_job_ownership(s->view, job, progress);
    return o.is_unconfirmed || o.state == OWNERSHIP_FROZEN || o.state == OWNERSHIP_INCOMING ||
           (job->kind == SCHEDULE_REVIEW && store_account_is_hidden(s->view, job->owner));
}

/* Another cluster has taken it over. A job without an owner only skips the accounts that have moved. */
static bool job_has_moved(struct scheduler *s, const struct schedule_job *job)
{
    const struct ownership o = store_schedule_job_ownership(s->view, job, 0);
    return job->owner && ownership_is_elsewhere(&o);
}

static bool job_next(struct scheduler *s, uint64_t from_id, struct store_schedule_job *stored_r,
                     struct schedule_job *job_r)
{
    frame_yield(&s->frame);
    for (; store_schedule_job_next(s->view, from_id, stored_r) == 0; from_id = stored_r->id + 1)
        if (schedule_job_unpack(stored_r->value, job_r) && !job_is_paused(s, job_r, stored_r->progress))
            return true;
    return false;
}

size_t jobs_count(struct scheduler *s, uint64_t actor, uint64_t owner)
{
    struct store_schedule_job stored = {0};
    struct schedule_job job;
    size_t n = 0;
    while (job_next(s, stored.id + 1, &stored, &job))
        n += job.actor == actor && (!owner || job.owner == owner);
    return n;
}

static void skip_report(struct scheduler *s, const struct schedule_job *job)
{
    struct store_account guest;
    struct copy c;
    if (job->kind == SCHEDULE_CHANGE && copy_find(s, job->organizer, job->uid, 0, &c) &&
        store_account_get(s->view, job_account(job, s->step.progress) & ~ACCOUNT_FORCED, &guest) == 0)
        notice_add(s, job->organizer, job->actor, c.meeting, guest.address, ITIP_NOT_STORED, (struct slice){0});
}

/* A step that cannot succeed is skipped, one account at a time. */
static int copies_step(struct scheduler *s, const struct schedule_job *job, int skipped_for)
{
    if (skipped_for) {
        log_event(LOG_WARN, "calendar not updated",
                  LOG_U("account", job_account(job, s->step.progress) & ~ACCOUNT_FORCED), LOG_E("status", skipped_for));
        counter_add(s->service->failures, 1);
        skip_report(s, job);
        s->step.progress++;
    } else if (job->kind == SCHEDULE_REVIEW) {
        review_step(s, job);
    } else if (job->kind == SCHEDULE_INCOMING) {
        incoming_step(s, job);
    } else {
        deliver_step(s, job);
    }
    s->step.finish = s->step.progress == job_account_count(job) && job->mails.n == 0;
    return plan_commit(s);
}

/* Sets the crash context. False: the job has crashed a node, and must not crash the next leader too. */
static bool job_enter(struct scheduler *s, const struct schedule_job *job)
{
    uint8_t id[sizeof s->step.job];
    uint64_t account = job->actor || job->accounts.n == 0 ? job->actor : job_account(job, 0) & ~ACCOUNT_FORCED;
    struct crash_context c = {.request = {.protocol = "scheduling", .command = "job", .account = account}};
    put_le64(id, s->step.job);
    crash_text(c.request.sender, sizeof c.request.sender, arena_str(&s->arena, job->from));
    c.request.fingerprint = crash_fingerprint(&c.request, slice_make(id, sizeof id));
    crash_context_set(&c);
    return !crash_request_is_blocked();
}

/* Returns 0 when the job is gone. */
static int job_run(struct scheduler *s, uint64_t id, bool is_held)
{
    CRASH_SCOPE;
    struct store_schedule_job stored;
    struct schedule_job job;
    int rc = 0, skipped_for = 0;
    for (unsigned conflicts = 0; conflicts < ATTEMPTS_MAX; conflicts = rc ? conflicts + 1 : 0) {
        uint32_t attempted = s->step.if_progress;
        if (plan_begin(s, 0) != 0 || !job_next(s, id, &stored, &job) || stored.id != id)
            return s->error;
        if (!s->done && rc == ERR_CONFLICT && stored.progress != attempted)
            return rc; /* another node is at work on it */
        (void)schedule_job_unpack(arena_copy(&s->arena, stored.value), &job);
        s->client.account = job.actor;
        s->step.job = id;
        s->step.progress = s->step.if_progress = stored.progress;
        s->step.finish = job_has_moved(s, &job);
        if (s->step.finish)
            return plan_commit(s);
        if (!job_enter(s, &job)) {
            snprintf(s->reason, sizeof s->reason, "blocked after a crash; see mailctl crash list");
            return ERR_BUSY;
        }
        s->is_withdrawn = store_schedule_job_is_withdrawn(s->view, &job);
        bool is_mail = stored.progress >= job_account_count(&job);
        rc = is_mail ? outgoing_step(s, &job, is_held)
                     : copies_step(s, &job, stored.progress == attempted ? skipped_for : 0);
        bool is_hopeless = rc == ERR_TOOBIG || rc == ERR_INVALID || (rc != ERR_CONFLICT && job_is_expired(s, &job));
        skipped_for = !is_mail && !skipped_for && is_hopeless ? rc : 0;
        if (rc && rc != ERR_CONFLICT && !skipped_for)
            return rc;
    }
    return rc;
}

/* The mail of one owner about one meeting keeps its order. */
static uint64_t order_key(const struct schedule_job *job)
{
    return (imip_key(job->uid) + 2 * job->owner) | 1;
}

void jobs_run(struct scheduler *s, uint64_t key)
{
    struct store_schedule_job stored = {0};
    struct schedule_job job;
    AUTO(number_map) held = {};
    for (int rc = plan_begin(s, 0); rc == 0 && job_next(s, stored.id + 1, &stored, &job);) {
        uint64_t order = order_key(&job);
        if (imip_key(job.uid) != key)
            continue;
        rc = job_run(s, stored.id, number_map_get(&held, order, NULL));
        if (rc == ERR_BUSY)
            number_map_add(&held, order, 0);
        if (rc == 0 || rc == ERR_BUSY)
            rc = plan_begin(s, 0);
    }
}

/* ---- after a delivery ---- */

static void delivered_run(struct scheduler *s)
{
    uint64_t key = *(const uint64_t *)s->arg;
    scheduler_release_after(s, DELIVERY_WAIT_MS);
    jobs_run(s, key);
}

static void delivered(struct worker_backend *worker, uint64_t *key, struct task *done)
{
    scheduler_start(worker, delivered_run, key, done);
}

/* ---- the leader's sweep: of the jobs that the last sweep has seen ---- */

/* Logs a late job that has failed again, and drops an expired one. */
static int job_retry(struct scheduler *s, uint64_t id, bool is_held)
{
    struct store_schedule_job stored;
    struct schedule_job job;
    s->reason[0] = '\0';
    int rc = job_run(s, id, is_held);
    if (rc == 0 || rc == ERR_CONFLICT || plan_begin(s, 0) != 0 || !job_next(s, id, &stored, &job) || stored.id != id)
        return rc;
    const char *reason = s->reason[0] ? s->reason : err_text(rc);
    if (!job_is_expired(s, &job)) {
        if (job_age_s(s, &job) > JOB_LATE_S && number_map_add(&s->service->logged, id, 0))
            log_event(LOG_WARN, "calendar job delayed", LOG_B("from", job.from), LOG_S("reason", reason));
        return rc;
    }
    log_event(LOG_WARN, "calendar job dropped", LOG_B("from", job.from), LOG_S("reason", reason));
    counter_add(s->service->failures, 1);
    s->step.job = id;
    s->step.if_progress = stored.progress;
    s->step.finish = true;
    return plan_commit(s);
}

static void sweep_run(struct scheduler *s)
{
    struct scheduling *service = s->service;
    struct store_schedule_job stored = {0};
    struct schedule_job job;
    AUTO(number_map) held = {};
    uint64_t due_id = service->seen_id;
    unsigned failed = 0, late = 0;
    if (clock_steady_ms() >= service->retry_ms) {
        number_map_close(&service->deferred);
        service->deferred = (struct number_map){0};
        service->retry_ms = clock_steady_ms() + RETRY_MS;
    }
    while (plan_begin(s, 0) == 0 && job_next(s, stored.id + 1, &stored, &job)) {
        uint64_t order = order_key(&job);
        bool is_late = job_age_s(s, &job) > JOB_LATE_S;
        service->seen_id = stored.id;
        if (stored.id > due_id)
            continue;
        number_map_close(&s->refusing);
        s->refusing = (struct number_map){0};
        int rc = number_map_get(&service->deferred, stored.id, NULL)
                     ? ERR_BUSY
                     : job_retry(s, stored.id, number_map_get(&held, order, NULL));
        if (rc)
            number_map_add(&held, order, 0);
        if (rc && rc != ERR_CONFLICT)
            number_map_add(&service->deferred, stored.id, 0);
        failed += rc && rc != ERR_CONFLICT;
        late += is_late && rc && rc != ERR_CONFLICT;
    }
    if (late == 0) {
        number_map_close(&service->logged);
        service->logged = (struct number_map){0};
    }
    service->failed = failed;
    service->late = late;
    service->is_sweeping = false;
}

static struct scheduling *service_of(struct services *services)
{
    return container_of(services->scheduling, struct scheduling, handler);
}

int scheduling_sweep_run(struct background_job *job)
{
    struct scheduling *service = service_of(job->services);
    struct store_schedule_job stored;
    struct store_view *v;
    if (!service->is_stopping && !service->is_sweeping && store_view_open(job->services->store, &v) == 0) {
        service->is_sweeping = store_schedule_job_next(v, 0, &stored) == 0;
        store_view_close(&v);
        if (service->is_sweeping)
            scheduler_start(job->services->workers[0], sweep_run, NULL, NULL);
        else
            service->failed = service->late = 0;
    }
    const unsigned failed = service->failed, late = service->late;
    if (failed)
        err_set(&job->work_error, 0, "calendar invitations or replies that wait for another attempt: %u", failed);
    if (late)
        condition_add(&job->conditions, CONDITION_SCHEDULING_DELAYED,
                      "calendar invitations or replies that are delayed: %u", late);
    return 0;
}

/* ---- the service ---- */

static double jobs_gauge(void *arg)
{
    const struct services *services = arg;
    struct store_schedule_job stored = {0};
    AUTO_VIEW v = nullptr;
    unsigned n = 0;
    if (store_view_open(services->store, &v) != 0)
        return 0;
    while (store_schedule_job_next(v, stored.id + 1, &stored) == 0)
        n++;
    return n;
}

void scheduling_init(struct services *services, struct metrics *metrics, const struct session_limits *limits,
                     const char *hostname)
{
    struct scheduling *service = mem_alloc(sizeof *service);
    *service = (struct scheduling){.handler.delivered = delivered, .limits = limits, .hostname = hostname};
    service->failures = metrics_counter(metrics, "merlion_scheduling_failures_total",
                                        "Calendar mail and calendar updates that were given up", NULL);
    metrics_gauge(metrics, "merlion_scheduling_jobs",
                  "Calendar invitations, replies and cancellations that are not completely delivered", NULL, jobs_gauge,
                  services);
    services->scheduling = &service->handler;
}

bool scheduling_stop(struct services *services)
{
    service_of(services)->is_stopping = true;
    return service_of(services)->running == 0;
}

void scheduling_close(struct services *services)
{
    if (!services->scheduling)
        return;
    number_map_close(&service_of(services)->deferred);
    number_map_close(&service_of(services)->logged);
    mem_free(service_of(services));
    services->scheduling = NULL;
}
