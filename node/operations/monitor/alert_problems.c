#include "node/operations/monitor/alert_problems.h"

#include "base/json.h"
#include "base/json_string.h"
#include "base/numbers.h"
#include "base/utc.h"
#include "base/utf8.h"
#include "node/core/cluster/redundancy.h"
#include "node/core/crash/records.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

enum { TEXT_SIZE = 400, LINE_SIZE = sizeof "1 0001800000000000 running\n" - 1, CRASH_SLACK_MS = 60000 };

json_t *alert_line(const char *text)
{
    struct buf out = {0};
    for (struct slice rest = slice_str(text); rest.n > 0;) {
        int32_t code;
        const struct slice character = utf8_take(&rest, &code);
        if (code < ' ' || (code >= 0x7f && code < 0xa0))
            buf_append_byte(&out, code < 0 ? '?' : ' ');
        else
            buf_append_slice(&out, character);
    }
    return json_of_buf(&out);
}

/* For a row that only alerts use, the detail is the title. So it is for a stopped sender, whom it names. */
static json_t *problem_new(const struct condition *c, bool quorum)
{
    const struct condition_kind *kind = &condition_kinds[c->code];
    json_auto_t *shown = problem_json(c, quorum);
    const char *code = json_get_text(shown, "code");
    const char *title = kind->severity == SEVERITY_STATE || c->code == CONDITION_SENDER_STOPPED
                            ? c->detail
                            : json_get_text(shown, "title");
    return json_pack("{s:s, s:s, s:[o], s:o, s:s, s:s, s:s, s:s, s:b}", "group", kind->group ? kind->group : code,
                     "code", code, "nodes", alert_line(c->subject), "title", alert_line(title), "advice",
                     json_get_text(shown, "advice"), "command", json_get_text(shown, "command"), "fix",
                     json_get_text(shown, "fix"), "runbook", json_get_text(shown, "runbook"), "grave", false);
}

/* The keys are in the ledger, so they never change. Of a further condition with the same key, only its node is added. */
static json_t *problem_add(struct alert_observation *o, const char *key, const struct condition *c, bool grave)
{
    if (!json_object_get(o->problems, key))
        json_object_set_new(o->problems, key, problem_new(c, o->quorum));
    json_t *problem = json_object_get(o->problems, key), *nodes = json_object_get(problem, "nodes");
    json_auto_t *name = alert_line(c->subject);
    if (!json_equal(name, json_array_get(nodes, json_array_size(nodes) - 1)))
        json_array_append(nodes, name);
    json_object_set_new(problem, "grave", json_boolean(grave));
    return problem;
}

static bool is_drained(const struct alert_ledger *l, const char *node)
{
    return json_get_bool(alert_ledger_get(l, "drain/%s", node), "on");
}

/* grave: no other node serves clients. */
static void drain_add(struct alert_observation *o, const struct member_status *m, bool grave)
{
    char key[TEXT_SIZE], title[TEXT_SIZE];
    const enum condition_code code = problems_member_answers(m) ? CONDITION_NODE_DRAINED : CONDITION_DRAINED_NODE_AWAY;
    const struct condition c = {code, condition_kinds[CONDITION_NODE_DRAINED].code, m->name, .detail = title};
    snprintf(title, sizeof title, "%s %s%s", m->name, condition_kinds[code].says,
             grave ? ", and no node serves clients" : "");
    snprintf(key, sizeof key, "drained %s", grave ? "*" : m->name);
    json_object_set_new(problem_add(o, key, &c, grave), "planned", json_boolean(!grave));
}

static void quorum_loss_add(struct alert_observation *o)
{
    char title[TEXT_SIZE];
    const struct condition_kind *kind = &condition_kinds[CONDITION_QUORUM_LOST];
    const struct condition c = {CONDITION_QUORUM_LOST, condition_kinds[CONDITION_NO_LEADER].code, o->node,
                                .detail = title};
    snprintf(title, sizeof title, "Quorum lost: %s %s", o->node, kind->says);
    problem_add(o, kind->code, &c, true);
}

/* The node that reports it is only a witness, so the title does not name it. */
static void probe_outage_add(struct alert_observation *o, struct condition c)
{
    char key[TEXT_SIZE];
    const struct condition_kind *kind = &condition_kinds[c.code = CONDITION_PROBE_OUTAGE];
    json_auto_t *reported = alert_line(c.detail);
    c.detail = kind->says;
    snprintf(key, sizeof key, "%s grave", c.code_text);
    json_object_set_new(problem_add(o, key, &c, true), "advice",
                        json_sprintf("%s Reported: %s", kind->advice, json_string_value(reported)));
}

static void condition_alert(struct alert_observation *o, const struct alert_ledger *l, const struct condition *c)
{
    char key[TEXT_SIZE];
    const enum condition_severity severity = condition_kinds[c->code].severity;
    const bool is_away = c->code == CONDITION_UNREACHABLE || c->code == CONDITION_NO_ANSWER;
    if ((!problem_is_shown(c) && c->code != CONDITION_NO_BACKUP) ||
        ((is_away || c->code == CONDITION_PROBE_FAILING) && is_drained(l, c->subject)))
        return;
    if (c->code == CONDITION_PROBE_FAILING && !conditions_find(o->status->conditions, CONDITION_PROBE_PASSES)) {
        probe_outage_add(o, *c);
        return;
    }
    if (is_away) /* each further node is news, and the restarts of an upgrade must not add up */
        snprintf(key, sizeof key, "away %s", c->subject);
    else if (c->code == CONDITION_SENDER_STOPPED) /* and so is each further account */
        snprintf(key, sizeof key, "%s %s", c->code_text, c->subject);
    else
        snprintf(key, sizeof key, "%s%s", c->code_text, severity == SEVERITY_CRITICAL ? " grave" : "");
    json_t *problem = problem_add(o, key, c, severity == SEVERITY_CRITICAL);
    if (c->code == CONDITION_TWO_VOTERS && redundancy_is_growing(o->status)) /* an open alert stays open */
        json_object_set_new(problem, "planned", json_true());
}

void alert_problems_find(struct alert_observation *o, const struct alert_ledger *l)
{
    const struct member_status *members = o->status->members, *end = members + o->status->n;
    const struct condition *unserved = conditions_find(o->status->conditions, CONDITION_NO_NODE_SERVES);
    unsigned servers = 0, drained = 0;
    json_object_clear(o->problems);
    for (const struct member_status *m = members; m < end; m++) {
        const bool may_serve = problems_member_may_serve(m) && problems_member_answers(m);
        servers += may_serve;
        drained += may_serve && is_drained(l, m->name);
    }
    if (!o->quorum)
        quorum_loss_add(o);
    else if (unserved &&
             (servers == 0 || drained < servers)) /* first, for the title; drain_add explains the other case */
        condition_alert(o, l, unserved);
    for (const struct member_status *m = members; m < end; m++)
        if (is_drained(l, m->name))
            drain_add(o, m, drained == servers);
    CONDITIONS_EACH(c, o->status->conditions)
        if (c->code != CONDITION_NO_NODE_SERVES)
            condition_alert(o, l, c);
}

/* ---- absences ---- */

static int alive_open(const char *data_dir, int flags)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/node/alive", data_dir);
    return open(path, flags | O_CLOEXEC | O_NOFOLLOW, 0600);
}

struct alert_alive alert_alive_read(const char *data_dir)
{
    char line[LINE_SIZE];
    uint64_t ms;
    const int fd = alive_open(data_dir, O_RDONLY);
    if (fd < 0)
        return (struct alert_alive){0};
    const bool is_whole = read(fd, line, LINE_SIZE) == LINE_SIZE;
    close(fd);
    struct slice rest = slice_make(line, is_whole ? LINE_SIZE - 1 : 0);
    if (!slice_eq(slice_word(&rest), SLICE_LITERAL("1")) || slice_u64(slice_word(&rest), INT64_MAX, &ms) != 0)
        return (struct alert_alive){0};
    return (struct alert_alive){(int64_t)ms, slice_eq(slice_word(&rest), SLICE_LITERAL("stopped"))};
}

void alert_alive_write(const char *data_dir, struct alert_alive alive)
{
    char line[2 * LINE_SIZE];
    const int fd = alive_open(data_dir, O_WRONLY | O_CREAT);
    if (fd < 0)
        return;
    (void)snprintf(line, sizeof line, "1 %016lld %s\n", (long long)alive.clock_ms,
                   alive.stopped ? "stopped" : "running");
    if (write(fd, line, LINE_SIZE) == LINE_SIZE) /* or a power cut would seem to begin half a minute early */
        (void)sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE);
    close(fd);
}

/* ---- total outages ---- */

static const struct condition_kind *const outage = &condition_kinds[CONDITION_TOTAL_OUTAGE];

struct period {
    int64_t from_ms, to_ms; /* no node ran */
    int64_t due_ms;         /* from then on, that is certain and no silence excuses it */
    int64_t back_ms;
};

/* A node without an absence has to_ms 0, which makes the period empty. */
static struct period period_of(json_t *const *answers, unsigned n, const struct alert_observation *o)
{
    struct period p = {.to_ms = n > 0 ? INT64_MAX : 0, .back_ms = o->clock_ms};
    for (unsigned i = 0; i < n; i++) {
        const json_t *a = json_object_get(answers[i], "absence");
        const int64_t from_ms = json_get_int(a, "from_ms");
        const int64_t unseen_ms = json_get_bool(a, "stopped") ? 0 : alert_round_ms(o->delay_ms);
        p.from_ms = i64_max(p.from_ms, from_ms);
        p.due_ms = i64_max(p.due_ms, i64_max(from_ms + unseen_ms, json_get_int(a, "silenced_until_ms")));
        p.to_ms = i64_min(p.to_ms, json_get_int(a, "to_ms"));
        if (json_get_int(a, "back_ms"))
            p.back_ms = i64_min(p.back_ms, json_get_int(a, "back_ms"));
    }
    return p;
}

static const char *crash_cause(const json_t *crashes, const char *node, const json_t *absence)
{
    JSON_EACH(c, crashes)
        if (strcmp(json_get_text(c, "node"), node) == 0 && strcmp(json_get_text(c, "cause"), CRASH_CAUSE_PARSER) != 0 &&
            json_get_int(c, "time_ms") >= json_get_int(absence, "from_ms") - CRASH_SLACK_MS)
            return json_get_text(c, "cause");
    return NULL;
}

static void cause_write(const json_t *answer, const json_t *crashes, struct buf *out)
{
    char when[UTC_TEXT_SIZE];
    const json_t *absence = json_object_get(answer, "absence");
    const char *node = json_get_text(answer, "node"), *crash = crash_cause(crashes, node, absence);
    const bool rebooted = json_get_bool(absence, "rebooted");
    utc_text(json_get_int(absence, "from_ms"), UTC_RFC3339, when);
    if (json_get_bool(absence, "stopped"))
        buf_printf(out, "%s was stopped at %s%s. ", node, when, rebooted ? ", and its machine restarted" : "");
    else if (crash)
        buf_printf(out, "%s crashed at about %s (%s): see `mailctl crash list`. ", node, when, crash);
    else
        buf_printf(out, "%s ended without a shutdown at about %s, %s. ", node, when,
                   rebooted ? "and its machine restarted, as after a power cut"
                            : "but its machine kept running: it was killed, or exited after an error");
}

static json_t *problem_of(json_t *const *answers, unsigned n, const json_t *crashes, const struct period *p)
{
    char from[UTC_TEXT_SIZE], to[UTC_TEXT_SIZE], title[200];
    AUTO_BUF advice = {};
    (void)snprintf(title, sizeof title, "%s: no mail service from %s to %s", outage->says,
                   utc_text(p->from_ms, UTC_RFC3339, from), utc_text(p->back_ms, UTC_RFC3339, to));
    buf_printf(&advice, "The outage is over. No alert could be sent until the first node started at %s. ",
               utc_text(p->to_ms, UTC_RFC3339, to));
    for (unsigned i = 0; i < n; i++)
        cause_write(answers[i], crashes, &advice);
    buf_append(&advice, outage->advice, strlen(outage->advice) + 1);
    json_t *problem =
        problem_new(&(struct condition){CONDITION_TOTAL_OUTAGE, outage->code, "cluster", .detail = title}, true);
    json_object_set_new(problem, "advice", alert_line((const char *)buf_slice(&advice).p));
    return problem;
}

json_t *alert_outage_find(json_t *const *answers, unsigned n, const json_t *crashes, const struct alert_ledger *l,
                          const struct alert_observation *o)
{
    const struct period p = period_of(answers, n, o);
    const json_t *last = alert_ledger_get(l, "incident/%s", outage->group);
    const bool is_known = json_get_int(last, "since_ms") < p.to_ms && p.from_ms < json_get_int(last, "over_ms");
    if (p.to_ms - p.due_ms < o->delay_ms || is_known)
        return NULL;
    json_t *record = alert_incident_new(outage->group, last, p.from_ms, o);
    json_object_update_new(record, json_pack("{s:I, s:{s:o}}", "over_ms", (json_int_t)p.back_ms, "problems",
                                             outage->code, problem_of(answers, n, crashes, &p)));
    return record;
}
