#include "node/operations/drill/drill.h"

#include "base/auto.h"
#include "base/clock.h"
#include "base/log.h"
#include "node/core/cluster/writes.h"
#include "node/operations/monitor/probe.h"
#include "protocol/admin/tzif.h"

#include <unistd.h>

enum {
    WAIT_MS = 2000,
    WRITE_TRIES = 8, /* a measurement cannot be repeated, so its write outlasts an election */
    PLAN_EVERY_MS = 10000,
    DAYS_MAX = 365,
    HOUR_MAX = 23,
    TICK_WAIT_MS = 2000,
    POLL_US = 10 * 1000,
};

/* ---- the schedule, on the leader ---- */

/* One refusal may be maintenance. The second day's is a problem, and so is that of each later day. */
static void refusal_note(struct drill *d, json_t *state, int64_t day, const char *why, struct arena *a)
{
    struct err_detail text, e;
    const int64_t last_day = json_get_int(state, "refused_day");
    if (last_day == day)
        return;
    log_event(LOG_INFO, "failover drill refused", LOG_S("why", why));
    err_set(&text, 0, "the scheduled failover drill keeps being refused: %s", why);
    json_object_set_new(state, "refused_day", json_integer(day));
    if (last_day != day - 1 ||
        write_setting(d->services, &d->follower.waiter, DRILL_PROBLEM_SETTING, slice_str(text.text), &e) == 0)
        (void)write_setting(d->services, &d->follower.waiter, DRILL_SCHEDULE_SETTING, setting_record_text(state, a),
                            &e);
}

/* The state, as a new reference, if a drill is due. */
static json_t *schedule_due(const struct drill *d, struct store_view *v, int64_t *day_r)
{
    const int64_t every_days = (int64_t)setting_number(v, SETTING_DRILL_EVERY_DAYS, DAYS_MAX);
    struct tzif zone = {0};
    if (every_days == 0)
        return NULL;
    int64_t local_s = replication_trusted_ms(d->services->replication) / 1000;
    if (tzif_open(setting_value(v, SETTING_TIME_ZONE), &zone))
        local_s = tzif_to_local(&zone, local_s);
    tzif_close(&zone);
    *day_r = local_s / DRILL_DAY_S;
    json_auto_t *state = setting_record(v, DRILL_SCHEDULE_SETTING, NULL, NULL);
    if (!drill_is_due(state, local_s, every_days, (int64_t)setting_number(v, SETTING_DRILL_HOUR, HOUR_MAX)))
        return NULL;
    return state ? json_incref(state) : json_object();
}

static void schedule_start(struct drill *d)
{
    DISRUPTION(lock);
    struct drill_scene scene;
    struct setting_command set;
    struct err_detail e;
    int64_t day = 0;
    if (read_barrier_wait(d->services, WAIT_MS, &e) || disruption_read(d->services, &lock) ||
        !drill_scene_open(d, &scene))
        return;
    json_auto_t *state = schedule_due(d, scene.view, &day), *run = NULL;
    const int rc = state ? drill_plan(&scene, "", NULL, &run, &e) : 0;
    store_view_close(&scene.view);
    if (state && (rc || disruption_is_busy(&lock))) {
        refusal_note(d, state, day, disruption_is_busy(&lock) ? lock.why.text : e.text, &lock.arena);
    } else if (state) {
        json_object_del(state, "refused_day");
        json_object_set_new(state, "started_day", json_integer(day));
        disruption_command(&lock, DISRUPTION_DRILL, run, NULL, &set);
        setting_command_add(&set, DRILL_SCHEDULE_SETTING, setting_record_text(state, &lock.arena));
        (void)write_command(d->services, &d->follower.waiter, &set.command, NULL, NULL, &e);
    }
}

static void leader_work(struct drill *d)
{
    struct store_view *v;
    struct slice problem;
    json_auto_t *due = NULL;
    if (store_view_open(d->services->store, &v))
        return;
    if (store_setting_get(v, SLICE_LITERAL(DRILL_PROBLEM_SETTING), &problem) == 0)
        condition_add(&d->follower.job->conditions, CONDITION_FAILOVER_DRILL_FAILED, "%.*s", (int)problem.n,
                      (const char *)problem.p);
    if (d->follower.now.clock_known && (!d->planned_ms || clock_steady_ms() - d->planned_ms >= PLAN_EVERY_MS)) {
        d->planned_ms = clock_steady_ms();
        due = schedule_due(d, v, &(int64_t){0});
    }
    store_view_close(&v);
    if (due)
        schedule_start(d);
}

/* ---- the node's load balancer, which belongs to the main thread ---- */

static int balancer_work(struct background_job *job)
{
    struct drill *d = job->state;
    AUTO_LOCK(&d->lock);
    if (d->order) {
        d->has_obeyed = ways_obey(d->services->ways, d->order);
        json_decref(d->balancers);
        d->balancers = json_deep_copy(ways_view(d->services->ways));
        d->is_self_signed = probe_is_self_signed(d->tls);
        d->order = NULL;
    }
    return 0;
}

/* The wait is limited, because the main thread of a node that stops waits for this one. */
bool drill_machine_ask(struct drill *d, struct ways_order order)
{
    d->order = &order;
    for (int64_t until_ms = clock_steady_ms() + TICK_WAIT_MS; d->order && clock_steady_ms() < until_ms;)
        usleep(POLL_US);
    AUTO_LOCK(&d->lock);
    const bool is_done = !d->order && d->has_obeyed;
    d->order = NULL;
    return is_done;
}

/* ---- the jobs ---- */

static int work(struct background_job *job)
{
    struct drill *d = job->state;
    disruption_follow(&d->follower, job);
    SSL_CTX_free(PTR_TAKE(d->trust));
    if (d->follower.now.is_leader && !background_is_stopping(job))
        leader_work(d);
    return 0;
}

struct drill *drill_new(struct services *s, const struct config *c, struct tls *tls)
{
    struct drill *d = mem_alloc(sizeof *d);
    *d = (struct drill){
        s, c, tls,
        .follower = {DISRUPTION_DRILL, drill_advance, drill_ended, drill_ending, .write_tries = WRITE_TRIES}};
    pthread_mutex_init(&d->lock, NULL);
    waiter_init(&d->follower.waiter);
    return d;
}

static void drill_close(struct background_job *job)
{
    struct drill *d = job->state;
    waiter_close(&d->follower.waiter);
    conditions_close(&d->conditions);
    json_decref(d->balancers);
    pthread_mutex_destroy(&d->lock);
    mem_free(d);
}

const struct background_calls drill_job = {.run = work, .close = drill_close};
const struct background_calls drill_balancer_job = {.run = balancer_work};
