#include "node/operations/drill/record.h"

#include "node/core/cluster/problems.h"
#include "node/core/cluster/stop_risks.h"
#include "node/operations/monitor/probe_passes.h"

#include <stdio.h>

#define MEMBERS_EACH(m, s)                                                                                             \
    for (const struct member_status *m = (s)->status->members; (m) < (s)->status->members + (s)->status->n; (m)++)

constexpr int VOTER = 1;
constexpr int ELECTION_MAX_MS = 3000; /* an election begins within twice that, and must end while the node is away */
constexpr size_t NAME_SIZE = 40;

static const char *kept_name(json_int_t number, char name_r[NAME_SIZE])
{
    (void)snprintf(name_r, NAME_SIZE, DISRUPTION_DRILL_SETTING ".%lld", number % DRILL_RECORDS_KEPT);
    return name_r;
}

json_t *drill_record_read(struct store_view *v)
{
    return setting_record(v, DISRUPTION_DRILL_SETTING, NULL, NULL);
}

json_t *drill_record_find(struct store_view *v, json_int_t number)
{
    json_auto_t *kept = setting_record(v, kept_name(number, (char[NAME_SIZE]){}), NULL, NULL);
    json_auto_t *run = json_get_int(kept, "number") == number ? json_incref(kept) : drill_record_read(v);
    return json_get_int(run, "number") == number ? json_incref(run) : NULL;
}

json_t *drill_step(const json_t *run)
{
    return json_array_get(json_object_get(run, "steps"), (size_t)json_get_int(run, "step"));
}

static bool strings_have(const json_t *array, const char *text)
{
    ELEMENTS_EACH(element, array)
        if (json_is_string(element) && strcmp(json_string_value(element), text) == 0)
            return true;
    return false;
}

bool drill_step_has(const json_t *step, const char *node)
{
    return strings_have(json_object_get(step, "nodes"), node);
}

void drill_omission_add(json_t *run, json_t *text)
{
    if (text && !strings_have(json_object_get(run, "not_rehearsed"), json_string_value(text)))
        json_array_append(json_object_get(run, "not_rehearsed"), text);
    json_decref(text);
}

void drill_ending(json_t *run, struct arena *a, struct setting_command *command)
{
    json_t *step = drill_step(run);
    bool is_unproven = json_member_is(step, "state", "moving") || json_member_is(step, "state", "using");
    json_object_set_new(run, "turns_back", json_boolean(is_unproven));
    json_object_update_new(step, json_pack("{s:s, s:s}", "state", json_get_text(run, "state"), "detail", ""));
    setting_command_add(command, kept_name(json_get_int(run, "number"), arena_alloc(a, NAME_SIZE)),
                        setting_record_text(run, a));
    if (json_member_is(run, "state", "passed") && json_member_is(run, "zone", "")) {
        setting_command_add(command, DRILL_PROBLEM_SETTING, SLICE_LITERAL(""));
    } else if (json_member_is(run, "state", "failed") && json_get_bool(run, "scheduled")) {
        json_auto_t *text = json_sprintf("the scheduled failover drill has failed: %s", json_get_text(run, "error"));
        setting_command_add(command, DRILL_PROBLEM_SETTING, arena_copy(a, json_slice(text)));
    }
}

/* ---- safety ---- */

static int members_check(const struct drill_scene *s, struct err_detail *e)
{
    MEMBERS_EACH(m, s) {
        if (member_is_replica(m) && m->clock_ms == 0)
            return err_set(e, ERR_CONFLICT, "%s does not answer", m->name);
        if (member_is_replica(m) && strcmp(problems_member_state(m), "ok") != 0)
            return err_set(e, ERR_CONFLICT, "%s is not in service (%s)", m->name, problems_member_state(m));
    }
    problems_find(s->status, s->services);
    CONDITIONS_EACH(c,
                    s->status->conditions) /* balancers_check judges the ways in, some of which a drill tests again */
        if (condition_kinds[c->code].takes & TAKES_REDUNDANCY && c->code != CONDITION_WAY_IN_FAILS)
            return err_set(e, ERR_CONFLICT, "%s: %s", c->subject, c->detail);
    return 0;
}

/* Each node is judged as the last of the step's nodes to stop. */
static int risks_check(const struct drill_scene *s, const json_t *step, struct err_detail *e)
{
    struct replication_status *rest = mem_alloc(sizeof *rest);
    int rc = 0;
    *rest = *s->status;
    for (struct member_status *m = rest->members; m < rest->members + rest->n; m++)
        if (drill_step_has(step, m->name)) {
            (void)snprintf(m->state, sizeof m->state, "in that zone");
            condition_set_add(&m->has, CONDITION_DRAINING);
        }
    for (struct member_status *m = rest->members; rc == 0 && m < rest->members + rest->n; m++) {
        if (!drill_step_has(step, m->name))
            continue;
        const struct stop_risks risks = stop_risks_now(s->services, rest, m);
        if (stop_risks_first(&risks))
            rc = err_set(e, ERR_CONFLICT, "the cluster cannot do without %s. %s", m->name, stop_risks_first(&risks));
    }
    mem_free(rest);
    return rc;
}

static int balancers_check(const struct drill_scene *s, const json_t *step, struct err_detail *e)
{
    bool is_one_left = false;
    ELEMENTS_EACH(b, s->balancers) {
        const json_t *ways = json_object_get(b, "ways");
        const char *name = json_get_text(b, "name"), *keepalived = json_get_text(b, "keepalived");
        bool is_on_node = json_member_is(b, "kind", "node");
        is_one_left |= !drill_step_has(step, name);
        if (is_on_node && strcmp(keepalived, "unknown") == 0)
            return err_set(e, ERR_CONFLICT,
                           "the load balancer of %s does not report its state: run systemctl restart merlion-balancer "
                           "there",
                           name);
        /* A standby that has failed with the address can clear its name only by having it again, which a serve step arranges. */
        if (json_member_is(b, "state", WAY_FAILS) && json_member_is(step, "state", "pending") &&
            elements_count(ways, "state", WAY_FAILS) == elements_count(ways, "cause", WAY_FAILED_WITH_ADDRESS))
            continue;
        if (json_member_is(b, "state", WAY_FAILS))
            return err_set(e, ERR_CONFLICT, "the load balancer %s fails: %s", name, json_get_text(b, "cause"));
        if (json_array_size(json_object_get(b, "unused")))
            return err_set(e, ERR_CONFLICT, "the load balancer %s does not use every node: %s", name,
                           json_get_text(b, "cause"));
        if (is_on_node && strcmp(keepalived, "master") != 0 && strcmp(keepalived, "backup") != 0)
            return err_set(e, ERR_CONFLICT, "the keepalived of %s is not ready (%s)", name, keepalived);
    }
    if (json_array_size(s->balancers) && !is_one_left)
        return err_set(e, ERR_CONFLICT, "no load balancer would be left");
    return 0;
}

/* On a node that does not probe, the others' problems are all that is known. */
static int probe_state_check(const struct drill_scene *s, struct err_detail *e)
{
    struct probe_plan plan;
    probe_plan_read(s->services, s->config, s->view, &plan);
    if (plan.obstacle && (plan.enabled || !setting_equals(s->view, SETTING_PROBE, "yes")))
        return err_set(e, ERR_CONFLICT, "%s", plan.obstacle);
    if (!plan.enabled)
        return 0;
    const struct probe_history history = probe_history_read(s->view, &plan);
    if (!history.has_passed[PROBE_SUBMISSION] || !history.has_passed[PROBE_IMAP])
        return err_set(e, ERR_CONFLICT, "the probe has not yet submitted and read a message; see mailctl probe");
    return 0;
}

int drill_safety_check(const struct drill_scene *s, const json_t *step, struct err_detail *e)
{
    int rc = members_check(s, e);
    rc = rc ? rc : risks_check(s, step, e);
    rc = rc ? rc : balancers_check(s, step, e);
    rc = rc ? rc : probe_state_check(s, e);
    if (rc == 0 && s->config->election_ms > ELECTION_MAX_MS)
        rc = err_set(e, ERR_CONFLICT, "with an election_ms above %d, a node would be back before the failover",
                     ELECTION_MAX_MS);
    if (rc == 0 && json_member_is(step, "witness", ""))
        rc = err_set(e, ERR_CONFLICT, "no other node can measure the wait; see the setting probe.except");
    return rc;
}

/* ---- steps ---- */

/* A node that probes, if possible with the same shared address. */
static const char *witness_choose(const struct drill_scene *s, const json_t *step)
{
    const json_t *tested = balancer_find(s->balancers, json_get_text(step, "balancer"));
    const char *witness = "";
    int best = -1;
    MEMBERS_EACH(m, s) {
        const json_t *own = balancer_find(s->balancers, m->name);
        int rank = 4 * balancer_is_partner(own, tested) + 2 * (own != NULL) + (m->role == VOTER);
        if (member_is_replica(m) && !m->limits.no_clients && !drill_step_has(step, m->name) &&
            !probe_is_excepted(s->view, m->name, m->zone) && rank > best) {
            witness = m->name;
            best = rank;
        }
    }
    return witness;
}

/* For one node, or else for those of the zone. Of several, the present leader and holder keep their roles. */
static json_t *step_new(const struct drill_scene *s, const char *kind, const struct member_status *one,
                        const char *zone)
{
    const char *leader = "", *balancer = "";
    json_t *nodes = json_array();
    MEMBERS_EACH(m, s) {
        const json_t *b = balancer_find(s->balancers, m->name);
        if (one ? m != one : !member_is_replica(m) || strcmp(m->zone, zone) != 0)
            continue;
        json_array_append_new(nodes, json_string(m->name));
        if (m->role == VOTER && !m->limits.no_lead && (!*leader || m->leader))
            leader = m->name;
        if (b && (!*balancer || json_get_bool(b, "holds")))
            balancer = m->name;
    }
    json_t *step = json_pack("{s:s, s:o, s:s, s:s, s:s, s:s, s:[], s:i, s:i, s:i, s:n, s:{}, s:{}}", "kind", kind,
                             "nodes", nodes, "leader", leader, "balancer", balancer, "state", "pending", "detail", "",
                             "protocols", "sent", 0, "lost", 0, "unchecked", 0, "wait_ms", "boots", "absent");
    json_object_set_new(step, "witness", json_string(witness_choose(s, step)));
    return step;
}

/* Any standby may inherit the address from a node that is taken away, so each has proved itself before. The last one to do so is
 * the first to go, which saves a move. */
static json_t *steps_new(const struct drill_scene *s, const char *zone)
{
    json_t *steps = json_array(), *away = json_array();
    MEMBERS_EACH(m, s) {
        const json_t *b = balancer_find(s->balancers, m->name);
        bool is_standby = b && !json_get_bool(b, "holds");
        if (member_is_replica(m) && is_standby && (!*zone || strcmp(m->zone, zone) != 0))
            json_array_append_new(steps, step_new(s, "serve", m, NULL));
        if (member_is_replica(m) && !*zone)
            json_array_insert_new(away, is_standby ? 0 : json_array_size(away), step_new(s, "away", m, NULL));
    }
    if (*zone)
        json_array_append_new(away, step_new(s, "away", NULL, zone));
    json_array_extend(steps, away);
    json_decref(away);
    return steps;
}

static json_t *omissions_new(const struct drill_scene *s, const json_t *last)
{
    const json_t *own = balancer_find(s->balancers, json_get_text(last, "witness"));
    const json_t *lost = balancer_find(s->balancers, json_get_text(last, "balancer"));
    json_t *texts = json_array();
    const bool has_shared = elements_count(s->balancers, "kind", "node");
    if (elements_count(s->balancers, "kind", "separate"))
        json_array_append_new(texts, json_string("the failure of a separate load balancer"));
    else if (!has_shared)
        json_array_append_new(texts, json_string("the move of a shared address, as the cluster knows of none"));
    if (lost && own && !balancer_is_partner(lost, own))
        json_array_append_new(texts, json_string("how clients find the address of another site"));
    if (!has_shared && setting_equals(s->view, SETTING_PROBE_VIA, "local"))
        json_array_append_new(texts, json_string("the clients' way to the nodes, as probe.via is local"));
    return texts;
}

int drill_plan(const struct drill_scene *s, const char *zone, const char *by, json_t **run_r, struct err_detail *e)
{
    json_auto_t *latest = drill_record_read(s->view), *steps = steps_new(s, zone);
    const json_t *last = json_array_get(steps, json_array_size(steps) - 1);
    const json_int_t now_ms = replication_clock_ms(s->services->replication);
    *run_r = NULL;
    if (json_array_size(json_object_get(last, "nodes")) == 0)
        return err_set(e, ERR_NOTFOUND, "no voter or standby is in the zone %.64s", zone);
    *run_r = json_pack("{s:I, s:s, s:s, s:s, s:b, s:s, s:I, s:n, s:o, s:i, s:I, s:I, s:O}", "number",
                       json_get_int(latest, "number") + 1, "state", "running", "error", "", "by", by ? by : "schedule",
                       "scheduled", !by, "zone", zone, "started_ms", now_ms, "ended_ms", "not_rehearsed",
                       omissions_new(s, last), "step", 0, "phase_ms", now_ms, "deadline_ms",
                       now_ms + 1000LL * DRILL_PENDING_S, "steps", steps);
    int rc = *run_r ? 0 : err_set(e, ERR_INVALID, "a name is not valid UTF-8");
    ELEMENTS_EACH(step, steps)
        rc = rc ? rc : drill_safety_check(s, step, e);
    return rc;
}

/* ---- reports ---- */

json_t *drill_report(const json_t *run)
{
    static const char *const inner[] = {"deadline_ms", "step",    "phase_ms", "turns_back",
                                        "moved",       "away_ms", "boots",    "absent"};
    static const char *const counts[] = {"sent", "lost", "unchecked"};
    json_t *report = json_deep_copy(run);
    disruption_holder_remove(report);
    json_object_set_new(report, "longest_wait_ms", json_null());
    ELEMENTS_EACH(step, json_object_get(report, "steps")) {
        for (size_t k = 0; k < sizeof inner / sizeof inner[0]; k++) {
            json_object_del(report, inner[k]);
            json_object_del(step, inner[k]);
        }
        for (size_t k = 0; k < sizeof counts / sizeof counts[0]; k++)
            json_object_set_new(report, counts[k],
                                json_integer(json_get_int(report, counts[k]) + json_get_int(step, counts[k])));
        if (json_get_int(step, "wait_ms") > json_get_int(report, "longest_wait_ms"))
            json_object_set(report, "longest_wait_ms", json_object_get(step, "wait_ms"));
        if (!disruption_is_running(run) && json_member_is(step, "state", "pending"))
            json_object_set_new(step, "state", json_string("skipped"));
    }
    return report;
}

json_t *drill_reports(struct store_view *v, int64_t since_ms, int64_t until_ms, size_t most)
{
    json_t *reports = json_array(), *run = drill_record_read(v);
    while (run && json_array_size(reports) < most) {
        json_int_t number = json_get_int(run, "number"), started_ms = json_get_int(run, "started_ms");
        if (started_ms >= since_ms && started_ms < until_ms)
            json_array_append_new(reports, drill_report(run));
        json_decref(run);
        run = drill_record_find(v, number - 1);
    }
    json_decref(run);
    return reports;
}
