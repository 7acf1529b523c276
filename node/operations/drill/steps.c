/* The phases of a failover drill's step. Its witness advances them; the nodes under test only report. The drill's thread.
 *
 *   pending ──(safe, and it leads)──► moving ──(it has the address)──► using ──(every protocol works)──► passed, if kind is serve
 *                                                                        │
 *   passed ◄──(all are in service)── returning ◄──(measured)── away ◄──(safe, and the nodes agree)── arming */
#include "node/operations/drill/drill.h"

#include "base/clock.h"
#include "base/format.h"
#include "base/log.h"
#include "node/core/cluster/stop_risks.h"
#include "node/core/cluster/writes.h"
#include "node/operations/monitor/probe.h"
#include "protocol/admin/text.h"

#include <signal.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum {
    STATUS_WAIT_MS = 2000,
    WITNESS_LOST_MS = 2000,
    UNHELD_MS = 3000,    /* for which nobody may have the address */
    WAYS_TEST_MS = 2000, /* between two tests of a way in */
    WAYS_WAIT_MS = 10000,
    NOTICE_MS = 2000,      /* between the order to stop and the stop, so that all learn of it while there is a leader */
    BEFORE_MS = 750,       /* for which mail is sent before the stop */
    LATE_MS = 1500,        /* by then the nodes have stopped */
    EARLY_MS = 250,        /* for the differences between the nodes' ideas of the cluster's time */
    CRASH_US = 300 * 1000, /* until the shared address is gone */
    SETTLE_MS = 3000,      /* lets load balancers notice a node that has returned */
};

static int64_t now_ms(const struct drill *d)
{
    return replication_clock_ms(d->services->replication);
}

static void sleep_until(const struct drill *d, int64_t time_ms)
{
    int64_t ms = time_ms - now_ms(d);
    if (ms > 0)
        usleep((useconds_t)(ms < NOTICE_MS ? ms : NOTICE_MS) * 1000);
}

/* ---- the record ---- */

static void phase_move(struct drill *d, json_t *run, const char *state)
{
    json_object_update_new(drill_step(run), json_pack("{s:s, s:s}", "state", state, "detail", ""));
    json_object_set_new(run, "phase_ms", json_integer(now_ms(d)));
}

static void step_pass(struct drill *d, json_t *run)
{
    json_int_t next = json_get_int(run, "step") + 1;
    phase_move(d, run, "passed");
    if ((size_t)next < json_array_size(json_object_get(run, "steps")))
        json_object_set_new(run, "step", json_integer(next));
    else
        disruption_end(run, "passed", NULL, now_ms(d));
}

__attribute__((format(printf, 3, 4))) static void run_fail(struct drill *d, json_t *run, const char *format, ...)
{
    char text[600];
    FORMAT_ARGUMENTS(text, format);
    disruption_end(run, "failed", admin_text(slice_str(text)), now_ms(d));
}

/* What the step waits for. */
static void step_waits(json_t *step, const char *why)
{
    json_object_set_new(step, "detail", admin_text(slice_str(why)));
}

/* The node, or the zone. */
static const char *subject_of(const json_t *run)
{
    const json_t *step = drill_step(run);
    const char *first = json_string_value(json_array_get(json_object_get(step, "nodes"), 0));
    return first && (json_member_is(run, "zone", "") || json_member_is(step, "kind", "serve"))
               ? first
               : json_get_text(run, "zone");
}

/* ---- the cluster ---- */

bool drill_scene_open(struct drill *d, struct drill_scene *scene_r)
{
    d->status.conditions = &d->conditions;
    status_wait(d->services, &d->follower.waiter, STATUS_WAIT_MS, &d->status);
    if (!drill_machine_ask(d, (struct ways_order){}) || !stop_member_find(&d->status, NULL))
        return false;
    *scene_r = (struct drill_scene){d->services, d->config, .status = &d->status, .balancers = d->balancers};
    return store_view_open(d->services->store, &scene_r->view) == 0;
}

/* The load balancer that the step tests, or NULL. */
static const json_t *balancer_of(const struct drill *d, const json_t *step)
{
    return balancer_find(d->balancers, json_get_text(step, "balancer"));
}

/* to: NULL for the best one. */
static int leader_transfer(struct drill *d, const char *to)
{
    d->transfer = (struct member_request){
        .task.run = waiter_back, .home = &d->follower.waiter.home, .action = LEADER_TRANSFER, .name = to};
    d->follower.waiter.away++;
    replication_member(d->services->replication, &d->transfer);
    waiter_wait(&d->follower.waiter);
    return d->transfer.status;
}

/* Also true if the step has no load balancer. */
static bool has_address(const struct drill *d, const json_t *step)
{
    return json_member_is(step, "balancer", "") || json_get_bool(balancer_of(d, step), "holds");
}

static bool is_safe(struct drill *d, json_t *step)
{
    struct drill_scene scene;
    struct err_detail e;
    if (!drill_scene_open(d, &scene))
        return false;
    int rc = drill_safety_check(&scene, step, &e);
    store_view_close(&scene.view);
    step_waits(step, rc ? e.text : "");
    return rc == 0;
}

/* After is_safe. It is repeated before the stop, because leader.prefer may have moved the leadership. */
static bool is_leading(struct drill *d, json_t *step)
{
    const char *name = json_get_text(step, "leader");
    const struct member_status *m = stop_member_find(&d->status, name);
    if (!*name || (m && m->id == d->status.leader))
        return true;
    if (leader_transfer(d, name))
        step_waits(step, d->transfer.detail.text[0] ? d->transfer.detail.text : "the leadership does not move");
    return false;
}

/* ---- the witness ---- */

static void pending_witness(struct drill *d, json_t *run, json_t *step)
{
    if (!is_safe(d, step) || !is_leading(d, step))
        return;
    json_object_set_new(step, "moved", json_boolean(!has_address(d, step)));
    phase_move(d, run, has_address(d, step) ? "using" : "moving");
}

static void moving_witness(struct drill *d, json_t *run, json_t *step)
{
    const json_t *own = balancer_of(d, step), *holder = balancer_other_holder(d->balancers, own);
    const json_t *standby = balancer_standby(d->balancers, own, NULL);
    const json_t *obstacle =
        standby ? standby : holder; /* the holder goes last, so a standby that stays is the cause */
    json_object_set_new(step, "detail",
                        obstacle
                            ? json_sprintf("the keepalived of %s has not made way", json_get_text(obstacle, "name"))
                            : json_string(""));
    if (holder)
        d->phase.since_ms = clock_steady_ms();
    else if (json_get_bool(own, "holds"))
        phase_move(d, run, "using");
    else if (clock_steady_ms() - d->phase.since_ms > UNHELD_MS)
        run_fail(d, run, "%s did not take over the shared address: check its keepalived",
                 json_get_text(step, "balancer"));
}

/* 1: not every way in has been tested since the move. A way fails at its second miss, so one test is not enough. */
static int ways_judge(struct drill *d, json_t *run, json_t *step, const json_t *balancer, struct err_detail *e)
{
    const int64_t held_ms = clock_steady_ms() - d->phase.seen_ms;
    int rc = 0;
    if (!json_get_bool(balancer, "holds"))
        return err_set(e, ERR_UNAVAILABLE, "it has lost the shared address");
    WAYS_EACH(way, balancer) {
        const char *address = json_get_text(way, "address");
        bool is_seen = json_member_is(way, "state", WAY_WORKS) && json_get_string(way, "witness") &&
                       (!json_get_bool(step, "moved") || json_get_int(way, "age_ms") < held_ms - WAYS_TEST_MS);
        if (json_member_is(way, "state", WAY_FAILS))
            return err_set(e, ERR_UNAVAILABLE, "%s port %lld: %s", address, json_get_int(way, "port"),
                           json_get_text(way, "cause"));
        if (!is_seen && held_ms < WAYS_WAIT_MS)
            rc = 1;
        else if (!is_seen && json_member_is(way, "state", WAY_NOT_TESTED))
            drill_omission_add(
                run, json_sprintf("%s at %s, which no other node can test", address, json_get_text(step, "balancer")));
        else if (!is_seen)
            return err_set(e, ERR_UNAVAILABLE, "no other node has tested %s port %lld", address,
                           json_get_int(way, "port"));
    }
    return rc;
}

static void using_witness(struct drill *d, json_t *run, json_t *step)
{
    struct err_detail e;
    const json_t *balancer = balancer_of(d, step);
    int rc = json_array_size(json_object_get(step, "protocols")) ? 0 : drill_client_use(d, run, balancer, &e);
    if (rc == 0 && !json_member_is(step, "balancer", ""))
        rc = ways_judge(d, run, step, balancer, &e);
    if (rc < 0)
        run_fail(d, run, "the service fails %s %s: %s", balancer ? "with the shared address at" : "in the turn of",
                 subject_of(run), e.text);
    else if (rc == 0 && json_member_is(step, "kind", "serve"))
        step_pass(d, run);
    else if (rc == 0)
        phase_move(d, run, "arming");
}

static bool all_have_reported(const json_t *step, const char *key)
{
    return json_object_size(json_object_get(step, key)) == json_array_size(json_object_get(step, "nodes"));
}

static void arming_witness(struct drill *d, json_t *run, json_t *step)
{
    if (!all_have_reported(step, "boots") || !is_safe(d, step) || !is_leading(d, step))
        return;
    if (!has_address(d, step)) {
        run_fail(d, run, "%s has lost the shared address", json_get_text(step, "balancer"));
        return;
    }
    json_object_set_new(step, "away_ms", json_integer(now_ms(d) + NOTICE_MS));
    phase_move(d, run, "away");
}

/* Otherwise the lost node's load balancer has kept serving, and the wait says nothing about its failure. */
static bool is_address_taken_over(struct drill *d, const json_t *step)
{
    bool has_partner, is_taken = false;
    const int64_t until_ms = clock_steady_ms() + WAYS_TEST_MS;
    do {
        (void)drill_machine_ask(d, (struct ways_order){});
        has_partner = false;
        ELEMENTS_EACH(b, d->balancers) {
            bool is_partner =
                balancer_is_partner(balancer_of(d, step), b) && !drill_step_has(step, json_get_text(b, "name"));
            has_partner |= is_partner;
            is_taken |= is_partner && json_get_bool(b, "holds");
        }
    } while (has_partner && !is_taken && clock_steady_ms() < until_ms);
    return is_taken || !has_partner;
}

static void away_witness(struct drill *d, json_t *run, json_t *step)
{
    struct err_detail e, unread;
    int64_t wait_ms;
    struct drill_client *c = drill_client_new(d, balancer_find(d->balancers, d->config->name), &e);
    sleep_until(d, json_get_int(step, "away_ms") - BEFORE_MS);
    const int64_t in_ms = json_get_int(step, "away_ms") - now_ms(d), away_ms = clock_steady_ms() + in_ms;
    if (!c || in_ms < -EARLY_MS) {
        run_fail(d, run, "%s could not measure the wait: %s", d->config->name, c ? "it began too late" : e.text);
    } else if (drill_client_measure(c, away_ms + LATE_MS + EARLY_MS, away_ms + DRILL_AWAY_MS - EARLY_MS, &wait_ms,
                                    &e)) {
        (void)drill_client_read_back(c, &unread);
        run_fail(d, run, "there was no service in the %d s without %s: %s", DRILL_AWAY_MS / 1000, subject_of(run),
                 e.text);
    } else {
        json_object_set_new(step, "wait_ms", json_integer(wait_ms));
        if (drill_client_read_back(c, &e))
            run_fail(d, run, "after the loss of %s, %s", subject_of(run), e.text);
        else if (!is_address_taken_over(d, step))
            run_fail(d, run, "%s kept the shared address: restart merlion-balancer there",
                     json_get_text(step, "balancer"));
        else
            phase_move(d, run, "returning");
    }
    if (c)
        drill_client_free(c, step);
}

static void returning_witness(struct drill *d, json_t *run, json_t *step)
{
    if (!all_have_reported(step, "absent") || !is_safe(d, step))
        d->phase.since_ms = clock_steady_ms();
    else if (clock_steady_ms() - d->phase.since_ms >= SETTLE_MS)
        step_pass(d, run);
}

/* ---- the nodes that are taken away ---- */

static void arming_subject(struct drill *d, json_t *run, json_t *step)
{
    if (getpid() == 1)
        run_fail(
            d, run,
            "%s cannot be taken away: it is process 1 of a container, which cannot stop itself; run it with --init",
            d->config->name);
    else
        json_object_set_new(json_object_get(step, "boots"), d->config->name,
                            json_integer((json_int_t)d->follower.now.boot));
}

/* Stops the whole process. The kernel continues it after `ms`, whatever becomes of the drill. Returns for how long it stood still.
 * The timer repeats, in case it first fires before the stop. */
static int64_t process_freeze(int64_t ms)
{
    struct sigevent wake = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGCONT};
    const struct itimerspec when = {.it_value = {ms / 1000, ms % 1000 * 1000000}, .it_interval.tv_sec = 1};
    const int64_t began_ms = clock_steady_ms();
    timer_t timer;
    if (timer_create(CLOCK_MONOTONIC, &wake, &timer))
        return 0;
    bool has_stopped = timer_settime(timer, 0, &when, NULL) == 0 && raise(SIGSTOP) == 0;
    timer_delete(timer);
    return has_stopped ? clock_steady_ms() - began_ms : 0;
}

/* Returns what went wrong, or NULL. A stop that is late or short would make the wait look better than it is. */
static const char *stop_run(struct drill *d, const json_t *run, int64_t away_ms)
{
    DISRUPTION(lock);
    sleep_until(d, away_ms);
    if (llabs(now_ms(d) - away_ms) > LATE_MS || background_is_stopping(d->follower.job) ||
        disruption_read(d->services, &lock) || lock.kind != DISRUPTION_DRILL)
        return "it missed the agreed time";
    log_event(LOG_INFO, "failover drill stops this node", LOG_I("drill", json_get_int(run, "number")));
    if (balancer_find(d->balancers, d->config->name)) {
        if (!drill_machine_ask(d, (struct ways_order){.crashes = true}))
            return "merlion-balancer.service does not respond; restart it";
        usleep(CRASH_US);
    }
    if (now_ms(d) - away_ms > LATE_MS)
        return "it missed the agreed time";
    d->stop.absent_ms = process_freeze(DRILL_AWAY_MS);
    return d->stop.absent_ms < DRILL_AWAY_MS - EARLY_MS ? "its process did not stay stopped" : NULL;
}

/* Only the process that has agreed obeys, and only once. */
static void away_subject(struct drill *d, json_t *run, json_t *step)
{
    const json_int_t away_ms = json_get_int(step, "away_ms");
    if (json_get_u64(json_object_get(step, "boots"), d->config->name) != d->follower.now.boot ||
        d->stop.away_ms == away_ms)
        return;
    d->stop.away_ms = away_ms;
    d->stop.failure = stop_run(d, run, away_ms);
}

static void returning_subject(struct drill *d, json_t *run, json_t *step)
{
    if (d->stop.away_ms != json_get_int(step, "away_ms"))
        run_fail(d, run, "%s has restarted, or missed the order to stop", d->config->name);
    else if (d->stop.failure)
        run_fail(d, run, "%s was not taken away: %s", d->config->name, d->stop.failure);
    else
        json_object_set_new(json_object_get(step, "absent"), d->config->name, json_integer(d->stop.absent_ms));
    if (!disruption_is_running(run))
        json_object_set_new(step, "wait_ms", json_null());
}

/* ---- every node ---- */

typedef void phase_part(struct drill *d, json_t *run, json_t *step);

static const struct phase {
    const char *name;
    int64_t limit_s;
    phase_part *witness, *subject;
    const char *overdue; /* after the subject's name */
} phases[] = {
    {"pending", DRILL_PENDING_S, pending_witness, NULL, "could not safely begin its turn"},
    {"moving", 15, moving_witness, NULL, "did not get the shared address"},
    {"using", 40, using_witness, NULL, "was not tested in time"},
    {"arming", 45, arming_witness, arming_subject, "could not safely be taken away"},
    {"away", 60, away_witness, away_subject, "was away, but no result came"},
    {"returning", 120, returning_witness, returning_subject, "did not return to service in time"},
};

/* Only the leader knows. */
static bool is_witness_lost(struct drill *d, const json_t *step)
{
    AUTO_VIEW v = nullptr;
    struct store_member m;
    bool is_dead = false;
    if (d->follower.now.dead_n && store_view_open(d->services->store, &v) == 0) {
        for (unsigned i = 0; i < d->follower.now.dead_n; i++)
            is_dead |= store_member_get(v, d->follower.now.dead[i], &m) == 0 &&
                       slice_eq(m.name, json_get_slice(step, "witness"));
    }
    if (!is_dead || !d->witness_lost_ms)
        d->witness_lost_ms = is_dead ? clock_steady_ms() : 0;
    return is_dead && clock_steady_ms() - d->witness_lost_ms > WITNESS_LOST_MS;
}

static const struct phase *phase_of(const json_t *run)
{
    const struct phase *p = phases;
    while (p + 1 < phases + sizeof phases / sizeof phases[0] && !json_member_is(drill_step(run), "state", p->name))
        p++;
    return p;
}

void drill_advance(void *drill, json_t *run)
{
    struct drill *d = drill;
    json_t *step = drill_step(run);
    const char *detail = json_get_text(step, "detail");
    const struct phase *p = phase_of(run);
    if (d->phase.began_ms != json_get_int(run, "phase_ms")) {
        d->phase.began_ms = json_get_int(run, "phase_ms");
        d->phase.seen_ms = d->phase.since_ms = clock_steady_ms();
    }
    const bool is_overdue = llabs(now_ms(d) - d->phase.began_ms) > 1000 * p->limit_s; /* also if clocks are set back */
    const bool is_moving = !is_overdue && json_member_is(step, "state", "moving");
    const bool is_witness = json_member_is(step, "witness", d->config->name);
    const bool has_balancers =
        drill_machine_ask(d, (struct ways_order){.give_to = is_moving ? json_get_string(step, "balancer") : NULL});
    if (is_witness && !d->trust) /* before the address moves or a stop is ordered */
        d->trust = probe_trust_load(d->config);
    if (is_overdue)
        run_fail(d, run, "%s %s%s%s", subject_of(run), p->overdue, *detail ? ": " : "", detail);
    else if (is_witness_lost(d, step))
        run_fail(d, run, "the witness %s has failed", json_get_text(step, "witness"));
    else if (has_balancers && is_witness)
        p->witness(d, run, step);
    else if (has_balancers && p->subject && drill_step_has(step, d->config->name))
        p->subject(d, run, step);
    if (json_get_int(run, "phase_ms") != d->phase.began_ms)
        json_object_set_new(run, "deadline_ms", json_integer(now_ms(d) + 1000 * phase_of(run)->limit_s));
}

void drill_ended(void *drill, const json_t *run)
{
    struct drill *d = drill;
    const json_t *step = drill_step(run);
    const bool turns_back = json_get_bool(run, "turns_back");
    const bool has_moved_here = json_get_bool(step, "moved") && json_member_is(step, "balancer", d->config->name);
    (void)drill_machine_ask(d, (struct ways_order){.leaves = turns_back && has_moved_here,
                                                   .has_failed = json_member_is(run, "state", "failed")});
    if (turns_back && d->follower.now.is_leader && json_member_is(step, "leader", d->config->name))
        (void)leader_transfer(d, NULL);
    if (json_member_is(run, "state", "passed"))
        log_event(LOG_INFO, "failover drill passed", LOG_I("drill", json_get_int(run, "number")));
    else if (json_member_is(run, "state", "failed"))
        log_event(LOG_WARN, "failover drill failed", LOG_I("drill", json_get_int(run, "number")),
                  LOG_S("why", json_get_text(run, "error")));
}
