/* Upgrades: who has which version, and when the newer format begins (docs/internals/formats.md). */
#include "base/log.h"
#include "node/admin/admin.h"
#include "node/admin/common/commands.h"
#include "node/admin/dry_run.h"
#include "node/core/cluster/emailid.h"
#include "node/core/cluster/setting.h"
#include "node/core/cluster/upgrade.h"
#include "node/core/settings/settings.h"
#include "node/transport/inbound/checks/private_clients.h"
#include "store/command.pb-c.h"
#include "store/safe_defaults.h"

#include <stdio.h>

enum { LOOK_MS = 1000, AGAIN_MS = 100, TRIES = 100 };

static json_t *notes_of(const char *text)
{
    return text[0] ? json_pack("[s]", text) : json_array();
}

/* ---- upgrade ---- */

static void shown(struct task *t)
{
    struct admin_call *c = container_of(t, struct admin_call, status.task);
    const struct replication_status *s = &c->status;
    char text[700], waits[sizeof c->host->gate->waits];
    json_t *members = json_array();
    for (unsigned i = 0; i < s->n; i++) {
        const struct member_status *m = &s->members[i];
        if (m->name[0])
            json_array_append_new(members,
                                  json_pack("{s:s, s:s, s:s, s:o}", "name", m->name, "state", m->state, "version",
                                            m->version, "knows", m->format ? json_integer(m->format) : json_null()));
    }
    upgrade_tell(s, text, sizeof text);
    upgrade_waits_tell(s, !c->may_be_outdated, waits, sizeof waits);
    if (waits[0])
        snprintf(text, sizeof text, "This node serves no clients, because %s.", waits);
    else if (s->format < STORE_FORMAT_LIVE)
        snprintf(text, sizeof text,
                 "This node serves no clients until it has caught up, or the cluster has finalized by itself.");
    else if (!text[0])
        snprintf(text, sizeof text, "No node supports a newer format: there is nothing to finalize.");
    admin_ok(c, json_pack("{s:I, s:s, s:I, s:o, s:o}", "format", (json_int_t)s->format, "waiting", waits, "newest",
                          (json_int_t)upgrade_look(s).newest, "members", members, "notes", notes_of(text)));
}

static void show(struct admin_call *c)
{
    admin_status(c, false, LOOK_MS, shown);
}

/* ---- upgrade finalize ---- */

static void finalize_again(struct admin_call *c);

static void raised(struct admin_call *c, json_t *data)
{
    struct store_position p;
    store_position(c->host->services->store, &p);
    json_object_set_new(data, "format", json_integer(p.format));
    json_object_set_new(data, "notes",
                        notes_of("The new format is active. From now on, nodes need this version or a later one."));
}

static void raise_to(struct admin_call *c, uint32_t format)
{
    COMMAND(FormatRaise, format_raise, FORMAT_RAISE);
    struct store_position p;
    if (admin_dry_run_ends(c))
        return;
    store_position(c->host->services->store, &p);
    log_event(LOG_INFO, "raising the command format", LOG_U("from", p.format), LOG_U("to", format));
    op.format = format;
    c->after = raised;
    admin_propose(c, &command, "format", "see: mailctl upgrade");
}

static void emailids_kept(struct admin_call *c)
{
    json_decref(PTR_TAKE(c->answer));
    c->finish = NULL;
    raise_to(c, upgrade_look(&c->status).last->format);
}

/* Precedes the activation of format 3: the messages that are stored by then keep their EMAILID. */
static void emailids_keep(struct admin_call *c)
{
    char until[24];
    struct setting_command set;
    snprintf(until, sizeof until, "%lld", (long long)emailid_numeric_until_propose(c->host->services->store));
    setting_command(&set, EMAILID_NUMERIC_UNTIL, slice_str(until));
    c->finish = emailids_kept;
    admin_propose(c, &set.command, "format", "see: mailctl upgrade");
}

static void trusted_narrowed(struct admin_call *c)
{
    json_decref(PTR_TAKE(c->answer));
    c->finish = NULL;
    finalize_again(c);
}

/* Precedes the activation of format 8: a stored check.trusted loses the former default. False: it does not contain that. */
static bool trusted_narrow(struct admin_call *c)
{
    const char *name = setting_name(SETTING_CHECK_TRUSTED);
    struct store_view *v = admin_view_if_possible(c);
    struct slice stored;
    AUTO_BUF narrowed = {};
    struct setting_command set;
    const bool changes =
        v && store_setting_get(v, slice_str(name), &stored) == 0 && trusted_networks_narrow(stored, &narrowed);
    if (changes) {
        setting_command(&set, name, buf_slice(&narrowed));
        c->finish = trusted_narrowed;
        admin_propose(c, &set.command, "format", "see: mailctl upgrade");
    }
    return changes;
}

static bool record_knows(void *arg, const struct store_member *m)
{
    uint32_t *least = arg;
    if (m->invited_until_ms == 0 && m->format_max < *least)
        *least = m->format_max;
    return true;
}

/* The state machine goes by the members' records. The leader writes a node's new version down a moment after it came. */
static bool is_recorded(struct admin_call *c, uint32_t format)
{
    uint32_t least = format;
    struct store_view *v = admin_view_if_possible(c);
    if (!v)
        return false;
    store_member_each(v, record_knows, &least);
    return least == format;
}

static void finalize_decide(struct admin_call *c)
{
    const struct replication_status *s = &c->status;
    const struct upgrade u = upgrade_look(s);
    uint32_t format = u.last->format;
    if (u.newest == s->format)
        admin_ok(c, json_pack("{s:I, s:o}", "format", (json_int_t)s->format, "notes",
                              notes_of("No node supports a newer format: there is nothing to finalize.")));
    else if (u.silent)
        admin_fail(c, ERR_CONFLICT,
                   "bring the node back online, or remove it from the cluster with mailctl node remove",
                   "%s is not responding and may be running an earlier version", u.silent->name);
    else if (format <= s->format)
        admin_fail(c, ERR_CONFLICT, "install the new version on that node and restart maild",
                   "%s is running version %s, which does not support format %u", u.last->name, u.last->version,
                   u.newest);
    else if (!is_recorded(c, format) && ++c->tries <= TRIES)
        admin_later(c, AGAIN_MS, finalize_again);
    else if (s->format < STORE_FORMAT_SAFE_DEFAULTS && format >= STORE_FORMAT_SAFE_DEFAULTS && trusted_narrow(c))
        return;
    else if (s->format < STORE_FORMAT_DURABLE && format >= STORE_FORMAT_DURABLE)
        emailids_keep(c);
    else
        raise_to(c, format);
}

static void finalize_looked(struct task *t)
{
    admin_continue(container_of(t, struct admin_call, status.task), finalize_decide);
}

static void finalize(struct admin_call *c)
{
    admin_status(c, false, LOOK_MS, finalize_looked);
}

static void finalize_again(struct admin_call *c)
{
    admin_synced(c, finalize);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(upgrade, 60, show,
    .name = "upgrade",
    .barrier = BARRIER_IF_POSSIBLE,
    .looks = true,
    .summary = "Show the progress of an upgrade",
    .about = "Shows each node's version, and whether a newer data format is pending.\n\n"
             "To upgrade from 0.8.0, with its format finalized, install the new package on all nodes, and run "
             "`mailctl cluster restart`. Versions can "
             "stay mixed for as long as you like, and each node can be rolled back to its earlier version. Data that "
             "only the newer version can read is not written until `mailctl upgrade finalize`.\n\n"
             "To upgrade from an older format, make a backup, stop all nodes, install the package and start them. The "
             "cluster finalizes by itself once all members run the new version, and the leader logs whom that affects. "
             "Until then the upgraded nodes serve no clients, and this command names the members that they wait for. "
             "Remove a member that is lost for good with `mailctl node remove`.\n\n"
             "  FORMAT  the data format that the cluster writes now\n"
             "  KNOWS   the newest format that the node's version can read",
    .manual = "runbooks/upgrade-and-rollback.md",
    .examples = "mailctl upgrade\nmailctl upgrade finalize\n",
    .head = {{"format", "FORMAT", ADMIN_NUMBER}},
    .rows = "members",
    .columns = {{"name", "NODE", ADMIN_TEXT},
                {"state", "STATE", ADMIN_TEXT},
                {"version", "VERSION", ADMIN_TEXT},
                {"knows", "KNOWS", ADMIN_NUMBER}},
    .route = {"GET", "/cluster/upgrade", "{format:int, waiting, newest:int, members:[{name, state, version, knows:int|null}]}"},
    .access = {.roles = AUDITOR})

/* A node that lags must not take an active format for one that is still to come. */
ADMIN_OPERATION(upgrade_finalize, 70, finalize,
    .name = "upgrade finalize",
    .barrier = BARRIER_REQUIRED,
    .summary = "Switch to the new data format; this rules out a rollback",
    .about = "Run it when all nodes have the new version and you are satisfied with it. It is refused while any node "
             "runs a version that does not support the new format, or does not answer. Stored mail is not changed.\n\n"
             "A new default that can lock someone out or stop mail begins at this point. The command therefore first lists "
             "whom that affects, also with `--yes`; with `--json`, the list goes to standard error. `--preview` shows only the "
             "list.\n\n"
             "After a later downgrade, maild does not start. It names the version to install and leaves its data "
             "unchanged.",
    .manual = "runbooks/upgrade-and-rollback.md",
    .examples = "mailctl upgrade finalize --preview\nmailctl upgrade finalize\nmailctl upgrade finalize --yes\n",
    .head = {{"format", "FORMAT", ADMIN_NUMBER}},
    .destroys = NOTHING,
    .zones = ZONE_NEED_ONE,
    .preview = PREVIEW(upgrade_finalize),
    .confirm = "Finalize the upgrade? No node can be rolled back to an earlier version afterwards.",
    .route = {"POST", "/cluster/upgrade/finalize", "{format:int}"},
    .access = {.flags = RULE_SENSITIVE})
