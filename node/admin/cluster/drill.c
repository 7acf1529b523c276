/* mailctl cluster drill: starts, shows and cancels a failover drill (node/operations/drill/drill.h). Main loop. */
#include "node/admin/cluster/lock.h"
#include "node/admin/common/preview.h"
#include "node/operations/balancers/ways.h"
#include "node/operations/drill/record.h"

enum { LISTED_DEFAULT = 20, SERVE_S = 10, AWAY_S = 25 };

static void answer(struct admin_call *c, const json_t *run)
{
    json_t *report = drill_report(run);
    if (!json_member_is(report, "error", ""))
        admin_note(report, json_sprintf("Stopped: %s", json_get_text(report, "error")));
    ELEMENTS_EACH(text, json_object_get(report, "not_rehearsed"))
        admin_note(report, json_sprintf("Not rehearsed: %s.", json_string_value(text)));
    if (json_get_int(report, "unchecked"))
        admin_note(report, json_sprintf("Messages that were sent, but not read back: %lld.",
                                        json_get_int(report, "unchecked")));
    admin_ok(c, report);
}

/* ---- starting ---- */

/* As from admin_own. NULL: the call has failed. A preview also needs the plan of a drill that is not safe. */
static json_t *plan_make(struct admin_call *c, bool must_be_safe)
{
    struct services *s = c->host->services;
    struct store_view *v = admin_status_view(c);
    struct err_detail e;
    json_t *run;
    if (!v)
        return NULL;
    const struct drill_scene scene = {s, c->host->config, v, &c->status, ways_view(s->ways)};
    const int rc = drill_plan(&scene, arg(c, "zone"), c->principal.name, &run, &e);
    if (!admin_own(c, run))
        admin_fail(c, rc, "see: mailctl node list", "%s", e.text);
    else if (rc && must_be_safe)
        admin_fail(c, ERR_CONFLICT, "nothing was changed; see: mailctl status", "a drill is not safe now: %s", e.text);
    return c->has_ended ? NULL : run;
}

ADMIN_COROUTINE(drill_start)
{
    DISRUPTION(lock);
    for (json_t *run; lock_read(c, &lock) && lock_is_available(c, &lock) && (run = plan_make(c, true));)
        if (lock_commit(c, &lock, DISRUPTION_DRILL, run))
            answer(c, run);
}

/* Takes the reference to the title. */
static void effect_add(struct admin_call *c, struct preview *p, const char *code, json_t *title)
{
    if (admin_own(c, title))
        preview_add(p, &(struct effect){code, json_string_value(title), "", ""}, (struct slice){0}, 0, 0);
}

ADMIN_COROUTINE(drill_foresee)
{
    const json_t *run = plan_make(c, false);
    struct preview p = {0};
    size_t moves = 0, stops = 0, seconds = 0;
    if (!run)
        return;
    ELEMENTS_EACH(step, json_object_get(run, "steps")) {
        bool is_away = json_member_is(step, "kind", "away");
        stops += is_away ? json_array_size(json_object_get(step, "nodes")) : 0;
        moves += json_member_is(step, "balancer", "") ? 0 : 1U + is_away;
        seconds += is_away ? AWAY_S : SERVE_S;
    }
    effect_add(
        c, &p, "nodes-stop",
        json_sprintf("Nodes stop without warning for %d s, %s: %zu in all. Their clients must reconnect, and all "
                     "clients wait for a few seconds each time. Acknowledged mail is safe",
                     DRILL_AWAY_MS / 1000, *arg(c, "zone") ? "all at once" : "one at a time", stops));
    if (moves)
        effect_add(c, &p, "address-moves",
                   json_sprintf("The shared address moves up to %zu times. Each move ends all sessions, and a broken "
                                "standby can stop the service for about 10 s",
                                moves));
    effect_add(c, &p, "duration",
               json_sprintf("The drill takes about %zu s, and its pauses count against uptime", seconds));
    json_object_update_new(admin_result(c), preview_finish(&p));
    admin_done(c);
}
admin_handler *const admin_preview_cluster_drill = drill_foresee;

/* ---- records ---- */

static void drill_status(struct admin_call *c)
{
    struct store_view *v = admin_view(c);
    const bool is_named = admin_arg_given(&c->request, "number");
    if (!v)
        return;
    json_auto_t *run =
        is_named ? drill_record_find(v, (json_int_t)admin_arg_size(&c->request, "number")) : drill_record_read(v);
    if (run)
        answer(c, run);
    else if (is_named)
        admin_fail(c, ERR_NOTFOUND, "see: mailctl cluster drill list", "no such failover drill");
    else
        admin_fail(c, ERR_NOTFOUND, "see: mailctl cluster drill --help", "no failover drill has been started");
}

static void drill_list(struct admin_call *c)
{
    struct store_view *v = admin_view(c);
    size_t most = admin_arg_given(&c->request, "last") ? admin_arg_size(&c->request, "last") : LISTED_DEFAULT;
    if (v)
        admin_ok(c, json_pack("{s:o}", "drills", drill_reports(v, INT64_MIN, INT64_MAX, most)));
}

ADMIN_COROUTINE(drill_cancel)
{
    if (lock_cancel(c, DISRUPTION_DRILL))
        drill_status(c);
}

ADMIN_COROUTINE(drill_clear)
{
    struct setting_command set;
    setting_command(&set, DRILL_PROBLEM_SETTING, SLICE_LITERAL(""));
    if (admin_commit(c, &set.command, "state", NULL))
        admin_ok(c, json_object());
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

/* Also for mailctl uptime, whose declarations come later. */
#define DRILL_MEMBERS                                                                                                  \
    "number:int, state, error, by, scheduled:bool, zone, started_ms:int, ended_ms:int|null, "                         \
    "longest_wait_ms:int|null, sent:int, lost:int, unchecked:int, not_rehearsed:[string], "                            \
    "steps:[{kind, nodes:[string], witness, leader, balancer, state, detail, protocols:[string], sent:int, lost:int, " \
    "unchecked:int, wait_ms:int|null}]"
#define DRILL_REPORT "{" DRILL_MEMBERS "}"
#define DRILL_TABLE \
    .manual = "guide/failover-drill.md", \
    .head = {{"number", "DRILL", ADMIN_NUMBER}, {"state", "STATE", ADMIN_TEXT}, {"by", "BY", ADMIN_TEXT}, \
             {"started_ms", "STARTED", ADMIN_MOMENT}, {"ended_ms", "ENDED", ADMIN_MOMENT}}, \
    .rows = "steps", \
    .columns = {{"kind", "STEP", ADMIN_TEXT}, {"nodes", "NODES", ADMIN_JOINED}, {"witness", "WITNESS", ADMIN_TEXT}, \
                {"state", "STATE", ADMIN_TEXT}, {"wait_ms", "WAIT MS", ADMIN_NUMBER}, {"sent", "SENT", ADMIN_NUMBER}, \
                {"lost", "LOST", ADMIN_NUMBER}, {"detail", "DETAIL", ADMIN_TEXT}}

ADMIN_OPERATION(cluster_drill, 59, drill_start,
    .name = "cluster drill",
    .barrier = BARRIER_REQUIRED,
    .summary = "Rehearse failover: take each node away, and measure the wait",
    .about = "Each node in turn gets the shared address and the leadership, while another node uses every protocol. It "
             "then stops without warning for 10 s, and the other node measures the wait until a new connection gets a "
             "message accepted and read. All mail that the drill has sent is read back.\n\n"
             "Users notice it: sessions end several times, with a pause of a few seconds each. --preview says how often. "
             "The drill is refused unless all nodes and load balancers are healthy, the cluster can do without each "
             "node, and the probe passes. It turns back at the first failure.\n\n"
             "The nodes do this by themselves, so it continues if mailctl is interrupted; the HTTP API answers at once. "
             "mailctl waits, and exits with 0 only if the drill has passed. The record appears in `mailctl uptime`. The "
             "setting `drill.every_days` schedules drills.",
    .examples = "mailctl cluster drill --preview\nmailctl cluster drill\nmailctl cluster drill --zone sg1 --yes\n",
    .args = {{"zone", ADMIN_STRING, .help = "take all nodes of this zone away at once, as if its data center were lost"}},
    .destroys = NOTHING,
    .confirm = "Users will be disconnected several times. Start the failover drill?",
    .preview = PREVIEW(cluster_drill),
    DRILL_TABLE,
    .route = {"POST", "/cluster/drill", DRILL_REPORT},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(cluster_drill_status, 59, drill_status,
    .name = "cluster drill status",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "Show the progress or the record of a failover drill",
    .about = "A `serve` step tests a standby with the shared address. An `away` step does the same, and then stops the "
             "node. DETAIL says what a step waits for. The exit status is 0 if the drill has `passed`, 1 if it has "
             "`failed` or was `canceled`, and 4 while it is `running`.",
    .examples = "mailctl cluster drill status\nmailctl cluster drill status --number 3\n",
    .args = {{"number", ADMIN_COUNT, .help = "the drill's number (default: the latest)"}},
    DRILL_TABLE,
    .route = {"GET", "/cluster/drill", DRILL_REPORT},
    .access = {.roles = AUDITOR, .free = "number"})

ADMIN_OPERATION(cluster_drill_list, 59, drill_list,
    .name = "cluster drill list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List past failover drills, newest first",
    .about = "The records of the last 1000 drills are kept.",
    .manual = "guide/failover-drill.md",
    .examples = "mailctl cluster drill list\n",
    .args = {{"last", ADMIN_COUNT, .help = "list this many (default: 20)"}},
    .rows = "drills",
    .columns = {{"number", "DRILL", ADMIN_NUMBER}, {"started_ms", "STARTED", ADMIN_MOMENT}, {"by", "BY", ADMIN_TEXT},
                {"zone", "ZONE", ADMIN_TEXT}, {"state", "STATE", ADMIN_TEXT}, {"longest_wait_ms", "LONGEST WAIT MS", ADMIN_NUMBER},
                {"sent", "SENT", ADMIN_NUMBER}, {"lost", "LOST", ADMIN_NUMBER}},
    .route = {"GET", "/cluster/drills", "{drills:[" DRILL_REPORT "]}"},
    .access = {.roles = AUDITOR, .free = "last"})

ADMIN_OPERATION(cluster_drill_cancel, 59, drill_cancel,
    .name = "cluster drill cancel",
    .zones = ZONE_NEED_ONE,
    .summary = "Cancel a failover drill",
    .about = "A node that is away returns after its 10 s. No further step begins.",
    .examples = "mailctl cluster drill cancel\n",
    DRILL_TABLE,
    .destroys = NOTHING,
    .route = {"POST", "/cluster/drill/cancel", DRILL_REPORT},
    .access = {ADMINISTRATORS_ONLY})

ADMIN_OPERATION(cluster_drill_clear, 59, drill_clear,
    .name = "cluster drill clear",
    .zones = ZONE_NEED_ONE,
    .summary = "Clear the problem that a scheduled failover drill has raised",
    .about = "The problem `failover-drill-failed` also ends when a drill of all nodes passes. The drill's record stays.",
    .manual = "guide/failover-drill.md",
    .examples = "mailctl cluster drill clear\n",
    .destroys = NOTHING,
    .done = "No drill is reported as failed any more.\n",
    .route = {"POST", "/cluster/drill/clear", "{}"},
    .access = {ADMINISTRATORS_ONLY})
