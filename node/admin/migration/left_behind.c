/* mailctl migration left-behind, accept and log: the commands for items that a migration cannot copy. Main loop. */
#include "base/json.h"
#include "base/split.h"
#include "node/admin/audit.h"
#include "node/admin/migration/migration.h"
#include "store/attribute_value.h"

enum { ACCEPTED_MAX = 400 * 17 }; /* bytes of a user's accepted IDs; the oldest are forgotten */

ADMIN_COROUTINE(behind)
{
    json_t *result = migration_open(c, false) && migration_enrolled_select(c) ? migration_behind(c) : NULL;
    if (!result)
        return;
    json_object_del(result, "open");
    json_object_del(result, "accounts");
    if (json_get_string(result, "id") && !admin_arg_given(&c->request, "after"))
        admin_note(
            result,
            json_sprintf("To go on without these items, run with the same options: mailctl migration accept %s %s",
                         arg(c, "domain"), json_get_text(result, "id")));
    admin_ok(c, json_incref(result));
}

/* The pass that is due runs at once. A user who waits for `migration start` is checked again. */
static void rerun(struct user_edit *e)
{
    const enum migration_pass pass = migration_pass_next(e->job, e->user);
    migration_pass_request(e->user, pass == PASS_NONE ? PASS_CHECK : pass);
}

/* Where an item is can quote its subject, which --text keeps from readers who may not see mail. */
static void entry_audit(struct admin_call *c, struct slice address, const json_t *entry)
{
    struct note record;
    char count[32];
    (void)snprintf(count, sizeof count, "items=%lld", (long long)json_get_int(entry, "items"));
    const char *words[] = {
        "entry", arena_str(admin_arena(c), address), json_get_text(entry, "id"), json_get_text(entry, "kind"),
        count,   json_get_text(entry, "reason")};
    audit_part_begin(c, "migration accept", words, sizeof words / sizeof *words, &record);
    note_text(&record, NOTE_DOMAIN, migration_domain(c));
    note_text(&record, NOTE_OPTION, SLICE_LITERAL("--text"));
    note_text(&record, NOTE_WORD, json_get_slice(entry, "where"));
    audit_part_end(c, &record, NULL);
}

/* The call's result has the listed IDs. Each is true until it is audited, because an edit is repeated after a conflict. */
static void accept_edit(struct user_edit *e)
{
    struct admin_call *c = e->call;
    AUTO_BUF ids = {};
    json_auto_t *entries = migration_behind_read(e->view, migration_domain(c), e->account.id, e->user);
    buf_append_str(&ids, json_get_text(e->user, "accepted"));
    JSON_EACH(entry, entries) {
        const char *id = json_get_text(entry, "id");
        if (json_get_bool(admin_result(c), id))
            entry_audit(c, e->account.address, entry);
        if (json_get_bool(entry, "accepted") || json_object_get(admin_result(c), id)) {
            json_object_set_new(admin_result(c), id, json_false());
            buf_printf(&ids, "%s,", id);
        }
    }
    buf_consume(&ids, buf_len(&ids) > ACCEPTED_MAX ? buf_len(&ids) - ACCEPTED_MAX : 0);
    json_object_set_new(e->user, "accepted", admin_text(buf_slice(&ids)));
    json_object_del(e->user, "is_accepted"); /* the pass decides */
    rerun(e);
}

ADMIN_COROUTINE(behind_accept)
{
    json_t *job = migration_open(c, false), *list = job && migration_enrolled_select(c) ? migration_behind(c) : NULL;
    json_object_update(admin_result(c), json_object_get(list, "open"));
    if (list && strcmp(json_get_text(list, "id"), arg(c, "id")) != 0)
        admin_fail(c, ERR_CONFLICT, "review it again, with the same --user or --group: mailctl migration left-behind",
                   "this is not the ID of the list that these users leave behind now");
    else if (list && migration_users_change(c, job, json_object_get(list, "accounts"), accept_edit))
        admin_ok(c, json_pack("{s:o}", "domain", admin_text(migration_domain(c))));
}

static void log_edit(struct user_edit *e)
{
    json_object_set_new(e->user, "logs", json_true());
    rerun(e);
}

ADMIN_COROUTINE(protocol_log)
{
    char name[MIGRATION_NAME_SIZE];
    AUTO_BUF text = {};
    json_t *job = migration_open(c, false), *selection = job ? migration_enrolled_select(c) : NULL;
    const json_t *accounts = json_object_get(selection, "enrolled");
    if (json_array_size(accounts) > 1)
        admin_fail(c, ERR_INVALID, NULL, "a protocol log is for a single user");
    if (json_array_size(accounts) != 1 || !migration_users_change(c, job, accounts, log_edit) ||
        !migration_status(c, PASS_COPY) || !admin_view(c))
        return;
    for (unsigned part = 1; part <= MIGRATION_LOG_PARTS; part++) {
        migration_report_name((uint64_t)json_integer_value(json_array_get(accounts, 0)), part, name);
        buf_append_slice(&text, attribute_value(admin_view(c), owner_domain(migration_domain(c)), name));
    }
    json_t *lines = admin_own(c, json_array());
    for (struct slice rest = buf_slice(&text); rest.n;)
        json_array_append_new(lines, admin_text(split_next(&rest, '\n')));
    if (json_array_size(lines))
        admin_ok(c, json_pack("{s:o, s:O}", "domain", admin_text(migration_domain(c)), "notes", lines));
    else
        admin_fail(c, ERR_IO, "see: mailctl migration status", "the pass has left no protocol log");
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

/* As in migration.c. The compiler refuses a definition that differs. */
#define MIGRATION_DOMAIN {"domain", ADMIN_STRING, REQUIRED, .idn = true, .help = "the domain"}
#define MIGRATION_SELECT \
    {"user", ADMIN_LIST, .idn = true, .help = "only this user; may be repeated"}, \
    {"group", ADMIN_STRING, .idn = true, .help = "only the members of this alias of the domain"}
#define MIGRATION_REACH ARGS(ARG("domain", DOMAIN), ARG("user", MEMBER), ARG("group", MEMBER))

ADMIN_OPERATION(migration_left_behind, 1495, behind,
    .name = "migration left-behind",
    .summary = "List the items that a migration cannot copy",
    .about = "They block a user's cutover until they are repaired or deleted at the source, or accepted with "
             "`mailctl migration accept`. If a user has more than 200, an entry stands for all those of a folder, and "
             "describes the first.",
    .manual = "guide/migration.md",
    .examples = "mailctl migration left-behind example.org\n",
    .args = {MIGRATION_DOMAIN, MIGRATION_SELECT, AFTER},
    .rows = "entries",
    .columns = {{"user", "USER", ADMIN_TEXT}, {"kind", "KIND", ADMIN_TEXT}, {"items", "ITEMS", ADMIN_NUMBER},
                {"accepted", "ACCEPTED", ADMIN_TEXT}, {"where", "AT THE SOURCE", ADMIN_TEXT}, {"reason", "REASON", ADMIN_TEXT}},
    .audit = AUDIT_FIRST,
    .barrier = BARRIER_REQUIRED,
    .destroys = NOTHING,
    .route = {"POST", "/domains/{domain}/migration/left-behind",
              "{id:string|null, entries:[{user, id, kind, items:int, accepted:bool, where, reason}], after?}"},
    .access = {.roles = DOMAIN_ADMIN, MIGRATION_REACH, .free = "after"})

ADMIN_OPERATION(migration_accept, 1495, behind_accept,
    .name = "migration accept",
    .summary = "Let a migration go on without the items that it cannot copy",
    .about = "ID names exactly the items that `mailctl migration left-behind` has listed for the same users. Any further "
             "item blocks again. The audit log keeps the list, and later passes still try the items.",
    .manual = "guide/migration.md",
    .examples = "mailctl migration accept example.org 5f0c2a9be4d17c38\n",
    .args = {MIGRATION_DOMAIN, {"id", ADMIN_STRING, REQUIRED, .help = "the ID of the list"}, MIGRATION_SELECT},
    .destroys = NOTHING,
    .confirm = "The listed items of %s will be lost when the source is shut down. Continue?",
    .done = "Accepted what the migration of %s leaves behind.\n",
    .audit = AUDIT_FIRST,
    .barrier = BARRIER_REQUIRED,
    .route = {"POST", "/domains/{domain}/migration/accept", "{domain}"},
    .access = {.roles = DOMAIN_ADMIN, MIGRATION_REACH, .free = "id"})

ADMIN_OPERATION(migration_log, 1495, protocol_log,
    .name = "migration log",
    .summary = "Run a user's next pass now, and print its protocol log",
    .about = "The log has the IMAP and HTTP exchanges without credentials, names or content, for a bug report.",
    .manual = "guide/migration.md",
    .examples = "mailctl migration log example.org --user ann@example.org > protocol.log\n",
    .args = {MIGRATION_DOMAIN, {"user", ADMIN_LIST, .required = true, .idn = true, .help = "the user"}},
    .destroys = NOTHING,
    .done = "Protocol log of one pass:\n",
    .audit = AUDIT_FIRST,
    .barrier = BARRIER_REQUIRED,
    .route = {"POST", "/domains/{domain}/migration/log", "{domain}"},
    .access = {.roles = DOMAIN_ADMIN, ARGS(ARG("domain", DOMAIN), ARG("user", ADDRESS))})
