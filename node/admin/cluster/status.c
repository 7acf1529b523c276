/* The operations `status` and `node list`. Main loop. */
#include "node/admin/admin.h"

#include "base/json.h"
#include "node/admin/storage/storage.h"
#include "node/core/cluster/notices.h"
#include "node/core/cluster/stop_risks.h"
#include "node/core/cluster/upgrade.h"
#include "node/core/cluster/zones.h"
#include "node/operations/monitor/probe.h"
#include "node/operations/readiness/readiness.h"
#include "node/transfer/backup/encryption.h"
#include "node/transfer/backup/records.h"
#include "replication/health.h"

constexpr int64_t ASK_MS = 1000;

/* Null for a node that does not scrub, or did not answer. */
static json_t *scrub_json(const struct member_status *m)
{
    const struct scrub_status *s = &m->scrub;
    if (!s->enabled)
        return json_null();
    json_t *age = s->completed_ms <= 0
                      ? json_null()
                      : json_integer(m->clock_ms > s->completed_ms ? m->clock_ms - s->completed_ms : 0);
    return json_pack("{s:I, s:I, s:o}", "checked", (json_int_t)s->checked, "total", (json_int_t)s->total, "age_ms",
                     age);
}

static json_t *duties_json(const struct member_limits *l)
{
    if (!l->known)
        return json_null();
    return json_pack("{s:b, s:b, s:b}", "clients", !l->no_clients, "deliveries", !l->no_deliveries, "lead",
                     !l->no_lead);
}

static json_t *serves_json(const struct serving_view *view, unsigned index)
{
    const unsigned duties = serving_decide(view, index).duties;
    return json_pack("{s:b, s:b, s:b}", "read", duties >> DUTY_READ & 1, "write", duties >> DUTY_WRITE & 1, "outbound",
                     duties >> DUTY_OUTBOUND & 1);
}

static json_t *figure_json(const struct member_status *m, uint64_t n)
{
    return problems_member_answers(m) ? json_integer((json_int_t)n) : json_null();
}

static json_t *member_json(const struct replication_status *s, const struct member_status *m,
                           const struct serving_view *view)
{
    json_t *row = json_pack("{s:s, s:o, s:s, s:s, s:b, s:b, s:I, s:s, s:s, s:s}", "name", m->name, "id",
                            json_sprintf("%llu", (unsigned long long)m->id), "role", problems_member_role(m), "state",
                            problems_member_state(m), "leader", m->leader, "self", m->self, "term", (json_int_t)s->term,
                            "version", m->version, "address", m->address, "zone", m->zone);
    json_object_set_new(row, "applied", figure_json(m, m->applied));
    json_object_set_new(row, "lag", figure_json(m, s->commit > m->applied ? s->commit - m->applied : 0));
    json_object_set_new(row, "missing", figure_json(m, m->missing));
    json_object_set_new(row, "lost", figure_json(m, m->lost));
    json_object_set_new(row, "uptime_ms", figure_json(m, (uint64_t)m->uptime_ms));
    json_object_set_new(row, "scrub", scrub_json(m));
    json_object_set_new(row, "lag_ms", json_integer(m->lag_ms));
    json_object_set_new(row, "lag_bytes", json_integer((json_int_t)m->lag_bytes));
    json_object_set_new(row, "duties", duties_json(&m->limits));
    json_object_set_new(row, "serves",
                        problems_member_answers(m) ? serves_json(view, (unsigned)(m - s->members)) : json_null());
    return row;
}

/* The problems come first in `conditions`, so that `problems` and `codes` have the same indexes. */
static void conditions_show(const struct replication_status *s, bool with_notices, json_t *data)
{
    json_t *conditions = json_array(), *lines = json_array(), *codes = json_array();
    for (unsigned severity = SEVERITY_CRITICAL; severity >= (with_notices ? SEVERITY_NOTICE : SEVERITY_WARNING);
         severity--)
        CONDITIONS_EACH(c, s->conditions) {
            if (condition_kinds[c->code].severity != severity)
                continue;
            json_t *one = problem_json(c, s->leader != 0);
            json_array_append_new(conditions, one);
            if (severity == SEVERITY_NOTICE)
                continue;
            json_array_append_new(lines,
                                  json_sprintf("%s: %s", json_get_text(one, "subject"), json_get_text(one, "detail")));
            json_array_append(codes, json_object_get(one, "code"));
        }
    json_object_update_new(data,
                           json_pack("{s:o, s:o, s:o}", "conditions", conditions, "problems", lines, "codes", codes));
}

static json_t *status_json(struct admin_call *c, bool with_notices)
{
    const struct replication_status *s = &c->status;
    struct services *services = c->host->services;
    struct replication_health health;
    json_t *members = json_array();
    const char *leader = nullptr;
    char upgrade[512];
    replication_health(services->replication, &health);
    const struct serving_view view = serving_view_of_status(s, &health.serving);
    for (const struct member_status *m = s->members; m < s->members + s->n; m++) {
        if (!m->name[0]) /* removed a moment ago */
            continue;
        json_array_append_new(members, member_json(s, m, &view));
        leader = m->id == s->leader ? m->name : leader;
    }
    upgrade_tell(s, upgrade, sizeof upgrade);
    json_t *data = json_pack("{s:o, s:I, s:I, s:I, s:s?, s:o, s:s, s:b, s:b, s:o, s:o}", "cluster",
                             json_sprintf("%016llx", (unsigned long long)s->cluster_id), "term", (json_int_t)s->term,
                             "commit", (json_int_t)s->commit, "format", (json_int_t)s->format, "leader", leader,
                             "members", members, "upgrade", upgrade, "reconfiguring", s->reconfiguring, "read_only",
                             services_read_only(services) != READ_ONLY_OFF, "storage", admin_storage_summary(services),
                             "zones", zones_json(services->replication));
    backup_summary_add(services, data);
    problems_find(s, services);
    conditions_show(s, with_notices, data);
    return data;
}

static void status_got(struct task *t)
{
    struct admin_call *c = container_of(t, struct admin_call, status.task);
    notices_find(&c->status, c->host->services);
    probe_conditions(c->host->probe, &c->conditions);
    const struct node_configs configs = readiness_configs(c->host->readiness);
    drift_notices(&configs, &c->conditions);
    plain_backups_conditions(c->host->services, &c->conditions);
    json_t *data = status_json(c, true), *notices = notices_json(&c->conditions);
    for (size_t i = 0; i < json_array_size(notices); i++)
        admin_note(data, json_sprintf("Notice: %s", json_get_text(json_array_get(notices, i), "text")));
    json_object_set_new(data, "notices", notices);
    admin_ok(c, data);
}

static void status(struct admin_call *c)
{
    admin_status(c, false, ASK_MS, status_got);
}

static void node_list_got(struct task *t)
{
    struct admin_call *c = container_of(t, struct admin_call, status.task);
    admin_ok(c, status_json(c, false));
}

static void node_list(struct admin_call *c)
{
    admin_status(c, false, ASK_MS, node_list_got);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define STATUS_FIELDS \
    "cluster, term:int, commit:int, format:int, leader:string|null, members:[{name, id, role, state, " \
    "leader:bool, self:bool, term:int, version, address, zone, applied:int|null, lag:int|null, " \
    "missing:int|null, lost:int|null, uptime_ms:int|null, scrub:{checked:int, total:int, " \
    "age_ms:int|null}|null, lag_ms:int, lag_bytes:int, duties:{clients:bool, deliveries:bool, lead:bool}|null, " \
    "serves:{read:bool, write:bool, outbound:bool}|null}], " \
    "conditions:[{code, severity, subject, since_ms:int|null, detail, title, advice, command, fix, runbook, " \
    "takes:[string]}], problems:[string], codes:[string], " \
    "upgrade, zones:{count:int, required:int, away:bool, " \
    "degraded:bool, one_zone:{messages:int, bytes:int, age_ms:int, since_ms:int|null, at_least:bool}}, " \
    "reconfiguring:bool, backup_age_ms:int|null, drill_age_ms:int|null, drill_error:string|null, backup_damage:string|null, " \
    "read_only:bool, storage:{enabled:bool, endpoint, region, bucket}|null"

ADMIN_OPERATION(status, 40, status,
    .name = "status",
    .barrier = BARRIER_IF_POSSIBLE,
    .looks = true,
    .summary = "Show cluster health: leader, quorum, nodes and problems",
    .about = "  NODE     the leader is marked with *, this node with @\n"
             "  ROLE     `voter`, `standby` (replicates and serves clients, but does not vote), `spare` or `invited`\n"
             "  STATE    `ok`, or why the node is not; `starting` until it listens for clients\n"
             "  LAG      replication lag: log entries that the node has yet to apply\n"
             "  MISSING  message bodies that the node has yet to fetch\n"
             "  LOST     missing bodies that no reachable node has; those messages cannot be read. A node that is "
             "down may have them, so bring it back. Otherwise `mailctl backup restore` repairs them from a backup\n\n"
             "Below the table are the nodes that are more than 1.5 s behind, in time and bytes, and the duties that nodes "
             "are relieved of. A distant standby is not waited for: its row is its last answer.\n\n"
             "Problems follow, each with advice and its runbook. With --json, `conditions` lists the problems and notices "
             "with their codes, which are explained in reference/problems.md.\n\n"
             "The exit status is 1 if there are problems, and 4 if there is no leader, as during a failover or after "
             "quorum loss. The ages of the last successful backup and restore drill are shown too, and notices, such as "
             "one about nodes without a spam filter. These do not affect the exit status.",
    .manual = "guide/monitoring.md",
    .examples = "mailctl status\nmailctl status --watch\nmailctl status --json\n",
    .rows = "members",
    .columns = {{"name", "NODE", ADMIN_TEXT}, {"role", "ROLE", ADMIN_TEXT}, {"state", "STATE", ADMIN_TEXT},
                {"term", "TERM", ADMIN_NUMBER}, {"applied", "APPLIED", ADMIN_NUMBER}, {"lag", "LAG", ADMIN_NUMBER},
                {"missing", "MISSING", ADMIN_NUMBER}, {"lost", "LOST", ADMIN_NUMBER}, {"version", "VERSION", ADMIN_TEXT},
                {"uptime_ms", "UPTIME", ADMIN_DURATION}},
    .route = {"GET", "/cluster", "{" STATUS_FIELDS ", notices:[{code, nodes:[string], aliases?:[string], users?:[string], text}]}"},
    .access = {.roles = AUDITOR})

ADMIN_OPERATION(node_list, 80, node_list,
    .name = "node list",
    .barrier = BARRIER_IF_POSSIBLE,
    .looks = true,
    .summary = "List the nodes with their addresses",
    .about = "Like `mailctl status`, but shows each node's ID, zone and peer address.",
    .examples = "mailctl node list\n",
    .rows = "members",
    .columns = {{"name", "NODE", ADMIN_TEXT},
                {"id", "ID", ADMIN_TEXT},
                {"role", "ROLE", ADMIN_TEXT},
                {"state", "STATE", ADMIN_TEXT},
                {"zone", "ZONE", ADMIN_TEXT},
                {"address", "ADDRESS", ADMIN_TEXT},
                {"version", "VERSION", ADMIN_TEXT}},
    .route = {"GET", "/members", "{" STATUS_FIELDS "}"},
    .access = {.roles = AUDITOR})
