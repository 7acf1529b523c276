/* mailctl cluster restart: starts, shows and cancels a rolling restart (node/core/cluster/rolling_restart.h). Main loop. */
#include "base/utc.h"
#include "node/admin/cluster/lock.h"
#include "node/core/cluster/rolling_restart.h"
#include "node/core/cluster/stop_risks.h"
#include "node/core/cluster/zones.h"
#include "node/core/settings/settings.h"

enum { SETTLE_S = 5, STEP_TIMEOUT_S = 600, SECONDS_MAX = 86400 };

/* ---- the result ---- */

/* The longest outage, or -1 if the probe has no result. */
static json_int_t pause_find(struct admin_call *c, const json_t *run)
{
    char since[UTC_TEXT_SIZE], until[UTC_TEXT_SIZE];
    json_t *report = NULL;
    struct err_detail e;
    utc_text(json_get_int(run, "started_ms"), UTC_RFC3339, since);
    utc_text(json_get_int(run, "ended_ms") + 1000, UTC_RFC3339, until);
    (void)admin_invoke(c, &c->principal, "uptime", json_pack("{s:s, s:s}", "since", since, "until", until), &report,
                       &e);
    const json_t *incidents = json_object_get(report, "incidents");
    json_int_t longest_ms = json_array_size(json_object_get(report, "protocols")) ? 0 : -1;
    for (size_t i = 0; i < json_array_size(incidents); i++) { /* time without a measurement counts, as it does there */
        json_int_t ms = json_get_int(json_array_get(incidents, i), "duration_ms");
        longest_ms = ms > longest_ms ? ms : longest_ms;
    }
    return longest_ms;
}

static void pause_add(struct admin_call *c, json_t *run)
{
    json_int_t interval_s = json_get_int(run, "probe_interval_s");
    json_int_t ms = interval_s ? pause_find(c, run) : -1;
    json_object_set_new(run, "longest_pause_ms", ms < 0 ? json_null() : json_integer(ms));
    if (!interval_s)
        admin_note(run, json_string("The probe was off, so pauses were not measured. To turn it on: mailctl settings "
                                    "set probe yes"));
    else if (ms < 0)
        admin_note(run, json_string("The probe has no result for this time, so pauses were not measured."));
    else if (ms == 0)
        admin_note(run, json_sprintf("The probe, which runs every %lld s, saw no pause.", interval_s));
    else
        admin_note(run,
                   json_sprintf("The longest pause that the probe saw was %lld s: see mailctl uptime.", ms / 1000));
}

static void answer(struct admin_call *c, json_t *run)
{
    const json_t *rows = json_object_get(run, "nodes");
    const char *error = json_get_string(run, "error");
    JSON_EACH(row, rows) {
        json_object_del(row, "id");
        json_object_del(row, "boot");
        if (!disruption_is_running(run) && json_member_is(row, "state", "restarting"))
            json_object_set_new(row, "detail", json_string("when the run ended; for now, see mailctl status"));
    }
    disruption_holder_remove(run);
    const char *zones = zones_change_note(c->host->services, "", ""); /* a restart can change a node's zone */
    if (zones)
        admin_note(run, json_string(zones));
    if (error)
        admin_note(run, json_sprintf("Stopped: %s", error));
    if (!disruption_is_running(run))
        pause_add(c, run);
    admin_ok(c, json_incref(run));
}

/* ---- starting ---- */

static bool member_admit(struct admin_call *c, const struct member_status *m)
{
    const struct stop_risks risks = restart_risks_now(c->host->services, &c->status, m);
    const char *risk = maintenance_risks_first(&risks);
    bool can_wait = !risk || (risk == risks.texts[STOP_BODIES] &&
                              !risks.texts[STOP_BALANCER][0]); /* nodes fetch missing bodies by themselves */
    if (!can_wait && !risks.others_available)
        admin_fail(c, ERR_CONFLICT,
                   "bring the other nodes back, repair their links, or undrain them; see: mailctl status",
                   "it is not safe to stop %s. %s", m->name, risk);
    else if (!can_wait && !admin_arg_bool(&c->request, "allow_outage"))
        admin_fail(c, ERR_CONFLICT, "this layout cannot restart without a pause; to accept that, add --allow-outage",
                   "it is not safe to stop %s. %s", m->name, risk);
    else
        return true;
    return false;
}

static bool member_answers(struct admin_call *c, const struct member_status *m)
{
    if (m->clock_ms == 0)
        admin_fail(c, ERR_CONFLICT, "bring the node back, repair the link to it, or remove it; see: mailctl status",
                   "%s does not answer", m->name);
    return m->clock_ms != 0;
}

static bool replicas_pass(struct admin_call *c, bool (*passes)(struct admin_call *c, const struct member_status *m))
{
    for (const struct member_status *m = c->status.members; m < c->status.members + c->status.n; m++)
        if (member_is_replica(m) && !passes(c, m))
            return false;
    return true;
}

static json_int_t seconds_of(const struct admin_call *c, const char *name, json_int_t by_default)
{
    return admin_arg_given(&c->request, name) ? (json_int_t)admin_arg_size(&c->request, name) : by_default;
}

static json_t *record_new(struct admin_call *c, struct store_view *v)
{
    json_t *rows = json_array();
    for (const struct member_status *m = c->status.members; m < c->status.members + c->status.n; m++)
        if (member_is_replica(m))
            json_array_append_new(rows,
                                  json_pack("{s:I, s:s, s:s, s:s, s:n, s:s}", "id", (json_int_t)m->id, "name", m->name,
                                            "state", "pending", "version", m->version, "installed", "detail", ""));
    uint64_t probe_s = setting_equals(v, SETTING_PROBE, "yes") ? setting_number(v, SETTING_PROBE_INTERVAL_S, 60) : 0;
    json_t *run =
        json_pack("{s:s, s:I, s:I, s:I, s:b, s:I, s:o}", "state", "running", "started_ms", (json_int_t)admin_now_ms(c),
                  "settle_s", seconds_of(c, "settle", SETTLE_S), "step_timeout_s",
                  seconds_of(c, "step_timeout", STEP_TIMEOUT_S), "allow_outage",
                  admin_arg_bool(&c->request, "allow_outage"), "probe_interval_s", (json_int_t)probe_s, "nodes", rows);
    restart_deadline_renew(run, admin_now_ms(c));
    return admin_own(c, run);
}

ADMIN_COROUTINE(restart_start)
{
    DISRUPTION(lock);
    json_int_t timeout_s = seconds_of(c, "step_timeout", STEP_TIMEOUT_S);
    if (seconds_of(c, "settle", 0) > SECONDS_MAX || timeout_s < 1 || timeout_s > SECONDS_MAX)
        admin_fail(c, ERR_INVALID, NULL, "--settle may be 0 to %d seconds, and --step-timeout 1 to %d", SECONDS_MAX,
                   SECONDS_MAX);
    while (lock_read(c, &lock) && lock_is_available(c, &lock)) {
        struct store_view *v = admin_status_view(c);
        json_t *run = v && replicas_pass(c, member_answers) && replicas_pass(c, member_admit) ? record_new(c, v) : NULL;
        if (run && lock_commit(c, &lock, DISRUPTION_RESTART, run))
            answer(c, run);
    }
}

ADMIN_COROUTINE(restart_status)
{
    DISRUPTION(lock);
    if (!lock_read(c, &lock))
        return;
    json_t *run = admin_own(c, disruption_record(&lock, DISRUPTION_RESTART));
    if (run)
        answer(c, run);
    else
        admin_fail(c, ERR_NOTFOUND, "see: mailctl cluster restart --help", "no rolling restart has been started");
}

ADMIN_COROUTINE(restart_cancel)
{
    if (lock_cancel(c, DISRUPTION_RESTART))
        restart_status_steps(c);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define RESTART_TABLE \
    .manual = "runbooks/upgrade-and-rollback.md", \
    .head = {{"state", "STATE", ADMIN_TEXT}, {"started_ms", "STARTED", ADMIN_MOMENT}, {"ended_ms", "ENDED", ADMIN_MOMENT}}, \
    .rows = "nodes", \
    .columns = {{"name", "NODE", ADMIN_TEXT}, {"state", "STATE", ADMIN_TEXT}, {"version", "VERSION", ADMIN_TEXT}, \
                {"installed", "INSTALLED", ADMIN_TEXT}, {"detail", "DETAIL", ADMIN_TEXT}}
#define RESTART_RESULT \
    "{state, error?, started_ms:int, ended_ms?:int, deadline_ms:int, settle_s:int, step_timeout_s:int, allow_outage:bool, " \
    "probe_interval_s:int, longest_pause_ms?:int|null, nodes:[{name, state, version, installed:string|null, detail}]}"

ADMIN_OPERATION(cluster_restart, 58, restart_start,
    .name = "cluster restart",
    .summary = "Restart or upgrade all nodes, one at a time",
    .about = "Every node first checks its `maild.conf` with the installed maild. Then one node at a time restarts into "
             "that program, each when `mailctl node ok-to-stop` agrees, and the leader last. The run stops at the first "
             "node that fails its check or does not return ready. It is refused unless all voters and standbys answer. "
             "Spares are left out. With voters in two zones, mail is deferred while a zone's only voter restarts.\n\n"
             "The nodes do this by themselves, so it continues if mailctl is interrupted; the HTTP API answers at once. "
             "mailctl waits, and reports the longest pause that the probe saw. It exits with 0 if all nodes have "
             "restarted, and with 1 if the run has failed or was canceled.",
    .examples = "mailctl cluster restart\nmailctl cluster restart --settle 30s --step-timeout 1h\n",
    .args = {{"settle", ADMIN_COUNT, .unit_s = 1,
              .help = "seconds for which a restarted node must be ready before the next one stops; at least what the load "
                      "balancer needs to notice it (default: 5)"},
             {"step_timeout", ADMIN_COUNT, .unit_s = 1,
              .help = "seconds to wait for a node to check its configuration, to become safe to stop, or to return (default: 600)"},
             {"allow_outage", ADMIN_BOOL,
              .help = "also restart a node that the cluster cannot do without, such as the only one, once all others are available"}},
    RESTART_TABLE,
    .destroys = NOTHING,
    .route = {"POST", "/cluster/restart", RESTART_RESULT},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(cluster_restart_status, 59, restart_status,
    .name = "cluster restart status",
    .looks = true,
    .summary = "Show the progress or the result of the last rolling restart",
    .about = "A node is `pending` until it has checked its configuration, then `checked`, `restarting`, and `done` or "
             "`failed`. DETAIL says what it waits for. The exit status is 0 if the run is `done`, 1 if it is `failed` or "
             "`canceled`, and 4 while it is `running`.",
    .examples = "mailctl cluster restart status\n",
    RESTART_TABLE,
    .route = {"GET", "/cluster/restart", RESTART_RESULT},
    .access = {ADMINISTRATORS_ONLY})

ADMIN_OPERATION(cluster_restart_cancel, 59, restart_cancel,
    .name = "cluster restart cancel",
    .zones = ZONE_NEED_ONE,
    .summary = "Cancel a rolling restart",
    .about = "A node that is already restarting completes that, and no other one begins.",
    .examples = "mailctl cluster restart cancel\n",
    RESTART_TABLE,
    .destroys = NOTHING,
    .route = {"POST", "/cluster/restart/cancel", RESTART_RESULT},
    .access = {ADMINISTRATORS_ONLY})
