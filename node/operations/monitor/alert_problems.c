#include "node/operations/monitor/alert_problems.h"

#include "base/json.h"
#include "base/utf8.h"
#include "node/core/cluster/redundancy.h"
#include "replication/condition.h"

#include <stdio.h>

enum { KEY_SIZE = 400, REASONS_MAX = 3 };

#define KEY_UNSERVED "no-node-serves grave"

static const char *group_of(const char *code)
{
    const char *group = condition_kinds[condition_code_find(slice_str(code))].group;
    return strcmp(code, "node-drained") == 0 ? ALERT_GROUP_SERVICE : group ? group : code;
}

json_t *alert_line(const char *text)
{
    struct buf out = {0};
    for (struct slice rest = slice_str(text); rest.n > 0;) {
        int32_t code = 0;
        int n = utf8_step(rest.p, rest.n, &code);
        if (n <= 0 || code < ' ' || (code >= 0x7f && code < 0xa0))
            buf_append_byte(&out, n <= 0 ? '?' : ' ');
        else
            buf_append(&out, rest.p, (size_t)n);
        rest = slice_from(rest, n > 0 ? (size_t)n : 1);
    }
    buf_append_byte(&out, 0);
    json_t *line = json_string((const char *)buf_slice(&out).p);
    buf_close(&out);
    return line;
}

static bool is_absence(const char *state)
{
    return strcmp(state, "unreachable") == 0 || strcmp(state, "no-answer") == 0;
}

bool alert_member_is_away(const struct member_status *m)
{
    return !m->self && (!m->reachable || is_absence(m->state));
}

static json_t *problem_add(struct alert_problems *p, const char *key, const char *node, const char *code,
                           const struct problem_advice *a)
{
    json_t *problem = json_object_get(p->observation->problems, key);
    if (!problem) {
        json_object_set_new(p->observation->problems, key,
                            json_pack("{s:s, s:s, s:[], s:o, s:o, s:s, s:s, s:s, s:b}", "group", group_of(code), "code",
                                      code, "nodes", "title", alert_line(a->title), "advice", alert_line(a->advice),
                                      "command", a->command, "fix", a->fix, "runbook", a->runbook, "grave", a->grave));
        problem = json_object_get(p->observation->problems, key);
    }
    json_t *nodes = json_object_get(problem, "nodes"), *name = alert_line(node);
    if (!json_equal(name, json_array_get(nodes, json_array_size(nodes) - 1)))
        json_array_append(nodes, name);
    json_decref(name);
    return problem;
}

static void quorum_loss_add(struct alert_problems *p)
{
    struct problem_advice a = {
        .advice = "Mail service has stopped, unless only this node is cut off from the others. Start the missing nodes "
                  "or repair the network. If too many are permanently lost, recover from quorum loss.",
        .command = "mailctl status",
        .fix = "",
        .runbook = "runbooks/quorum-loss.md",
        .grave = true};
    snprintf(a.title, sizeof a.title, "Quorum lost: %s has no contact with a majority of the nodes",
             p->observation->node);
    problem_add(p, ALERT_NO_QUORUM, p->observation->node, "no-leader", &a);
}

static bool is_drained(const struct alert_problems *p, const char *node)
{
    return json_get_bool(alert_ledger_get(p->ledger, "drain", node), "on");
}

static bool may_serve(const struct member_status *m)
{
    return (m->role == 0 || m->role == 1) && !alert_member_is_away(m) && !m->limits.no_clients;
}

static bool any_node_may_serve(const struct alert_problems *p)
{
    for (unsigned i = 0; i < p->status->n; i++)
        if (may_serve(&p->status->members[i]))
            return true;
    return false;
}

static bool any_node_serves(const struct alert_problems *p)
{
    for (unsigned i = 0; i < p->status->n; i++) {
        const struct member_status *m = &p->status->members[i];
        if (may_serve(m) && !is_drained(p, m->name))
            return true;
    }
    return false;
}

static void drain_add(struct alert_problems *p, const struct member_status *m)
{
    char key[KEY_SIZE];
    bool away = alert_member_is_away(m);
    struct problem_advice a = {.advice = "Finish the maintenance, and return the node to service.",
                               .command = "mailctl status",
                               .fix = away ? "systemctl start maild" : "mailctl node undrain NAME",
                               .runbook = "guide/monitoring.md#planned-maintenance",
                               .grave = !any_node_serves(p)};
    snprintf(a.title, sizeof a.title, "%s %s%s", m->name,
             away ? "was drained and has not returned" : "is still drained",
             a.grave ? ", and no node serves clients" : "");
    snprintf(key, sizeof key, "drained %s", a.grave ? "*" : m->name);
    json_object_set_new(problem_add(p, key, m->name, "node-drained", &a), "planned", json_boolean(!a.grave));
}

/* "" if it is ready. For a node whose answer is late, its state has to do. */
static const char *unready_reason(const struct alert_problems *p, const struct member_status *m, const char *route)
{
    const json_t *answer = json_object_get(p->observation->answers, m->name);
    if (json_object_get(answer, route))
        return json_get_text(answer, route);
    return strcmp(m->state, "ok") == 0 || strcmp(m->state, "catching-up") == 0 ? "" : m->state;
}

bool alert_no_node_serves(const struct alert_problems *p, char text_r[ALERT_UNSERVED_SIZE])
{
    char reasons[ALERT_UNSERVED_SIZE - 40] = "";
    unsigned n = 0;
    bool reads = false;
    for (const struct member_status *m = p->status->members; m < p->status->members + p->status->n; m++) {
        if (!m->name[0] || !may_serve(m))
            continue;
        const char *reason = unready_reason(p, m, "not_ready");
        const size_t at = strlen(reasons);
        if (!reason[0])
            return false;
        reads |= !unready_reason(p, m, "not_read_ready")[0];
        if (n++ < REASONS_MAX)
            (void)snprintf(reasons + at, sizeof reasons - at, " On %.30s: %.80s.", m->name, reason);
    }
    (void)snprintf(text_r, ALERT_UNSERVED_SIZE, "no node %s:%s", reads ? "accepts new mail" : "serves clients",
                   reasons);
    return n > 0 && p->observation->quorum;
}

static void unserved_add(struct alert_problems *p)
{
    char text[ALERT_UNSERVED_SIZE];
    struct problem_advice a;
    if (!any_node_serves(p) || !alert_no_node_serves(p, text)) /* drain_add and problems_find explain the first */
        return;
    problem_explain(&(struct condition){CONDITION_NO_NODE_SERVES, .subject = "cluster", .detail = text}, true, &a);
    problem_add(p, KEY_UNSERVED, "cluster", "no-node-serves", &a);
}

void alert_problems_add_no_backup(struct alert_problems *p)
{
    const struct problem_advice a = {
        .title = "The cluster has mail, but no backup",
        .advice = "Replication does not protect against the loss of all nodes or a mistake. Back up to a bucket or a "
                  "directory. If the cluster is backed up by other means, set `alert.no_backup_s` to 0.",
        .command = "mailctl backup status",
        .fix = "",
        .runbook = "runbooks/backup-and-restore.md#back-up-to-a-bucket"};
    problem_add(p, ALERT_NO_BACKUP, "cluster", ALERT_NO_BACKUP, &a);
}

void alert_problems_begin(struct alert_problems *p)
{
    unserved_add(p);
    if (!p->observation->quorum)
        quorum_loss_add(p);
    for (unsigned i = 0; i < p->status->n; i++) {
        const struct member_status *m = &p->status->members[i];
        if (alert_member_is_away(m))
            json_object_set_new(p->observation->away, m->name, json_true());
        if (is_drained(p, m->name))
            drain_add(p, m);
    }
}

/* The node that reports it is only a witness, so the title does not name it. */
static void outage_explain(struct slice what, struct problem_advice *a)
{
    a->grave = true;
    snprintf(a->title, sizeof a->title, "Mail service appears to be down: the probe passes on no node");
    snprintf(
        a->advice, sizeof a->advice,
        "If the nodes have no other problem, check the load balancers, DNS and the TLS certificate. Reported: %.*s",
        (int)what.n, (const char *)what.p);
}

void alert_problems_add(struct alert_problems *p, const struct condition *c)
{
    const char *node = c->subject, *code = c->code_text;
    struct problem_advice a;
    char key[KEY_SIZE];
    if (condition_kinds[c->code].severity < SEVERITY_WARNING || !problem_explain(c, p->observation->quorum, &a))
        return;
    if (c->code == CONDITION_NO_NODE_SERVES && (strcmp(node, "cluster") != 0 || any_node_may_serve(p)))
        return; /* for mailctl status: drain_add or unserved_add has the alert */
    bool is_probe = c->code == CONDITION_PROBE_FAILING;
    if (is_probe && !p->probe_passes)
        outage_explain(slice_str(c->detail), &a);
    if (is_drained(p, node) && (is_absence(code) || is_probe))
        return;
    if (is_absence(code)) { /* each further node is news, and the restarts of an upgrade must not add up */
        a.grave = false;    /* the loss of the quorum is a condition of its own */
        snprintf(key, sizeof key, "away %s", node);
    } else {
        snprintf(key, sizeof key, "%s%s", code, a.grave ? " grave" : "");
    }
    json_t *problem = problem_add(p, key, node, code, &a);
    if (c->code == CONDITION_TWO_VOTERS && redundancy_is_growing(p->status)) /* an open alert stays open */
        json_object_set_new(problem, "planned", json_true());
}
