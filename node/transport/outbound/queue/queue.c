#include "node/transport/outbound/queue/queue.h"

#include "base/clock.h"
#include "node/transport/outbound/queue/deliver/callout.h"
#include "node/transport/outbound/queue/deliver/caps.h"
#include "node/transport/outbound/queue/deliver/outages.h"
#include "node/transport/outbound/queue/deliver/direct.h"
#include "node/transport/outbound/queue/pledges.h"
#include "node/transport/outbound/queue/quarantine.h"
#include "node/transport/outbound/queue/release.h"
#include "node/transport/outbound/queue/reports.h"
#include "node/transport/outbound/queue/reserve.h"
#include "node/transport/outbound/queue/rotation.h"
#include "node/transport/outbound/queue/void.h"
#include "node/transport/outbound/queue/warnings.h"
#include "replication/condition.h"

enum {
    TICK_MS = 100,
    TICK_IDLE_MS = 1000, /* nothing is being delivered */
    SLOW_MS = 1000,
    SPREAD_MS = 50,
    DRAIN_MS = 10000,        /* for what is under way when the node stops */
    DRAIN_OUTCOME_MS = 5000, /* and then for its outcomes */
};

struct queue {
    struct ground ground;
    struct dispatch dispatch;
    struct reserve reserve;
    struct leases leases;
    struct voids voids;
    struct reports reports, dmarc_reports;
    struct pledges pledges;
    struct rotation rotation;
    struct warnings warnings;
    struct release release;
    struct quarantine quarantine;
    struct callouts callouts;

    struct background *background;
    uv_timer_t tick;
    int64_t slow_ms;  /* steady; the next slow tick */
    int64_t drain_ms; /* steady */
    struct task wake_task;
    _Atomic bool wake_posted, drain_wanted, flush_wanted, stop_wanted; /* any thread */
};

/* ---- background jobs ---- */

static bool job_waits(struct background_job *job, const struct queue *q)
{
    if (q->ground.draining || !atomic_load(&q->ground.ready))
        job->waits_for = "the node to send mail";
    return job->waits_for;
}

int queue_release_run(struct background_job *job)
{
    struct queue *q = job->state;
    int rc = queue_command_outcome(&q->release.command);
    if (!job_waits(job, q))
        release_tick(&q->release);
    return rc;
}

int queue_quarantine_run(struct background_job *job)
{
    struct queue *q = job->state;
    int rc = queue_command_outcome(&q->quarantine.command);
    if (!job_waits(job, q))
        quarantine_tick(&q->quarantine);
    return rc;
}

int queue_rotation_run(struct background_job *job)
{
    struct queue *q = job->state;
    int rc = queue_command_outcome(&q->rotation.command);
    if (!job_waits(job, q))
        rotation_tick(&q->rotation);
    return rc;
}

int queue_warnings_run(struct background_job *job)
{
    struct queue *q = job->state;
    int rc = queue_command_outcome(&q->warnings.command);
    if (!job_waits(job, q))
        warnings_tick(&q->warnings);
    return rc;
}

int queue_stops_run(struct background_job *job)
{
    struct queue *q = job->state;
    return !job_waits(job, q) && senders_upkeep(&q->dispatch.deliveries.senders) ? 0 : BACKGROUND_IDLE;
}

int queue_reports_run(struct background_job *job)
{
    struct queue *q = job->state;
    if (job_waits(job, q))
        return BACKGROUND_IDLE;
    const int tls = reports_send_tick(&q->reports, &job->now);
    const int dmarc = reports_send_tick(&q->dmarc_reports, &job->now);
    return tls < dmarc ? tls : dmarc; /* an error before success, and that before BACKGROUND_IDLE */
}

/* ---- ticks ---- */

/* Who we are to the cluster. */
static void identity_refresh(struct queue *q, const struct replication_now *now)
{
    struct ground *g = &q->ground;
    bool ready = now->id && now->boot && !now->syncing && now->clock_known;
    atomic_store(&g->node, now->id);
    atomic_store(&g->boot, now->boot);
    if (atomic_exchange(&g->ready, ready) != ready && ready)
        leases_look_soon(&q->leases, SPREAD_MS);
}

static void drain_begin(struct queue *q)
{
    q->ground.draining = true;
    q->drain_ms = clock_steady_ms();
    dispatch_drain(&q->dispatch);
    reports_drain(&q->reports);
    reports_drain(&q->dmarc_reports);
    pledges_drain(&q->pledges);
}

static void drain_end(struct queue *q)
{
    q->ground.draining = false;
    leases_look_soon(&q->leases, SPREAD_MS);
}

static void finish(struct queue *q)
{
    q->ground.stopped = true;
    reports_close(&q->reports);
    reports_close(&q->dmarc_reports);
    rotation_close(&q->rotation);
    callouts_close(&q->callouts);
    dispatch_close(&q->dispatch);
    reserve_close(&q->reserve);
    leases_close(&q->leases);
    uv_close((uv_handle_t *)&q->tick, NULL);
    loop_stop(&q->ground.loop);
}

static void drain_step(struct queue *q)
{
    int64_t since = clock_steady_ms() - q->drain_ms;
    if (since >= DRAIN_MS)
        dispatch_cut(&q->dispatch);
    if (!atomic_load(&q->stop_wanted) || q->ground.jobs > 0)
        return; /* what is on other threads comes home first; all of it has a time limit */
    bool late = since >= DRAIN_MS + DRAIN_OUTCOME_MS;
    if ((dispatch_is_over(&q->dispatch) && reserve_is_over(&q->reserve)) || late)
        finish(q);
}

static void marks_flush(struct queue *q)
{
    if (!atomic_exchange(&q->flush_wanted, false))
        return;
    deliveries_flush(&q->dispatch.deliveries);
    callout_cache_clear(&q->callouts.cache);
}

static void tick(uv_timer_t *t)
{
    struct queue *q = t->data;
    struct replication_now now;
    replication_now(q->ground.services->replication, &now);
    identity_refresh(q, &now);
    if (atomic_load(&q->drain_wanted) && !q->ground.draining)
        drain_begin(q);
    else if (q->ground.draining && !atomic_load(&q->drain_wanted))
        drain_end(q);
    marks_flush(q);
    reserve_tick(&q->reserve);
    dispatch_tick(&q->dispatch);
    /* Who stops waits for a moment without commands. Without a majority, those that are tried again would leave none. */
    bool stops = atomic_load(&q->stop_wanted);
    direct_tick(&q->dispatch.deliveries, stops);
    if (atomic_load(&q->ground.ready) && !stops)
        voids_tick(&q->voids, &now);
    if (clock_steady_ms() >= q->slow_ms) {
        q->slow_ms = clock_beat_ms(clock_steady_ms(), SLOW_MS);
        dispatch_tick_slow(&q->dispatch);
        if (!stops) {
            reports_tick(&q->reports);
            reports_tick(&q->dmarc_reports);
        }
        pledges_tick(&q->pledges, &now);
        background_poll(q->background, ON_QUEUE_LOOP, q);
    }
    bool busy = q->ground.draining || !dispatch_is_over(&q->dispatch);
    loop_timer_beat(t, tick, busy || !atomic_load(&q->ground.ready) ? TICK_MS : TICK_IDLE_MS);
    if (q->ground.draining)
        drain_step(q);
}

/* ---- any thread ---- */

static void woken(struct task *t)
{
    struct queue *q = container_of(t, struct queue, wake_task);
    atomic_store(&q->wake_posted, false);
    if (q->ground.stopped)
        return;
    if (uv_timer_get_due_in(&q->tick) > TICK_MS)
        loop_timer_beat(&q->tick, tick, TICK_MS);
    marks_flush(q); /* before what is retried finds them */
    leases_look_soon(&q->leases, SPREAD_MS);
}

void queue_wake(struct queue *q)
{
    if (!atomic_exchange(&q->wake_posted, true))
        task_post(ground_home(&q->ground), &q->wake_task);
}

void queue_drain(struct queue *q)
{
    atomic_store(&q->drain_wanted, true);
    queue_wake(q);
}

void queue_undrain(struct queue *q)
{
    if (!atomic_load(&q->stop_wanted))
        atomic_store(&q->drain_wanted, false);
    queue_wake(q);
}

void queue_problems(const struct queue *q, struct conditions *out)
{
    outages_problems(q->dispatch.deliveries.outages, out);
    if (caps_hold_long(&q->ground))
        condition_add(out, CONDITION_OUTBOUND_RATE_LIMITED, "outbound mail is delayed by a rate limit");
}

int64_t queue_last_delivery_ms(const struct queue *q)
{
    return outages_last_delivery_ms(q->dispatch.deliveries.outages);
}

static double limited_read(void *arg)
{
    return caps_hold_long(arg);
}

void queue_flush_host_marks(struct queue *q)
{
    atomic_store(&q->flush_wanted, true);
}

void queue_complaint(struct queue *q, uint64_t account, struct slice complainant, int64_t submitted_ms)
{
    senders_complaint(&q->dispatch.deliveries.senders, account, complainant, submitted_ms);
}

void queue_callout(struct queue *q, struct callout *c)
{
    callouts_submit(&q->callouts, c);
}

void queue_send_direct(struct queue *q, struct direct_mail *m)
{
    direct_submit(&q->dispatch.deliveries, m);
}

bool queue_sends(const struct queue *q)
{
    return q->ground.plan.deliveries_max > 0 && atomic_load(&q->ground.ready) && !atomic_load(&q->drain_wanted);
}

void queue_pool_serve(struct queue *q, struct slice pool)
{
    ground_pool_serve(&q->ground, pool);
}

int64_t queue_lifetime_ms(struct queue *q)
{
    return atomic_load(&q->ground.plan.lifetime_ms);
}

struct queue_reservation *queue_reserve(struct queue *q, uint64_t account, const struct slice *destinations, unsigned n)
{
    return atomic_load(&q->drain_wanted) ? NULL : reserve_take(&q->reserve, account, destinations, n);
}

void queue_unreserve(struct queue *q, struct queue_reservation **r)
{
    reserve_give(&q->reserve, r);
}

void queue_leased(struct queue *q, struct queue_reservation **r, uint64_t item, uint64_t index, struct bytes *body)
{
    reserve_leased(&q->reserve, r, item, index, body);
}

/* ---- life ---- */

/* All of them, also after an error: `finish` closes them. */
static int parts_open(struct queue *q, const struct queue_config *c, struct err_detail *e)
{
    metrics_gauge(c->metrics, "merlion_queue_capped",
                  "1 while an outbound rate limit (queue.warmup, or rate= in queue.routes) has been delaying mail for "
                  "a long time",
                  NULL, limited_read, &q->ground);
    const struct dispatch_config dc = {
        .metrics = c->metrics, .resolvers = c->resolvers, .ca_file = c->ca_file, .dnssec = c->dnssec};
    int r = dispatch_open(&q->dispatch, &q->ground, &dc, e);
    reserve_open(&q->reserve, &q->dispatch);
    leases_open(&q->leases, &q->dispatch);
    voids_open(&q->voids, &q->leases);
    reports_open(&q->reports, &report_kind_tls, &q->ground, &q->dispatch.deliveries);
    reports_open(&q->dmarc_reports, &report_kind_dmarc, &q->ground, &q->dispatch.deliveries);
    rotation_open(&q->rotation, &q->ground, q->dispatch.deliveries.dns);
    pledges_open(&q->pledges, &q->ground, &q->dispatch.deliveries.policies);
    callouts_open(&q->callouts, &q->ground, q->dispatch.deliveries.dns, &q->dispatch.deliveries.pool,
                  q->dispatch.deliveries.outages, c->metrics);
    q->warnings.ground = q->release.ground = q->quarantine.ground = &q->ground;
    loop_timer_init(&q->ground.loop.uv, &q->tick, q);
    return r;
}

int queue_new(const struct queue_config *c, struct queue **q_r, struct err_detail *e)
{
    struct queue *q = mem_zalloc(sizeof *q);
    *q_r = NULL;
    q->wake_task.run = woken;
    q->background = c->background;
    int r = ground_open(&q->ground, c->services, c->hostname, c->deliveries, e);
    if (r) {
        mem_free(q);
        return r;
    }
    q->ground.submitter = (struct delayed_submitter){c->submit, c->submit_arg};
    r = parts_open(q, c, e);
    if (r == 0) {
        uv_timer_start(&q->tick, tick, 0, 0);
        r = loop_start(&q->ground.loop);
    }
    if (r) {
        finish(q);
        queue_free(&q);
        return r;
    }
    *q_r = q;
    return 0;
}

void queue_stop(struct queue *q)
{
    queue_drain(q);
    atomic_store(&q->stop_wanted, true);
    loop_join(&q->ground.loop);
}

void queue_free(struct queue **qp)
{
    struct queue *q = PTR_TAKE(*qp);
    if (!q)
        return;
    task_queue_run(ground_home(&q->ground)); /* what came too late */
    callouts_free(&q->callouts);
    dispatch_free(&q->dispatch);
    ground_close(&q->ground);
    mem_free(q);
}
