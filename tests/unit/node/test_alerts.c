/* Alerts in simulated time: from the members' status to the notifications of one channel, and their forms. */
#include "base/json.h"
#include "node/operations/monitor/alert_problems.h"
#include "node/operations/monitor/alerts_0_8.h"
#include "tests/unit/support_folder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/stat.h>

#include <cmocka.h>

enum { STEP_S = 5, NODES = 5, HOUR_S = 3600 };

/* One node's view. */
struct world {
    struct replication_status status;
    struct conditions found[NODES], all;
    struct alert_ledger ledger;
    struct alert_observation seen;
    struct list levels;
    struct alert_channels channels;
    json_t *answers[NODES], *own; /* between 0.8.0 and this release */
    bool channel_down, follows, probe_passes, lacks_backup;
    struct buf told; /* a subject on each line */
};

static void state_set(struct world *w, unsigned node, const char *state)
{
    struct member_status *m = &w->status.members[node - 1];
    *m = (struct member_status){.role = 1, .format = 8, .reachable = strcmp(state, "unreachable") != 0};
    snprintf(m->name, sizeof m->name, "n%u", node);
    snprintf(m->state, sizeof m->state, "%s", state);
    conditions_close(&w->found[node - 1]);
    condition_add(&w->found[node - 1], condition_code_find(slice_str(state)), "%s", state);
    m->has = conditions_set(&w->found[node - 1]);
}

static int worlds_new(void **state)
{
    struct world *all = *state = mem_zalloc(2 * sizeof *all);
    for (struct world *w = all; w < all + 2; w++) {
        w->ledger = (struct alert_ledger){.records = json_object(), .incidents = json_object()};
        w->status = (struct replication_status){.leader = 1, .conditions = &w->all};
        w->channels = (struct alert_channels){.list = {{.id = "hook"}}, .n = 1};
        w->own = json_object();
        list_init(&w->levels);
        w->seen = (struct alert_observation){.status = &w->status,
                                             .problems = json_object(),
                                             .no_backup_ms = 36LL * HOUR_S * 1000,
                                             .quorum = true,
                                             .elapsed_ms = STEP_S * 1000LL,
                                             .delay_ms = 60000,
                                             .drain_ms = HOUR_S * 1000LL,
                                             .clock_ms = 1800000000000,
                                             .node = w == all ? "n1" : "n2",
                                             .channels = &w->channels};
        while (w->status.n < NODES)
            state_set(w, ++w->status.n, "ok");
    }
    return 0;
}

static int worlds_free(void **state)
{
    struct world *all = *state;
    for (struct world *w = all; w < all + 2; w++) {
        json_decref(w->ledger.records);
        json_decref(w->ledger.incidents);
        json_decref(w->seen.problems);
        json_decref(w->own);
        alert_levels_close(&w->levels);
        conditions_close(&w->all);
        buf_close(&w->told);
        for (unsigned i = 0; i < NODES; i++) {
            conditions_close(&w->found[i]);
            json_decref(w->answers[i]);
        }
    }
    mem_free(all);
    return 0;
}

static void deliver(struct world *w)
{
    json_t *incident;
    const char *group;
    json_object_foreach(w->ledger.incidents, group, incident)
    {
        json_int_t rev = alert_incident_owed(&w->ledger, incident, "hook");
        if (rev == 0)
            continue;
        struct buf mail = {0};
        json_t *n = alert_notification(incident, rev, "c", "h");
        alert_format(ALERT_MAIL, n, false, 0, &mail);
        struct slice text = slice_from(buf_slice(&mail), strlen("[Merlion] "));
        buf_append_slice(&w->told, slice_first(text, slice_find(text, '\n') + 1));
        alert_incident_sent(&w->ledger, incident, "hook", rev);
        json_decref(n);
        buf_close(&mail);
    }
}

static void assert_text(struct buf *text, const char *expected)
{
    buf_append_byte(text, 0);
    assert_string_equal((const char *)buf_slice(text).p, expected);
    buf_close(text);
}

static void pass(struct world *w, int seconds, const char *expected)
{
    for (; seconds > 0; seconds -= STEP_S) {
        w->seen.clock_ms += w->seen.elapsed_ms;
        conditions_close(&w->all);
        for (unsigned i = 0; i < NODES; i++)
            conditions_append(&w->all, &w->found[i], w->status.members[i].name);
        if (w->lacks_backup)
            condition_add_for(&w->all, CONDITION_NO_BACKUP, "cluster", "no backup");
        if (w->probe_passes)
            condition_add_for(&w->all, CONDITION_PROBE_PASSES, "n1", "mail works");
        alerts_0_8_exchange(&w->status, w->answers, NODES, w->own);
        problems_find_unserved(&w->status, INT64_MAX);
        alert_problems_find(&w->seen, &w->ledger);
        alert_levels_advance(&w->levels, &w->ledger, &w->seen);
        if (!w->follows)
            alert_incidents_decide(&w->levels, &w->ledger, &w->seen);
        if (!w->follows && !w->channel_down)
            deliver(w);
    }
    assert_text(&w->told, expected);
}

static void spend(struct world *w, unsigned node, const char *state, int seconds, const char *expected)
{
    state_set(w, node, state);
    pass(w, seconds, expected);
}

static void exchange(struct world *w)
{
    for (int i = 0; i < 2; i++) {
        struct buf text = {};
        alert_ledger_write(&w[i].ledger, nullptr, &text);
        json_decref(alert_ledger_merge(&w[1 - i].ledger,
                                       json_loadb((const char *)buf_slice(&text).p, buf_len(&text), 0, nullptr)));
        buf_close(&text);
    }
    assert_true(json_equal(w[0].ledger.records, w[1].ledger.records));
}

static void drain(struct world *w, unsigned node, bool on)
{
    alert_ledger_put(&w->ledger, json_pack("{s:b}", "on", on), "drain/%s", w->status.members[node - 1].name);
}

static void silence(struct world *w, bool all)
{
    json_int_t now = w->seen.clock_ms;
    alert_ledger_put(&w->ledger,
                     json_pack("{s:I, s:I, s:b}", "from_ms", now, "until_ms", now + HOUR_S * 1000LL, "all", all),
                     "silence");
}

#define LOST "WARNING: n3 is unreachable\n"
#define BACK "RESOLVED: n3 is unreachable\n"
#define NO_QUORUM(node) ": Quorum lost: " node " has no contact with a majority of the nodes"

static void alerts_after_the_delay_and_ends_after_it(void **state)
{
    struct world *w = *state;
    spend(w, 3, "unreachable", 60, "");
    pass(w, STEP_S, LOST);
    pass(w, HOUR_S, "");
    spend(w, 3, "ok", 55, "");
    spend(w, 3, "no-answer", 120, "");
    spend(w, 3, "ok", 60, "");
    pass(w, STEP_S, BACK);
    const json_t *incident = alert_ledger_get(&w->ledger, "incident/%s", "service");
    assert_int_equal(json_get_int(incident, "ended_ms") - json_get_int(incident, "since_ms"), (HOUR_S + 240) * 1000);
    pass(w, HOUR_S, "");
    assert_true(list_empty(&w->levels));
}

static void flapping_is_quiet_but_a_crash_loop_is_not(void **state)
{
    for (int i = 0; i < 50; i++) {
        spend(*state, 3, "unreachable", 40, "");
        spend(*state, 3, "ok", 30, "");
    }
    for (int i = 0; i < 50; i++) {
        spend(*state, 3, "unreachable", 50, i == 1 ? LOST : "");
        spend(*state, 3, "ok", 5, "");
    }
}

static void repeated_short_outages_are_one_alert(void **state)
{
    struct world *w = *state;
    for (int i = 0; i < 50; i++) {
        w->seen.quorum = false;
        pass(w, 30, i == 2 ? "CRITICAL" NO_QUORUM("n1") "\n" : "");
        w->seen.quorum = true;
        pass(w, 30, "");
    }
}

static void slow_flapping_becomes_one_incident(void **state)
{
    for (int i = 0; i < 20; i++) {
        spend(*state, 3, "unreachable", 120, i < 3 ? LOST : "");
        spend(*state, 3, "ok", 300, i < 2 ? BACK : "");
    }
    pass(*state, 900, BACK);
}

static void rolling_restarts_do_not_add_up(void **state)
{
    for (unsigned node = 1; node <= NODES; node++) {
        spend(*state, node, "unreachable", 55, "");
        state_set(*state, node, "ok");
    }
}

static void a_drain_is_quiet_until_it_is_forgotten(void **state)
{
    drain(*state, 3, true);
    spend(*state, 3, "unreachable", HOUR_S / 2, "");
    drain(*state, 3, false);
    spend(*state, 3, "ok", 120, "");
    drain(*state, 3, true);
    spend(*state, 3, "draining", HOUR_S, "");
    pass(*state, STEP_S, "WARNING: n3 is still drained\n");
}

static void draining_all_nodes_is_grave(void **state)
{
    for (unsigned node = 1; node <= NODES; node++)
        drain(*state, node, true);
    pass(*state, 65, "CRITICAL: n1 is still drained, and no node serves clients\n");
}

static void grave_trouble_breaks_through_maintenance(void **state)
{
    drain(*state, 2, true);
    silence(*state, false);
    spend(*state, 3, "unreachable", 600, "");
    spend(*state, 2, "disk-full", 65, "CRITICAL: n2 is out of disk space\n");
}

static void a_silence_ends_even_if_the_clock_goes_back(void **state)
{
    struct world *w = *state;
    for (int i = 0; i < 2; i++) {
        silence(&w[i], true);
        spend(&w[i], 3, "disk-full", HOUR_S - 60, "");
        w[i].seen.clock_ms -= i * 86400000LL;
        pass(&w[i], 60, "CRITICAL: n3 is out of disk space\n");
    }
}

static void a_quorum_loss_is_one_incident(void **state)
{
    struct world *w = *state;
    spend(w, 3, "unreachable", 10, "");
    spend(w, 4, "no-answer", 10, "");
    w->seen.quorum = false;
    state_set(w, 1, "no-leader");
    spend(w, 5, "unreachable", 600, "CRITICAL" NO_QUORUM("n1") " (and 3 more)\n");
    w->seen.quorum = true;
    for (unsigned node = 1; node <= NODES; node++)
        spend(w, node, "ok", 10, "");
    pass(w, 600, "RESOLVED" NO_QUORUM("n1") " (and 3 more)\n");
}

static void an_open_incident_hides_no_new_trouble(void **state)
{
    struct world *w = *state;
    spend(w, 3, "unreachable", 600, LOST);
    for (int i = 0; i < 2; i++) {
        spend(w, 4, "unreachable", 600, "WARNING (update): n3 is unreachable (and 1 more)\n");
        spend(w, 4, "ok", 600, "");
    }
    w->seen.quorum = false;
    pass(w, 600, "CRITICAL (update)" NO_QUORUM("n1") " (and 1 more)\n");
    w->seen.quorum = true;
    pass(w, 600, "WARNING (update): n3 is unreachable\n");
}

static void a_shared_problem_is_one_alert_and_outlasts_its_nodes(void **state)
{
    struct world *w = *state;
    for (unsigned i = 1; i < 3; i++)
        condition_add_received(&w->found[i], SLICE_LITERAL("future-code"), SLICE_LITERAL(""),
                               SLICE_LITERAL("it is odd: look"), 0);
    pass(w, 600, "WARNING: n2 has a problem that this release does not know\n");
    state_set(w, 2, "ok");
    spend(w, 3, "unreachable", 600, LOST);
    spend(w, 3, "ok", 600, "RESOLVED: n2 has a problem that this release does not know\n" BACK);
}

static void a_probe_that_passes_nowhere_is_grave(void **state)
{
    struct world *w = *state;
    condition_add(&w->found[1], CONDITION_PROBE_FAILING, "the probe fails");
    w->probe_passes = true;
    pass(w, 600, "WARNING: n2: the probe fails\n");
    w->probe_passes = false;
    pass(w, 600, "CRITICAL (update): Mail service appears to be down: the probe passes on no node\n");
}

static void another_node_takes_over(void **state)
{
    struct world *w = *state;
    w[1].follows = true;
    spend(&w[0], 3, "unreachable", 65, LOST);
    spend(&w[1], 3, "unreachable", 65, "");
    exchange(w);
    w[1].follows = false;
    pass(&w[1], 600, "");
    alert_levels_close(&w[1].levels); /* a restart */
    pass(&w[1], 600, "");
    spend(&w[1], 3, "ok", 600, BACK);
    exchange(w);
    spend(&w[0], 3, "ok", 600, "");
}

static void both_sides_of_a_partition_end_one_incident(void **state)
{
    struct world *w = *state;
    spend(&w[0], 2, "unreachable", 600, "WARNING: n2 is unreachable\n");
    w[1].seen.quorum = false;
    pass(&w[1], 600, "CRITICAL" NO_QUORUM("n2") "\n");
    exchange(w);
    spend(&w[0], 2, "ok", 600, "RESOLVED: n2 is unreachable\n");
}

static void a_channel_catches_up_but_a_new_one_gets_no_history(void **state)
{
    struct world *w = *state;
    w->channel_down = true;
    spend(w, 3, "unreachable", 600, "");
    assert_int_equal(alert_incident_owed(&w->ledger, alert_ledger_get(&w->ledger, "incident/%s", "service"), "new"), 2);
    spend(w, 3, "ok", 600, "");
    assert_int_equal(alert_incident_owed(&w->ledger, alert_ledger_get(&w->ledger, "incident/%s", "service"), "new"), 0);
    w->channel_down = false;
    pass(w, 600, LOST BACK);
}

static void assert_json(json_t *value, const char *part)
{
    struct buf text = {0};
    json_append(&text, value, JSON_COMPACT);
    buf_append_byte(&text, 0);
    const char *written = text.base ? (const char *)text.base + text.start : "";
    if (!strstr(written, part))
        fail_msg("%s lacks %s", written, part);
    buf_close(&text);
    json_decref(value);
}

static json_t *formatted(enum alert_channel_kind kind, const json_t *notification)
{
    struct buf text = {};
    alert_format(kind, notification, false, 0, &text);
    json_t *body = json_loadb((const char *)buf_slice(&text).p, buf_len(&text), 0, nullptr);
    buf_close(&text);
    return body;
}

static void version_1_of_the_ledger_is_read(void **state)
{
    static const char golden[] =
        "{\"version\":1,\"records\":{\"incident/service\":{\"group\":\"service\",\"id\":\"service-1\",\"first_rev\":2,"
        "\"rev\":2,\"problems\":{\"away n3\":{\"group\":\"service\",\"title\":\"n3 is unreachable\"}}},"
        "\"sent/service/hook\":{\"rev\":2},\"future\":{\"rev\":1}}}";
    struct world *w = *state;
    json_t *packed = json_loads(golden, 0, NULL);
    alert_ledger_merge(&w->ledger, NULL);
    alert_ledger_merge(&w->ledger, packed);
    struct buf text = {};
    alert_ledger_write(&w->ledger, nullptr, &text);
    assert_text(&text, golden);
    pass(w, 600, BACK);
    json_decref(packed);
}

static void a_fix_names_its_machine(void **state)
{
    struct world *w = *state;
    spend(w, 3, "unreachable", 65, LOST);
    json_t *n = alert_notification(alert_ledger_get(&w->ledger, "incident/%s", "service"), 2, "c", "h");
    assert_json(formatted(ALERT_SLACK, n), "Fix on n3: systemctl start maild");
    json_decref(n);
}

static void texts_stay_text(void **state)
{
    struct world *w = *state;
    condition_add(&w->found[0], CONDITION_HEARTBEAT_FAILING, "<!channel> & [a](b)\r\nBcc {{TIME(1)}}");
    pass(w, 65, "WARNING: n1: <!channel> & [a](b)  Bcc {{TIME(1)}}\n");
    json_t *n = alert_notification(alert_ledger_get(&w->ledger, "incident/%s", "heartbeat-failing"), 2, "c", "h");
    assert_json(formatted(ALERT_SLACK, n), "{\"text\":\"[Merlion] WARNING: n1: &lt;!channel&gt; &amp; [a](b)");
    assert_json(formatted(ALERT_SLACK, n), "{\"type\":\"plain_text\",\"text\":\"n1: &lt;!channel&gt; &amp; ");
    assert_json(formatted(ALERT_TEAMS, n), "{\"type\":\"TextRun\",\"text\":\"n1: <!channel> & [a](b)  Bcc {\"},"
                                           "{\"type\":\"TextRun\",\"text\":\"{TIME(1)}}\"}");
    assert_json(formatted(ALERT_ALERTMANAGER, n),
                "[{\"labels\":{\"alertname\":\"MerlionIncident\",\"cluster\":\"c\",\"group\":\"heartbeat-failing\","
                "\"incident\":\"heartbeat-failing-1\","
                "\"severity\":\"ticket\"},");
    json_decref(n);
}

static void ready_set(struct world *w, unsigned first, unsigned last, const char *not_ready, const char *not_read_ready)
{
    for (unsigned node = first; node <= last; node++) {
        state_set(w, node, "ok");
        condition_add(&w->found[node - 1], CONDITION_NOT_READY, "%s", not_ready);
        condition_add(&w->found[node - 1], CONDITION_NOT_READ_READY, "%s", not_read_ready);
    }
}

#define UNSERVED(what, second) ": cluster: no node " what ": On n1: why. On n2: " second ". On n3: why.\n"

static void no_ready_node_is_grave_whatever_the_reason(void **state)
{
    struct world *w = *state;
    ready_set(w, 1, NODES - 1, "why", "why");
    pass(w, 600, "");
    ready_set(w, NODES, NODES, "starting", "starting");
    pass(w, 20, "");
    spend(w, NODES, "ok", 600, "");
    w->status.members[NODES - 1].limits.no_clients = true;
    pass(w, 65, "CRITICAL" UNSERVED("serves clients", "why"));
    ready_set(w, 2, 2, "", "");
    pass(w, 65, "RESOLVED" UNSERVED("serves clients", "why"));
    ready_set(w, 2, 2, "full", "");
    pass(w, 65, "CRITICAL" UNSERVED("accepts new mail", "full"));
}

static void members_of_0_8_tell_and_hear_who_is_ready(void **state)
{
    struct world *w = *state;
    w->status.members[0].self = true;
    pass(w, STEP_S, "");
    assert_int_equal(json_object_size(w->own), 0);
    ready_set(w, 1, NODES, "why", "why");
    state_set(w, 2, "ok");
    w->status.members[0].self = true;
    w->status.members[1].format = 7;
    pass(w, 600, ""); /* it has not answered, and is "ok" */
    assert_json(json_incref(w->own), "{\"probe\":false,\"not_ready\":\"why\",\"not_read_ready\":\"why\"}");
    w->answers[1] =
        json_pack("{s:s, s:s, s:s, s:b}", "node", "n2", "not_ready", "full", "not_read_ready", "", "probe", true);
    pass(w, 65, "CRITICAL" UNSERVED("accepts new mail", "full"));
    assert_non_null(conditions_find(&w->all, CONDITION_PROBE_PASSES));
    assert_non_null(json_object_get(w->seen.problems, "no-node-serves grave"));
}

static void status_waits_before_it_says_that_no_node_serves(void **state)
{
    struct world *w = *state;
    for (unsigned i = 0; i < NODES; i++)
        condition_add_received(&w->all, SLICE_LITERAL("not-ready"), slice_str(w->status.members[i].name),
                               SLICE_LITERAL("why"), 1000 + i);
    problems_find_unserved(&w->status, 1000 + NODES - 2);
    assert_null(conditions_find(&w->all, CONDITION_NO_NODE_SERVES));
    problems_find_unserved(&w->status, 1000 + NODES - 1);
    assert_non_null(conditions_find(&w->all, CONDITION_NO_NODE_SERVES));
}

/* So a new row needs nothing else. A node that has no leader, or is refused, raises a quorum loss. */
static void every_warning_and_critical_row_alerts(void **state)
{
    struct world *w = *state;
    w->channel_down = w->probe_passes = true;
    for (enum condition_code code = 0; code < CONDITION_CODES; code++) {
        const struct condition_kind *kind = &condition_kinds[code];
        const bool alerts =
            kind->severity >= SEVERITY_WARNING && code != CONDITION_NO_LEADER && code != CONDITION_REFUSED;
        state_set(w, 3, "ok");
        condition_add(&w->found[2], code, "a detail");
        alert_levels_close(&w->levels);
        json_object_clear(w->ledger.records);
        json_object_clear(w->ledger.incidents);
        pass(w, 65, "");
        const json_t *incident = json_object_get(w->ledger.incidents, kind->group ? kind->group : kind->code);
        if (alert_incident_is_open(incident) != alerts || json_object_size(w->ledger.incidents) != alerts ||
            json_get_bool(incident, "grave") != (kind->severity == SEVERITY_CRITICAL))
            fail_msg("%s does not alert by its row", kind->code);
    }
}

static void a_known_cause_of_no_service_is_one_problem(void **state)
{
    struct world *w = *state;
    for (unsigned node = 1; node <= NODES; node++) {
        drain(w, node, true);
        ready_set(w, node, node, "draining", "draining");
        ready_set(w + 1, node, node, "no leader", "no leader");
    }
    pass(w, 600, "CRITICAL: n1 is still drained, and no node serves clients\n");
    w[1].seen.quorum = false;
    pass(w + 1, 600, "CRITICAL" NO_QUORUM("n2") "\n");
}

static void mail_without_a_backup_is_one_late_alert(void **state)
{
    struct world *w = *state;
    w->lacks_backup = true;
    pass(w, 36 * HOUR_S, "");
    pass(w, STEP_S, "WARNING: cluster has mail, but no backup\n");
    alert_levels_close(&w->levels); /* a restart */
    pass(w, 40 * HOUR_S, "");
    w->lacks_backup = false;
    pass(w, 65, "RESOLVED: cluster has mail, but no backup\n");
}

/* Times are seconds before now. */
static json_t *absent(const struct world *w, const char *node, int from_s, int to_s, const char *flag)
{
    const json_int_t now = w->seen.clock_ms;
    return json_pack("{s:s, s:{s:I, s:I, s:I, s:b}}", "node", node, "absence", "from_ms", now - from_s * 1000LL,
                     "to_ms", now - to_s * 1000LL, "back_ms", now - 5000, flag, true);
}

/* Takes the answers. */
static json_t *outage_find(struct world *w, json_t *first, json_t *second, json_t *third)
{
    json_t *answers[] = {first, second, third};
    json_t *crashes =
        json_pack("[{s:s, s:s, s:I}]", "node", "n3", "cause", "SIGSEGV", "time_ms", 1800000000000LL - 600000);
    json_t *record = alert_outage_find(answers, third ? 3 : 2, crashes, &w->ledger, &w->seen);
    json_decref(json_pack("[o, o, o*, o]", first, second, third, crashes));
    return record;
}

#define OUTAGE ": All nodes were down: no mail service from 2027-01-15T07:50:00Z to 2027-01-15T07:59:55Z\n"

static void a_total_outage_is_reported_once(void **state)
{
    struct world *w = *state;
    json_t *record = outage_find(w, absent(w, "n1", 900, 30, "stopped"), absent(w, "n2", 610, 20, "rebooted"),
                                 absent(w, "n3", 600, 10, "other"));
    assert_json(json_incref(record),
                "the first node started at 2027-01-15T07:59:30Z. n1 was stopped at 2027-01-15T07:45:00Z. ");
    assert_json(json_incref(record),
                "n2 ended without a shutdown at about 2027-01-15T07:49:50Z, and its machine restarted");
    assert_json(json_incref(record), "n3 crashed at about 2027-01-15T07:50:00Z (SIGSEGV)");
    alert_ledger_put(&w->ledger, record, "incident/%s", "outage");
    assert_null(outage_find(w, absent(w, "n1", 900, 30, "stopped"), absent(w, "n4", 500, 1, "stopped"), NULL));
    pass(w, STEP_S, "WARNING" OUTAGE);
    pass(w, HOUR_S, "RESOLVED" OUTAGE);
    assert_json(alert_notification(alert_ledger_get(&w->ledger, "incident/%s", "outage"), 3, "c", "h"),
                "\"started_at\":\"2027-01-15T07:50:00Z\",\"ended_at\":\"2027-01-15T07:59:55Z\"");
    assert_json(outage_find(w, absent(w, "n1", 70, 10, "stopped"), absent(w, "n2", 70, 10, "stopped"), NULL),
                "outage-2");
}

static void other_absences_are_no_total_outage(void **state)
{
    struct world *w = *state;
    assert_null(outage_find(w, absent(w, "n1", 900, 30, "stopped"), absent(w, "n2", 89, 20, "stopped"), NULL));
    assert_null(outage_find(w, absent(w, "n1", 900, 30, "stopped"), absent(w, "n2", 94, 20, "killed"), NULL));
    assert_null(outage_find(w, absent(w, "n1", 900, 600, "stopped"), absent(w, "n2", 500, 20, "stopped"), NULL));
    assert_null(outage_find(w, absent(w, "n1", 900, 30, "stopped"), json_pack("{s:s}", "node", "n2"), NULL));
    for (int until_s = 0; until_s <= 100; until_s += 100) { /* the second silence ends long before the outage */
        json_t *silenced = absent(w, "n1", 900, 30, "stopped");
        json_object_set_new(json_object_get(silenced, "absence"), "silenced_until_ms",
                            json_integer(w->seen.clock_ms - until_s * 1000LL));
        json_t *record = outage_find(w, silenced, absent(w, "n2", 900, 30, "stopped"), NULL);
        assert_int_equal(record != NULL, until_s > 0);
        json_decref(record);
    }
}

static void version_1_of_the_alive_file_is_read(void **state)
{
    const char *folder = folder_make();
    (void)state;
    assert_int_equal(mkdir(path_in(folder, "node"), 0700), 0);
    assert_int_equal(alert_alive_read(folder).clock_ms, 0);
    file_write(path_in(folder, "node/alive"), "1 0001800000000000 stopped\n");
    assert_true(alert_alive_read(folder).clock_ms == 1800000000000 && alert_alive_read(folder).stopped);
    alert_alive_write(folder, (struct alert_alive){.clock_ms = 7});
    assert_true(alert_alive_read(folder).clock_ms == 7 && !alert_alive_read(folder).stopped);
    file_write(path_in(folder, "node/alive"), "1 00018");
    assert_int_equal(alert_alive_read(folder).clock_ms, 0);
    folder_remove(folder);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, worlds_new, worlds_free)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(alerts_after_the_delay_and_ends_after_it),
        TEST(flapping_is_quiet_but_a_crash_loop_is_not),
        TEST(repeated_short_outages_are_one_alert),
        TEST(slow_flapping_becomes_one_incident),
        TEST(rolling_restarts_do_not_add_up),
        TEST(a_drain_is_quiet_until_it_is_forgotten),
        TEST(draining_all_nodes_is_grave),
        TEST(grave_trouble_breaks_through_maintenance),
        TEST(a_silence_ends_even_if_the_clock_goes_back),
        TEST(a_quorum_loss_is_one_incident),
        TEST(an_open_incident_hides_no_new_trouble),
        TEST(a_shared_problem_is_one_alert_and_outlasts_its_nodes),
        TEST(a_probe_that_passes_nowhere_is_grave),
        TEST(another_node_takes_over),
        TEST(both_sides_of_a_partition_end_one_incident),
        TEST(a_channel_catches_up_but_a_new_one_gets_no_history),
        TEST(version_1_of_the_ledger_is_read),
        TEST(a_fix_names_its_machine),
        TEST(texts_stay_text),
        TEST(no_ready_node_is_grave_whatever_the_reason),
        TEST(members_of_0_8_tell_and_hear_who_is_ready),
        TEST(status_waits_before_it_says_that_no_node_serves),
        TEST(every_warning_and_critical_row_alerts),
        TEST(a_known_cause_of_no_service_is_one_problem),
        TEST(mail_without_a_backup_is_one_late_alert),
        TEST(a_total_outage_is_reported_once),
        TEST(other_absences_are_no_total_outage),
        TEST(version_1_of_the_alive_file_is_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
