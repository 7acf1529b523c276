#include "node/operations/drill/drill.h"

#include "base/arena_take.h"
#include "base/clock.h"
#include "base/log.h"
#include "node/core/cluster/writes.h"
#include "node/core/settings/settings.h"
#include "node/identity/auth/admission.h"
#include "node/operations/drill/schedule.h"
#include "node/operations/drill/steps.h"
#include "protocol/admin/tzif.h"
#include "replication/condition.h"

#include <unistd.h>

enum { WAIT_MS = 2000, WRITE_TRIES = 8, POLL_US = 100 * 1000, PLAN_EVERY_MS = 10000, DAYS_MAX = 365, HOUR_MAX = 23 };

/* ---- a run ---- */

static void end_log(const json_t *run)
{
    if (json_member_is(run, "state", "passed"))
        log_event(LOG_INFO, "failover drill passed", LOG_I("drill", json_get_int(run, "number")));
    else if (json_member_is(run, "state", "failed"))
        log_event(LOG_WARN, "failover drill failed", LOG_I("drill", json_get_int(run, "number")),
                  LOG_S("why", json_get_text(run, "error")));
}

/* A measurement cannot be repeated, so the write outlasts an election. After a conflict, the next round decides again. */
static void record_write(struct drill *d, const json_t *run, struct slice stored, struct arena *a)
{
    struct setting_command set;
    struct err_detail e;
    drill_record_command(run, stored, a, &set);
    if (slice_eq(stored, slice_make(set.one.value.data, set.one.value.len)))
        return;
    int rc = ERR_UNAVAILABLE;
    for (unsigned i = 0; i < WRITE_TRIES && rc && rc != ERR_CONFLICT && !background_is_stopping(d->job); i++)
        rc = write_command(d->services, &d->waiter, &set.command, NULL, NULL, &e);
    if (rc == 0)
        end_log(run);
}

/* is_restored_r: the record is from a backup, or from before a recovery. */
static json_t *record_get(struct drill *d, struct arena *a, struct slice *stored_r, bool *is_restored_r)
{
    struct store_view *v;
    if (store_view_open(d->services->store, &v))
        return NULL;
    json_t *run = drill_record_read(v, a, stored_r);
    *is_restored_r = !slice_eq(setting_get(v, SETTING_RENEWED), json_get_slice(run, "renewed"));
    store_view_close(&v);
    return run;
}

/* Returns whether a run was under way. Only then is a read barrier worth its cost. */
static bool round_run(struct drill *d)
{
    struct arena arena = {0};
    struct slice stored = {0};
    struct err_detail e;
    bool is_restored = false;
    json_t *run = record_get(d, NULL, NULL, &is_restored);
    const bool was_running = drill_is_running(run);
    replication_now(d->services->replication, &d->now);
    if (was_running)
        d->failure.text[0] = 0;
    if (!was_running && d->followed && d->followed == json_get_int(run, "number")) {
        drill_turn_back(d, run);
        if (json_member_is(run, "state", "failed"))
            err_set(&d->failure, 0, "drill %lld failed: %s", d->followed, json_get_text(run, "error"));
    }
    d->followed = was_running ? json_get_int(run, "number") : 0;
    json_decref(run);
    bool is_current = was_running && d->now.clock_known && read_barrier_wait(d->services, WAIT_MS, &e) == 0;
    run = is_current ? record_get(d, &arena, &stored, &is_restored) : NULL;
    if (drill_is_running(run)) {
        if (is_restored)
            drill_end(run, "canceled", json_string("the cluster was restored or recovered"),
                      replication_clock_ms(d->services->replication));
        else
            drill_advance(d, run);
        record_write(d, run, stored, &arena);
    }
    json_decref(run);
    arena_close(&arena);
    return was_running;
}

/* ---- the schedule, on the leader ---- */

/* One refusal may be maintenance. The second day's is a problem, and so is that of each later day. */
static void refusal_note(struct drill *d, json_t *state, int64_t day, const char *why, struct arena *a)
{
    struct err_detail text, e;
    struct buf value = {0};
    const int64_t last_day = json_get_int(state, "refused_day");
    if (last_day == day)
        return;
    log_event(LOG_INFO, "failover drill refused", LOG_S("why", why));
    err_set(&text, 0, "the scheduled failover drill keeps being refused: %s", why);
    json_object_set_new(state, "refused_day", json_integer(day));
    json_append(&value, state, JSON_COMPACT);
    if (last_day != day - 1 ||
        write_setting(d->services, &d->waiter, DRILL_PROBLEM_SETTING, arena_copy(a, slice_str(text.text)), &e) == 0)
        (void)write_setting(d->services, &d->waiter, DRILL_SCHEDULE_SETTING, buf_slice(&value), &e);
    buf_close(&value);
}

/* The state, as a new reference, if a drill is due. */
static json_t *schedule_due(const struct drill *d, struct store_view *v, int64_t *day_r)
{
    const int64_t every_days = (int64_t)setting_number(v, SETTING_DRILL_EVERY_DAYS, DAYS_MAX);
    struct slice value;
    struct tzif zone = {0};
    if (every_days == 0)
        return NULL;
    int64_t local_s = replication_trusted_ms(d->services->replication) / 1000;
    if (tzif_open(setting_value(v, SETTING_TIME_ZONE), &zone))
        local_s = tzif_to_local(&zone, local_s);
    tzif_close(&zone);
    *day_r = local_s / DRILL_DAY_S;
    json_t *state = store_setting_get(v, SLICE_LITERAL(DRILL_SCHEDULE_SETTING), &value) == 0
                        ? json_loadb((const char *)value.p, value.n, 0, NULL)
                        : json_object();
    if (drill_is_due(state, local_s, every_days, (int64_t)setting_number(v, SETTING_DRILL_HOUR, HOUR_MAX)))
        return state;
    json_decref(state);
    return NULL;
}

static void schedule_start(struct drill *d)
{
    struct arena arena = {0};
    struct drill_scene scene;
    struct setting_command set;
    struct slice stored;
    struct err_detail e;
    json_t *run = NULL;
    int64_t day = 0;
    if (read_barrier_wait(d->services, WAIT_MS, &e) || !drill_scene_open(d, &scene))
        return;
    json_t *state = schedule_due(d, scene.view, &day);
    json_decref(drill_record_read(scene.view, &arena, &stored));
    int rc = state ? drill_plan(&scene, "", NULL, &run, &e) : 0;
    drill_scene_close(&scene);
    if (rc) {
        refusal_note(d, state, day, e.text, &arena);
    } else if (state) {
        struct buf text = {0};
        json_object_del(state, "refused_day");
        json_object_set_new(state, "started_day", json_integer(day));
        json_append(&text, state, JSON_COMPACT);
        drill_record_command(run, stored, &arena, &set);
        setting_command_add(&set, DRILL_SCHEDULE_SETTING, arena_take(&arena, &text));
        (void)write_command(d->services, &d->waiter, &set.command, NULL, NULL, &e);
    }
    json_decref(run);
    json_decref(state);
    arena_close(&arena);
}

static void leader_work(struct drill *d)
{
    struct store_view *v;
    struct slice problem;
    json_t *due = NULL;
    if (store_view_open(d->services->store, &v))
        return;
    if (store_setting_get(v, SLICE_LITERAL(DRILL_PROBLEM_SETTING), &problem) == 0)
        condition_add(&d->job->conditions, CONDITION_FAILOVER_DRILL_FAILED, "%.*s", (int)problem.n,
                      (const char *)problem.p);
    if (d->now.clock_known && (!d->planned_ms || clock_steady_ms() - d->planned_ms >= PLAN_EVERY_MS)) {
        d->planned_ms = clock_steady_ms();
        due = schedule_due(d, v, &(int64_t){0});
    }
    store_view_close(&v);
    if (due)
        schedule_start(d);
    json_decref(due);
}

/* ---- the jobs ---- */

static int work(struct background_job *job)
{
    struct drill *d = job->state;
    d->job = job;
    while (!background_is_stopping(job) && round_run(d)) {
        background_progress(job);
        usleep(POLL_US);
    }
    SSL_CTX_free(d->trust);
    d->trust = NULL;
    if (d->now.is_leader && !background_is_stopping(job))
        leader_work(d);
    job->work_error = d->failure;
    return 0;
}

static int balancer_work(struct background_job *job)
{
    struct drill *d = job->state;
    drill_machine_tick(&d->machine, d->config->name, d->services->ways, d->tls);
    return 0;
}

struct drill *drill_new(struct services *s, const struct config *c, struct tls *tls)
{
    struct drill *d = mem_zalloc(sizeof *d);
    d->services = s;
    d->config = c;
    d->tls = tls;
    drill_machine_init(&d->machine);
    waiter_init(&d->waiter);
    d->waiter.wait_ms = WAIT_MS;
    return d;
}

static void drill_close(struct background_job *job)
{
    struct drill *d = job->state;
    waiter_close(&d->waiter);
    conditions_close(&d->conditions);
    drill_machine_close(&d->machine);
    mem_free(d);
}

const struct background_calls drill_job = {.run = work, .close = drill_close};
const struct background_calls drill_balancer_job = {.run = balancer_work};
