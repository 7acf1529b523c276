/* mailctl settings history and revert: the previous values that audit records hold. */
#include "node/admin/cluster/setting_change.h"
#include "node/admin/cluster/settings.h"
#include "node/admin/common/mail.h"
#include "node/admin/preview/effects.h"
#include "node/admin/steps.h"
#include "node/core/cluster/sealed.h"
#include "node/core/cluster/srs_setting.h"
#include "node/core/trace/audit_event.h"

enum { CHANGES_MAX = 20, VIEW_RECORDS = 2000 };

/* Reads the records below *below, for as long as one view should last. False: there is no need to go on. */
static bool changes_collect(struct store_view *v, const char *name, uint64_t *below, json_t *rows)
{
    struct audit_head head;
    struct audit_record r;
    struct slice previous;
    store_audit_head(v, &head);
    *below = *below ? *below : head.next;
    for (unsigned n = 0; n < VIEW_RECORDS; n++) {
        if (*below <= head.first || json_array_size(rows) == CHANGES_MAX || store_audit_get(v, --*below, &r))
            return false;
        if (audit_previous_read(&r, name, &previous))
            json_array_insert_new(rows, 0,
                                  json_pack("{s:I, s:I, s:o, s:o, s:o}", "record", (json_int_t)r.seq, "time_ms",
                                            (json_int_t)r.time_ms, "who", admin_text(r.who), "command",
                                            admin_text(r.command), "previous", admin_text(previous)));
    }
    return true;
}

/* On the thread for bulk work. */
static json_t *changes_scan(const struct admin_call *c)
{
    json_t *rows = json_array();
    uint64_t below = 0;
    for (bool more = true; more;) {
        AUTO_VIEW v = nullptr;
        if (store_view_open(c->host->services->store, &v)) {
            json_decref(rows);
            return NULL;
        }
        more = changes_collect(v, admin_arg_string(&c->request, "name"), &below, rows);
    }
    return rows;
}

ADMIN_COROUTINE(settings_history)
{
    if (!setting_named(c) || !admin_sync(c))
        return;
    json_t *rows = admin_scan(c, changes_scan);
    if (!rows) {
        admin_fail(c, ERR_UNAVAILABLE, "see: mailctl status", "cannot read the audit log");
        return;
    }
    json_object_set(admin_result(c), "changes", rows);
    admin_done(c);
}

/* The value is valid as long as the view. */
static bool previous_find(struct store_view *v, const struct admin_request *request, struct slice *value_r)
{
    struct audit_record r;
    return store_audit_get(v, admin_arg_size(request, "record"), &r) == 0 &&
           audit_previous_read(&r, admin_arg_string(request, "name"), value_r);
}

static void revert_now(struct admin_call *c)
{
    struct slice value;
    struct buf open = {0};
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    bool is_found = previous_find(v, &c->request, &value);
    if (is_found)
        value = setting_migrate(setting_find(arg(c, "name")), value);
    if (is_found && strcmp(arg(c, "name"), "queue.srs") == 0)
        value = srs_setting_without_exposed(c->host->services->replication, value);
    bool is_usable =
        is_found && secret_open_words(c->host->services->replication, arg(c, "name"), "password=", value, &open) == 0;
    if (is_usable)
        json_object_set_new(c->request.args, "value", admin_text(value));
    buf_wipe(&open);
    if (!is_found)
        admin_fail(c, ERR_NOTFOUND, "see: mailctl settings history NAME",
                   "that audit record has no previous value of %s", arg(c, "name"));
    else if (!is_usable)
        admin_fail(c, ERR_INVALID, "use: mailctl settings set", "cannot decrypt a password in the previous value");
    else
        setting_change(c);
}

static void settings_revert(struct admin_call *c)
{
    if (setting_named(c))
        admin_synced(c, revert_now);
}

static void revert_count(struct preview *p)
{
    struct slice value;
    if (previous_find(p->view, p->request, &value))
        preview_setting(p, preview_argument(p, "name"), value);
}
ADMIN_PREVIEW(setting_revert, revert_count)

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(settings_history, 1146, settings_history,
    .name = "settings history",
    .looks = true,
    .summary = "Show the last changes of a setting, and the values before them",
    .about = "Shows the audit records of the last 20 changes by `settings set`, `add`, `remove` and `revert`. An empty "
             "PREVIOUS means that the setting was not set. Secrets stay encrypted.",
    .manual = "guide/audit-log.md",
    .examples = "mailctl settings history queue.routes\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .help = "the setting's name"}},
    .rows = "changes",
    .columns = {{"record", "RECORD", ADMIN_NUMBER}, {"time_ms", "TIME", ADMIN_MOMENT}, {"who", "WHO", ADMIN_TEXT},
                {"command", "COMMAND", ADMIN_TEXT}, {"previous", "PREVIOUS", ADMIN_TEXT}},
    .route = {"GET", "/settings/{name}/history", "{changes:[{record:int, time_ms:int, who, command, previous}]}"})

ADMIN_OPERATION(settings_revert, 1148, settings_revert,
    .name = "settings revert",
    .destroys = "older mail or records if the setting is a retention period and gets shorter",
    .preview = PREVIEW(setting_revert),
    .summary = "Undo a change of a setting",
    .about = "Restores the value that the setting had before the change, so later changes of that setting are undone too. "
             "The value is checked as in `settings set`. Mail that a shorter retention period has purged does not return.",
    .manual = "guide/audit-log.md",
    .examples = "mailctl settings revert queue.routes 1042\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .help = "the setting's name"},
             {"record", ADMIN_COUNT, REQUIRED, .help = "the change's audit record, from `mailctl settings history`"}},
    .confirm = "Give %s the value that it had before this change?",
    .done = "Reverted %s.\n",
    .route = {"POST", "/settings/{name}/revert", "{name, previous}"},
    .access = {.flags = RULE_SENSITIVE})
