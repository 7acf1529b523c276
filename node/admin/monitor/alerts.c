/* Operations on the built-in alerts. None needs a quorum. Main loop. */
#include "node/operations/monitor/alerts.h"

#include "base/json.h"
#include "node/admin/steps.h"
#include "node/operations/monitor/alert_problems.h"
#include "node/operations/monitor/probe.h"
#include "protocol/admin/duration.h"

enum { SILENCE_MAX_MS = 7 * 86400 * 1000 };

/* With the newest settings, if there is a quorum. NULL: the call has failed. */
static struct alert_outbox *outbox_get(struct admin_call *c)
{
    if (!admin_needs_member(c))
        return NULL;
    admin_synced_if_possible(c, admin_wake);
    if (!admin_wait(c))
        return NULL;
    struct alert_outbox *o = alerts_outbox(c->host->alerts);
    if (!o)
        admin_fail(c, ERR_UNAVAILABLE, NULL, "the node is stopping");
    return o;
}

ADMIN_COROUTINE(alert_list)
{
    if (!outbox_get(c))
        return;
    json_t *data = alerts_report(c->host->alerts), *channels = json_object_get(data, "channels");
    JSON_EACH(channel, channels) {
        const char *error = json_get_string(channel, "error"), *test_error = json_get_text(channel, "test_error");
        const char *state = error ? " is failing: " : test_error[0] ? " failed its last test: " : "";
        admin_note(data, json_sprintf("Channel: %s (%s)%s%s", json_get_text(channel, "name"),
                                      json_get_text(channel, "kind"), state, error ? error : test_error));
    }
    admin_ok(c, data);
}

/* ---- alert test ---- */

struct test {
    struct admin_call *call;
    struct alert_outbox *outbox;
    json_t *rows;
    int pending, failed;
};

struct trial {
    struct test *test;
    json_t *row;
    char channel[ALERT_CHANNEL_ID_SIZE];
    bool is_unused; /* this node never calls it, so a failure is not recorded */
};

static struct trial *trial_new(struct test *t, const char *id, const char *name, const char *kind)
{
    struct trial *trial = arena_alloc(admin_arena(t->call), sizeof *trial);
    *trial = (struct trial){.test = t, .row = json_pack("{s:o, s:s}", "name", alert_line(name), "kind", kind)};
    memcpy(trial->channel, id, sizeof trial->channel);
    json_array_append_new(t->rows, trial->row);
    t->pending++;
    return trial;
}

static void trial_done(void *arg, const char *error)
{
    struct trial *trial = arg;
    struct test *t = trial->test;
    json_object_update_new(trial->row, json_pack("{s:s, s:o?}", "result", error ? "failed" : "accepted", "error",
                                                 error ? alert_line(error) : NULL));
    t->failed += error != NULL;
    alert_outbox_tested(t->outbox, trial->channel, trial->is_unused ? NULL : error);
    if (--t->pending == 0)
        admin_wake(t->call);
}

ADMIN_COROUTINE(alert_test)
{
    struct alert_outbox *o = outbox_get(c);
    if (!o)
        return;
    struct test t = {.call = c, .outbox = o, .rows = admin_own(c, json_array()), .pending = 1};
    const struct config *config = c->host->config;
    json_t *n = admin_own(c, alert_test_notification(config->name, admin_now_ms(c), o->cluster, config->hostname));
    for (unsigned i = 0; i < o->channels.n; i++) {
        const struct alert_channel *channel = &o->channels.list[i];
        struct trial *trial = trial_new(&t, channel->id, channel->name, alert_channel_kinds[channel->kind]);
        alert_outbox_test(o, channel, n, trial_done, trial);
    }
    char id[ALERT_CHANNEL_ID_SIZE];
    if (probe_heartbeat_id(c->host->probe, id, sizeof id)) {
        struct trial *trial = trial_new(&t, id, "heartbeat.url", "heartbeat");
        trial->is_unused = probe_is_exempt(c->host->probe);
        probe_heartbeat_test(c->host->probe, trial_done, trial);
    }
    if (--t.pending > 0)
        admin_wait(c);
    if (json_array_size(t.rows) == 0)
        admin_fail(c, ERR_NOTFOUND, "run: mailctl settings set alert.to ADDRESS", "no alert channel is set");
    else
        admin_ok(c, json_pack("{s:s, s:O, s:i}", "node", config->name, "channels", t.rows, "failed", t.failed));
}

/* ---- silence ---- */

ADMIN_COROUTINE(alert_silence_set)
{
    int64_t ms;
    if (duration_parse(slice_str(admin_arg_string(&c->request, "duration")), SILENCE_MAX_MS, &ms) != 0) {
        admin_fail(c, ERR_INVALID, NULL, "expected a duration of up to 7d, such as 30m or 2h, or 0 to end the silence");
        return;
    }
    struct alert_outbox *o = outbox_get(c);
    if (!o)
        return;
    const json_int_t now = replication_clock_ms(o->services->replication), until = ms ? now + ms : 0;
    const bool all = json_get_bool(c->request.args, "all");
    alert_ledger_put(&o->ledger, json_pack("{s:I, s:I, s:b}", "from_ms", now, "until_ms", until, "all", all),
                     "silence");
    o->changed(o);
    admin_ok(c, json_pack("{s:o?}", "silenced_until_ms", until ? json_integer(until) : NULL));
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(alert_list, 56, alert_list,
    .name = "alert list",
    .looks = true,
    .summary = "List the current alerts and their channels",
    .about = "An alert is `firing` or `resolved`; the last one of each group stays listed. A problem without an alert is "
             "`pending`, `silenced` or in `maintenance`. UNSENT names the channels that have yet to accept a notification.",
    .manual = "guide/monitoring.md",
    .examples = "mailctl alert list\n",
    .head = {{"silenced_until_ms", "SILENCED UNTIL", ADMIN_TIME}},
    .rows = "alerts",
    .columns = {{"id", "INCIDENT", ADMIN_TEXT}, {"state", "STATE", ADMIN_TEXT}, {"severity", "SEVERITY", ADMIN_TEXT},
                {"since_ms", "SINCE", ADMIN_TIME}, {"unsent", "UNSENT", ADMIN_JOINED}, {"title", "PROBLEM", ADMIN_TEXT}},
    .route = {"GET", "/alerts",
              "{alerts:[{id:string|null, state, severity, title, since_ms:int, ended_ms:int|null, unsent:[string]}], "
              "channels:[{name, kind, error:string|null, test_error:string|null}], silenced_until_ms:int|null, silenced_all:bool}"},
    .access = {.roles = AUDITOR})

ADMIN_OPERATION(alert_test, 57, alert_test,
    .name = "alert test",
    .zones = ZONE_NEED_NONE,
    .summary = "Send a test alert to every channel",
    .about = "Sends from this node, calls the heartbeat URL, and waits for the answers. Exits with 1 unless every channel "
             "has accepted the test. Any node may have to send an alert, so run it on each.",
    .manual = "guide/monitoring.md",
    .examples = "mailctl alert test\n",
    .rows = "channels",
    .columns = {{"name", "CHANNEL", ADMIN_TEXT}, {"kind", "KIND", ADMIN_TEXT}, {"result", "RESULT", ADMIN_TEXT},
                {"error", "ERROR", ADMIN_TEXT}},
    .fails_if = "failed", .checks = true,
    .destroys = NOTHING,
    .route = {"POST", "/alerts/test", "{node, failed:int, channels:[{name, kind, result, error:string|null}]}"},
    .access = {ADMINISTRATORS_ONLY})

ADMIN_OPERATION(alert_silence, 58, alert_silence_set,
    .name = "alert silence",
    .zones = ZONE_NEED_NONE,
    .summary = "Hold back new alerts during maintenance",
    .about = "Problems that stop or endanger mail are still sent, unless --all is given. A problem that outlasts the "
             "silence is sent then. A new silence replaces the present one.",
    .manual = "guide/monitoring.md",
    .examples = "mailctl alert silence 2h\nmailctl alert silence 0\n",
    .args = {{"duration", ADMIN_STRING, REQUIRED, .duration = true, .help = "such as 30m or 2h, up to 7d; 0 ends the silence"},
             {"all", ADMIN_BOOL, .help = "also hold back critical alerts, for a planned outage"}},
    .columns = {{"silenced_until_ms", "SILENCED UNTIL", ADMIN_TIME}},
    .destroys = NOTHING,
    .route = {"PUT", "/alerts/silence", "{silenced_until_ms:int|null}"},
    .access = {.flags = RULE_SENSITIVE})
