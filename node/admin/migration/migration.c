/* mailctl migration: the commands change the replicated state, and the leader's runner (node/transfer/migration) does the work. Main loop. */
#include "node/admin/migration/migration.h"

#include "base/hash.h"
#include "base/json.h"
#include "node/admin/domains/old_server.h"
#include "node/admin/migration/probe.h"
#include "node/admin/migration/source.h"
#include "store/command.pb-c.h"
#include "store/old_server.h"

enum { INTERVAL_S = 900, INTERVAL_MAX_S = 7 * 24 * 3600, BATCH_USERS = 100, CONFLICTS_MAX = 20, NOTES_MAX = 50 };

/* ---- writing ---- */

struct batch {
    struct admin_call *call;
    struct store_view *view;
    const json_t *job;
    struct arena arena;
    Merlion__Command command;
    unsigned removed;
};

/* On condition that the attribute is as the view has it. */
static void batch_set(struct batch *b, struct slice name, struct slice value)
{
    const struct attribute_owner owner = owner_domain(migration_domain(b->call));
    struct slice before;
    (void)store_attribute_get(b->view, owner, name, &before);
    attribute_change_expect(&b->arena, attributes_command_add(&b->arena, b->command.attributes_set, owner, name, value),
                            before);
}

/* Every command replaces the job, if only with itself, so that none takes effect after another has changed or ended the migration. */
static bool batch_begin(struct batch *b, struct admin_call *c, const json_t *before, const json_t *after)
{
    uint64_t changed;
    *b = (struct batch){.call = c, .view = admin_view(c), .job = after, .command = MERLION__COMMAND__INIT};
    if (!b->view)
        return false;
    json_t *stored = migration_job_read(b->view, migration_domain(c));
    const bool is_current = stored ? json_equal(stored, before) : json_object_size(before) == 0;
    json_decref(stored);
    if (!is_current)
        return admin_refuse(c, ERR_CONFLICT, "repeat the command", "another command has changed the migration");
    random_bytes(&changed, sizeof changed);
    attributes_command_add(&b->arena, attributes_command(&b->arena, &b->command), owner_cluster(),
                           SLICE_LITERAL(MIGRATION_CHANGED), slice_make(&changed, sizeof changed));
    batch_set(b, SLICE_LITERAL(MIGRATION_JOB), after ? migration_job_value(&b->arena, after) : SLICE_LITERAL(""));
    return true;
}

/* The call has failed unless it returns 0, or ERR_CONFLICT with `may_retry`. */
static int batch_commit(struct batch *b, bool may_retry)
{
    struct admin_outcome outcome;
    int rc = admin_try(b->call, &b->command, &outcome);
    arena_close(&b->arena);
    if (rc == 0 || (rc == ERR_CONFLICT && may_retry))
        return admin_sync(b->call) ? rc : ERR_UNAVAILABLE;
    admin_fail(b->call, rc, "repeat the command", "%s", outcome.why.text);
    return ERR_UNAVAILABLE;
}

/* after: NULL removes it. */
static bool job_write(struct admin_call *c, const json_t *before, const json_t *after)
{
    struct batch b;
    if (!batch_begin(&b, c, before, after))
        return false;
    const bool enrolls = json_object_get(after, "secret") && migration_source_is_confined(after);
    batch_set(&b, SLICE_LITERAL(MIGRATION_ENROLL), slice_str(enrolls ? json_get_text(after, "enroll") : ""));
    return batch_commit(&b, false) == 0;
}

static void user_change(struct batch *b, uint64_t account, user_editor *edit)
{
    char name[ATTRIBUTE_NAME_MAX];
    struct user_edit e = {.call = b->call, .view = b->view, .job = b->job};
    struct slice value = SLICE_LITERAL("");
    const bool exists = store_account_get(b->view, account, &e.account) == 0;
    if (exists && !edit) {
        batch_set(b, migration_left_name(e.account.address, name), SLICE_LITERAL(MIGRATION_CANCELED));
    } else if (exists) {
        e.entry.source = e.account.address;
        e.user = migration_user_read(b->view, migration_domain(b->call), account, &e.entry);
        e.user = e.user ? e.user : json_object();
        edit(&e);
        value = migration_user_value(&b->arena, e.entry, e.user);
        json_decref(e.user);
    }
    batch_set(b, migration_entry_name(account, name), value);
}

bool migration_users_change(struct admin_call *c, const json_t *job, const json_t *accounts, user_editor *edit)
{
    for (size_t at = 0, conflicts = 0; at < json_array_size(accounts);) {
        const size_t n = 1 + ((size_t)BATCH_USERS >> conflicts); /* the runner writes too, but to few users at a time */
        struct batch b;
        if (!batch_begin(&b, c, job, job))
            return false;
        for (size_t i = at; i < at + n && i < json_array_size(accounts); i++)
            user_change(&b, (uint64_t)json_integer_value(json_array_get(accounts, i)), edit);
        int rc = batch_commit(&b, conflicts < CONFLICTS_MAX);
        if (rc && rc != ERR_CONFLICT)
            return false;
        conflicts = rc ? conflicts + 1 : 0;
        at += rc ? 0 : n;
    }
    return true;
}

/* ---- results ---- */

static void status_answer(struct admin_call *c, enum migration_pass awaited)
{
    json_t *status = migration_status(c, admin_arg_bool(&c->request, "background") ? PASS_NONE : awaited);
    const json_t *rows = json_object_get(status, "users");
    if (!status)
        return;
    for (size_t i = 0; i < json_array_size(rows) && json_array_size(json_object_get(status, "notes")) < NOTES_MAX;
         i++) {
        const json_t *row = json_array_get(rows, i), *details = json_object_get(row, "details");
        for (size_t k = 0; k < json_array_size(details); k++)
            admin_note(status, json_sprintf("%s: %s", json_get_text(row, "user"),
                                            json_string_value(json_array_get(details, k))));
    }
    if (!c->request.verb->looks && json_get_int(status, "total") > (int64_t)json_array_size(rows))
        admin_note(status, json_string("Failures are listed first. For all users, see: mailctl migration status"));
    if (strcmp(c->request.verb->name, "migration start") == 0)
        admin_note(status, json_string("The job runs in the background. mailctl migration status shows its progress."));
    if (json_get_int(status, "unaccepted") > 0 && !admin_arg_given(&c->request, "after"))
        admin_note(status, json_string("Some items cannot be copied. Review them with: mailctl migration left-behind"));
    if (json_get_int(status, "outside") > 0 && !admin_arg_given(&c->request, "after"))
        admin_note(
            status,
            json_sprintf("Users who are not in the migration: %lld. Add them with: mailctl migration start --user",
                         (long long)json_get_int(status, "outside")));
    if (strcmp(json_get_text(c->request.args, "delivery"), MIGRATION_OLD) == 0) {
        if (!admin_view(c))
            return;
        if (store_old_server(admin_view(c), migration_domain(c)).n == 0)
            admin_note(status, json_string("--delivery old has no effect until you run: mailctl domain old-server"));
    }
    admin_ok(c, json_incref(status));
}

/* Fails the call if the selection has such a user. */
static bool has_none(struct admin_call *c, const json_t *selection, const char *key, const char *what)
{
    if (!json_object_get(selection, key))
        return true;
    return admin_refuse(c, strcmp(key, "superior") == 0 ? ERR_DENIED : ERR_CONFLICT, "see: mailctl migration status",
                        "%s %s", json_get_text(selection, key), what);
}

static bool manages_all(struct admin_call *c, const json_t *selection)
{
    return has_none(c, selection, "superior", "is in the migration, and has a role that is not below yours");
}

json_t *migration_enrolled_select(struct admin_call *c)
{
    json_t *selection = migration_select(c);
    if (!selection || (!migration_names_users(c) && !manages_all(c, selection)))
        return NULL;
    if (!migration_names_users(c) ||
        (json_array_size(json_object_get(selection, "enrolled")) > 0 &&
         (!admin_arg_given(&c->request, "user") || json_array_size(json_object_get(selection, "others")) == 0)))
        return selection;
    admin_fail(c, ERR_NOTFOUND, "see: mailctl migration status", "not all of these users are in the migration");
    return NULL;
}

ADMIN_COROUTINE(show)
{
    status_answer(c, PASS_NONE);
}

/* ---- check and start ---- */

static void check_edit(struct user_edit *e)
{
    migration_pass_request(e->user, PASS_CHECK);
}

/* An account that has mail is probably in use here. */
static void start_edit(struct user_edit *e)
{
    const char *delivery = admin_arg_string(&e->call->request, "delivery");
    const int64_t phase = json_get_int(e->user, "phase");
    if (delivery && phase < PHASE_CUTTING_OVER)
        e->entry.is_staged = strcmp(delivery, MIGRATION_OLD) == 0;
    else if (phase < PHASE_COPIED && !json_get_bool(e->user, "started") && e->account.messages == 0)
        e->entry.is_staged = true;
    json_object_set_new(e->user, "started", json_true());
    migration_pass_request(e->user, (enum migration_pass)json_get_int(e->user, "request"));
}

static bool job_update(struct admin_call *c, json_t *job)
{
    const char *delivery = admin_arg_string(&c->request, "delivery");
    const bool has_interval = admin_arg_given(&c->request, "interval");
    const int64_t interval = has_interval ? json_get_int(c->request.args, "interval") : INTERVAL_S;
    if (interval < 1 || interval > INTERVAL_MAX_S)
        return admin_refuse(c, ERR_INVALID, NULL, "--interval must be between 1 and %d seconds", INTERVAL_MAX_S);
    if (has_interval || !json_object_get(job, "interval"))
        json_set_int(job, "interval", interval);
    if (!migration_names_users(c) && (delivery || !json_object_get(job, "enroll")))
        json_object_set_new(job, "enroll", json_string(delivery ? delivery : MIGRATION_OLD));
    return admin_view(c) && migration_source_take(c, job);
}

static bool may_enroll(struct admin_call *c, const json_t *job, const json_t *accounts)
{
    if (json_array_size(accounts) == 0 || c->principal.role == ROLE_ADMINISTRATOR || migration_source_is_confined(job))
        return true;
    return admin_refuse(c, ERR_DENIED, NULL,
                        "only an administrator can add users, because the login names at this source have no domain");
}

static bool sources_are_free(struct admin_call *c, const json_t *selection)
{
    JSON_EACH_MEMBER(address, value, json_object_get(selection, "reused"))
        if (json_object_get(json_object_get(selection, "renamed"), address))
            return admin_refuse(c, ERR_CONFLICT, "leave the new user out with: mailctl migration cancel --user",
                                "the mailbox %s at the source belongs to a user who was renamed here", address);
    return true;
}

/* While nothing is copied, a check stores the source first, and its passes are the test. --delivery must work while the source is down. */
static bool source_works(struct admin_call *c, const json_t *job, const json_t *selection, bool starts)
{
    const bool is_running = json_get_bool(job, "started") || json_get_bool(selection, "started");
    const bool is_new = admin_arg_given(&c->request, "from");
    if (starts)
        return (is_running && !is_new && admin_arg_given(&c->request, "delivery")) ||
               migration_probe(c, job, selection, false);
    return !is_running || !is_new || migration_probe(c, job, selection, !admin_arg_bool(&c->request, "background"));
}

static bool enroll(struct admin_call *c, user_editor *edit)
{
    json_t *before = migration_open(c, true), *selection = before ? migration_select(c) : NULL;
    if (!selection)
        return false;
    json_t *job = admin_own(c, json_copy(before)), *others = json_object_get(selection, "others");
    /* Once the whole domain is enrolled, the others were taken out on purpose. */
    if (!migration_names_users(c) && json_get_bool(before, "all_enrolled"))
        json_array_clear(others);
    if (!job_update(c, job) || (!(migration_names_users(c) && json_equal(job, before)) && !manages_all(c, selection)) ||
        !may_enroll(c, job, others) || !sources_are_free(c, selection) ||
        !source_works(c, job, selection, edit == start_edit) || !job_write(c, before, job) ||
        !migration_users_change(c, job, json_object_get(selection, "enrolled"), edit) ||
        !migration_users_change(c, job, others, edit))
        return false;
    if (migration_names_users(c))
        return true;
    json_t *after = admin_own(c, json_copy(job));
    json_object_set_new(after, "all_enrolled", json_boolean(migration_source_is_confined(job)));
    if (edit == start_edit) /* last, so that nobody is copied before their delivery is decided */
        json_object_set_new(after, "started", json_true());
    return job_write(c, job, after);
}

ADMIN_COROUTINE(check)
{
    if (enroll(c, check_edit))
        status_answer(c, PASS_CHECK);
}

ADMIN_COROUTINE(start)
{
    if (enroll(c, start_edit))
        status_answer(c, PASS_NONE);
}

/* ---- cutover and report ---- */

/* Delivery switches first, so that the last pass finds a source that no longer changes. */
static void cutover_edit(struct user_edit *e)
{
    if (json_get_int(e->user, "phase") == PHASE_CUT_OVER)
        return; /* the old mailbox may have been emptied since */
    e->entry.is_staged = false;
    json_set_int(e->user, "phase", PHASE_CUTTING_OVER);
    json_object_set_new(e->user, "allow_deletions", json_boolean(admin_arg_bool(&e->call->request, "allow_deletions")));
    migration_pass_request(e->user, PASS_LAST);
}

ADMIN_COROUTINE(cutover)
{
    if (migration_names_users(c) == admin_arg_bool(&c->request, "all")) {
        admin_fail(c, ERR_INVALID, "see: mailctl migration cutover --help",
                   "specify either --all, or --user or --group");
        return;
    }
    json_t *job = migration_open(c, false), *selection = job ? migration_enrolled_select(c) : NULL;
    if (json_object_get(selection, "omitted"))
        admin_fail(
            c, ERR_CONFLICT,
            "add the user with mailctl migration start --user, or leave the user out with migration cancel --user",
            "%s is not in the migration, and has not been copied", json_get_text(selection, "omitted"));
    else if (selection && has_none(c, selection, "uncopied", "cannot be cut over before the first copy is complete") &&
             migration_users_change(c, job, json_object_get(selection, "enrolled"), cutover_edit))
        status_answer(c, PASS_LAST);
}

static void report_edit(struct user_edit *e)
{
    static const char *const outdated[] = {"equal", "missing", "changed", "extra", "changed_here", "compared_ms"};
    for (size_t i = 0; i < sizeof outdated / sizeof outdated[0]; i++)
        json_object_del(e->user, outdated[i]);
    migration_pass_request(e->user, PASS_COMPARE);
}

ADMIN_COROUTINE(report)
{
    json_t *job = migration_open(c, false), *selection = job ? migration_enrolled_select(c) : NULL;
    if (selection && migration_users_change(c, job, json_object_get(selection, "enrolled"), report_edit))
        status_answer(c, PASS_COMPARE);
}

/* ---- finish and cancel ---- */

static bool attribute_remove(void *arg, struct slice name, struct slice)
{
    struct batch *b = arg;
    attributes_command_add(&b->arena, b->command.attributes_set, owner_domain(migration_domain(b->call)), name,
                           SLICE_LITERAL(""));
    return ++b->removed < BATCH_USERS;
}

static bool attributes_remove(struct admin_call *c, const json_t *job, const char *prefix)
{
    struct batch b;
    do {
        if (!batch_begin(&b, c, job, job))
            return false;
        store_attribute_each(b.view, owner_domain(migration_domain(c)), slice_str(prefix), SLICE_LITERAL(""),
                             attribute_remove, &b);
        if (batch_commit(&b, false))
            return false;
    } while (b.removed == BATCH_USERS);
    return true;
}

/* The credentials go first and the job last, so that an interrupted command can be repeated. omitted: a user to warn about, or "". */
static void job_remove(struct admin_call *c, json_t *before, const char *omitted)
{
    json_t *job = admin_own(c, json_copy(before));
    json_object_del(job, "secret");
    if (!job_write(c, before, job) || !attributes_remove(c, job, MIGRATION_USER) ||
        !attributes_remove(c, job, MIGRATION_LEFT) || !attributes_remove(c, job, MIGRATION_REPORT) ||
        !job_write(c, job, NULL))
        return;
    json_t *result =
        json_pack("{s:o, s:[s]}", "domain", admin_text(migration_domain(c)), "notes",
                  "The credentials are deleted. Revoke them at the source too: earlier backups hold them, encrypted.");
    if (omitted[0])
        admin_note(result,
                   json_sprintf("Users who were not in the migration, such as %s, have not been copied.", omitted));
    admin_ok(c, result);
}

static void late_edit(struct user_edit *e)
{
    migration_pass_request(e->user, PASS_LATE);
}

static bool late_mail_fetch(struct admin_call *c, const json_t *job, const json_t *accounts)
{
    if (old_server_has_queued_mail(c, migration_domain(c)))
        return admin_refuse(c, ERR_CONFLICT, "see: mailctl queue list --domain DOMAIN",
                            "mail for the old server is still queued, and would be left there");
    const json_t *result = migration_users_change(c, job, accounts, late_edit) ? migration_status(c, PASS_LATE) : NULL;
    const json_t *first = json_array_get(json_object_get(result, "users"), 0);
    if (json_get_int(result, "failed") == 0)
        return result != NULL;
    return admin_refuse(c, ERR_CONFLICT,
                        json_get_int(result, "unaccepted")
                            ? "review what cannot be copied with: mailctl migration left-behind"
                            : "repeat the command; if the source no longer exists, use: mailctl migration cancel",
                        "late mail of %s was not fetched: %s", json_get_text(first, "user"),
                        json_get_text(first, "error")[0] ? json_get_text(first, "error") : "interrupted");
}

/* Deleted items that may be mail block no pass. The job's list is the only record of them. */
static bool is_all_accepted(struct admin_call *c)
{
    const json_t *list = migration_behind(c);
    if (!json_get_string(list, "id"))
        return list != NULL;
    return admin_refuse(c, ERR_CONFLICT, "review and accept them with: mailctl migration left-behind",
                        "items that may be mail were not copied, and nobody has accepted their loss");
}

ADMIN_COROUTINE(finish)
{
    json_t *job = migration_open(c, false), *selection = job ? migration_enrolled_select(c) : NULL;
    if (selection && has_none(c, selection, "uncut", "is not cut over yet") &&
        (!json_object_get(job, "secret") ||
         (late_mail_fetch(c, job, json_object_get(selection, "enrolled")) && is_all_accepted(c))))
        job_remove(c, job, json_get_text(selection, "omitted"));
}

ADMIN_COROUTINE(cancel)
{
    json_t *job = migration_open(c, false), *selection = job ? migration_select(c) : NULL;
    json_t *accounts = json_object_get(selection, "enrolled");
    if (!selection)
        return;
    json_array_extend(accounts, json_object_get(selection, "others"));
    if (!migration_names_users(c)) {
        if (manages_all(c, selection))
            job_remove(c, job, "");
    } else if (json_array_size(accounts) == 0) {
        admin_fail(c, ERR_NOTFOUND, "see: mailctl migration status", "none of these users are in the migration");
    } else if (migration_users_change(c, job, accounts, NULL)) {
        admin_ok(c, json_pack("{s:o}", "domain", admin_text(migration_domain(c))));
    }
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define MIGRATION_DOMAIN {"domain", ADMIN_STRING, REQUIRED, .idn = true, .help = "the domain"}
#define MIGRATION_SELECT \
    {"user", ADMIN_LIST, .idn = true, .help = "only this user; may be repeated"}, \
    {"group", ADMIN_STRING, .idn = true, .help = "only the members of this alias of the domain"}
#define MIGRATION_SOURCE \
    {"from", ADMIN_STRING, .positional = true, .help = "`imaps://HOST[:PORT]` or `imap://HOST[:PORT]` (default: the stored source)"}, \
    {"oauth_file", ADMIN_STRING, .help = "a file with OAuth credentials, or `-` for standard input"}, \
    {"oauth", ADMIN_PASSWORD, .inner = true, .help = "the contents of --oauth-file"}, \
    {"password", ADMIN_PASSWORD, .help = "the master user's password, without OAuth"}, \
    {"login", ADMIN_STRING, .help = "the login name at the source, with `%u`, `%n` and `%d` (default: the user's address)"}, \
    {"exclude", ADMIN_LIST, .help = "leave out this folder and its subfolders; `*` matches any text"}, \
    {"rename", ADMIN_LIST, .help = "`OLD=NEW`: import a folder and its subfolders under another name"}, \
    {"uidl", ADMIN_STRING, .help = "the old server's `pop3_uidl_format`, if it was set; it applies to mail that is not copied yet"}, \
    {"groupware", ADMIN_LIST, .help = "the server with the calendars and contacts: a DAV URL, `google`, `microsoft` or `none` (default: as FROM suggests)"}, \
    {"insecure", ADMIN_BOOL, .help = "skip certificate verification, and allow remote connections without TLS"}
#define MIGRATION_SOURCE_NAMES "from oauth oauth_file password login exclude rename uidl groupware insecure"
#define MIGRATION_BACKGROUND {"background", ADMIN_BOOL, .help = "do not wait; `mailctl migration status` shows the result"}
#define MIGRATION_REACH ARGS(ARG("domain", DOMAIN), ARG("user", MEMBER), ARG("group", MEMBER))
#define MIGRATION_RESULT \
    "{domain, from, interval:int, total:int, copied:int, cut_over:int, pending:int, failed:int, outside:int, unaccepted:int, users:[{user, state, " \
    "delivery, running:bool, pending:bool, throttled:bool, done:int|null, found:int|null, left_ms:int|null, " \
    "synced_ms:int|null, next_ms:int|null, source_bytes:int|null, quota_bytes:int|null, fits:bool|null, " \
    "compared_ms:int|null, missing:int|null, changed:int|null, extra:int|null, equal:bool|null, error_code, error, " \
    "changed_here:int|null, calendar_items:int|null, contacts:int|null, left_behind:int|null, " \
    "discarded:int|null, details:[string]}], after?}"
#define MIGRATION_TABLE(...) \
    .head = {{"from", "Source", ADMIN_TEXT}, {"total", "Users", ADMIN_NUMBER}, {"copied", "Copied", ADMIN_NUMBER}, \
             {"cut_over", "Cut over", ADMIN_NUMBER}, {"failed", "Failed", ADMIN_NUMBER}}, \
    .rows = "users", \
    .columns = {{"user", "USER", ADMIN_TEXT}, {"state", "STATE", ADMIN_TEXT}, {"delivery", "DELIVERY", ADMIN_TEXT}, \
                {"found", "AT SOURCE", ADMIN_NUMBER}, __VA_ARGS__, {"left_behind", "LEFT BEHIND", ADMIN_NUMBER}, \
                {"error", "ERROR", ADMIN_TEXT}}
#define MIGRATION_PROGRESS \
    MIGRATION_TABLE({"done", "COPIED", ADMIN_NUMBER}, {"calendar_items", "EVENTS", ADMIN_NUMBER}, {"contacts", "CONTACTS", ADMIN_NUMBER}, \
                    {"left_ms", "TIME LEFT", ADMIN_DURATION}, {"synced_ms", "LAST PASS", ADMIN_TIME})
#define MIGRATION_COMPARISON \
    MIGRATION_TABLE({"missing", "MISSING", ADMIN_NUMBER}, {"changed", "OTHER FLAGS", ADMIN_NUMBER}, \
                    {"extra", "GONE THERE", ADMIN_NUMBER}, {"changed_here", "CHANGED HERE", ADMIN_NUMBER}, \
                    {"equal", "EQUAL", ADMIN_TEXT}, {"discarded", "DISCARDED", ADMIN_NUMBER})

ADMIN_OPERATION(migration_check, 1491, check,
    .name = "migration check",
    .summary = "Test a migration's logins, and compare the sizes with the quotas",
    .about = "Stores the source and its encrypted credentials, adds the users to the domain's migration, and copies "
             "nothing. The exit status is 0 only if every user's mail can be read and fits. The source of a running job is replaced only if "
             "that check passes, or with --background if a login works.\n\n"
             "Without --user and --group, users who are added to the domain later join the migration, and the "
             "domain's old server keeps getting their mail until their cutover.",
    .manual = "guide/migration.md",
    .examples = "mailctl migration check example.org imaps://outlook.office365.com --oauth-file app.json\n",
    .args = {MIGRATION_DOMAIN, MIGRATION_SOURCE, MIGRATION_SELECT, MIGRATION_BACKGROUND},
    MIGRATION_TABLE({"source_bytes", "SIZE", ADMIN_BYTES}, {"quota_bytes", "QUOTA", ADMIN_QUOTA}),
    .audit = AUDIT_FIRST,
    .fails_if = "failed", .checks = true,
    .destroys = NOTHING,
    .route = {"POST", "/domains/{domain}/migration/check", MIGRATION_RESULT},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE, MIGRATION_REACH, .free = MIGRATION_SOURCE_NAMES " background"})

ADMIN_OPERATION(migration_start, 1492, start,
    .name = "migration start",
    .summary = "Copy a domain's mail from an IMAP server in the background",
    .about = "The command first logs in at the source, and changes nothing unless that works for one of up to five users. "
             "The cluster then checks each user, copies the mail, and keeps it in step until the cutover. Repeat the command "
             "to retry at once, to add users, or to replace the source, whose credentials and options must then all "
             "be given. Only a cluster administrator's source can have a private address.\n\n"
             "If the domain has an old server (`mailctl domain old-server`), that server keeps getting the mail of "
             "users whose account here is still empty. --delivery overrides this choice.",
    .manual = "guide/migration.md",
    .examples = "mailctl migration start example.org\n"
                "mailctl migration start example.org imaps://old.example.org --login '%u*master'\n",
    .args = {MIGRATION_DOMAIN, MIGRATION_SOURCE, MIGRATION_SELECT,
             {"interval", ADMIN_COUNT, .unit_s = 1, .help = "seconds between a user's passes (default 900)"},
             {"delivery", ADMIN_STRING, .choices = "old here", .help = "where the users' mail goes until their cutover"}},
    MIGRATION_PROGRESS,
    .audit = AUDIT_FIRST,
    .destroys = NOTHING,
    .route = {"POST", "/domains/{domain}/migration/start", MIGRATION_RESULT},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE, MIGRATION_REACH, .free = MIGRATION_SOURCE_NAMES " interval delivery"})

ADMIN_OPERATION(migration_status, 1493, show,
    .name = "migration status",
    .looks = true,
    .summary = "Show each user's progress in a migration",
    .about = "The exit status is 1 if a user's last pass has failed. The cluster retries it.",
    .manual = "guide/migration.md",
    .examples = "mailctl migration status example.org\n",
    .args = {MIGRATION_DOMAIN, MIGRATION_SELECT, AFTER,
             {"search", ADMIN_STRING, .help = "list only users whose address contains this text"},
             {"state", ADMIN_STRING, .choices = "checking checked copying in-step differs cutting-over cut-over paused failed",
              .help = "list only users in this state"}},
    MIGRATION_PROGRESS,
    .fails_if = "failed",
    .route = {"GET", "/domains/{domain}/migration", MIGRATION_RESULT},
    .access = {.roles = STAFF, MIGRATION_REACH, .free = "after search state"})

ADMIN_OPERATION(migration_cutover, 1494, cutover,
    .name = "migration cutover",
    .summary = "Deliver users' mail here, and make both sides equal",
    .about = "Switches delivery, and runs a last pass. The exit status is 0 only if that has made the two sides equal, "
             "apart from items that you have accepted; otherwise the cluster repeats it. Afterwards, only mail that still arrives at the source is fetched. "
             "Users who are already cut over are left alone, but count as failed while later mail of theirs cannot be copied.",
    .manual = "guide/migration.md",
    .examples = "mailctl migration cutover example.org --group sales@example.org\n"
                "mailctl migration cutover example.org --all\n",
    .args = {MIGRATION_DOMAIN, MIGRATION_SELECT, {"all", ADMIN_BOOL, .help = "all users, except those left out with `migration cancel`"},
             {"allow_deletions", ADMIN_BOOL, .help = "apply the source's deletions even if it lacks much of a mailbox"},
             MIGRATION_BACKGROUND},
    MIGRATION_COMPARISON,
    .destroys = "the mail that the source has deleted",
    .undo = "undelete",
    .confirm = "Mail for these users of %s will be delivered here from now on. Continue?",
    .audit = AUDIT_FIRST,
    .fails_if = "failed",
    .route = {"POST", "/domains/{domain}/migration/cutover", MIGRATION_RESULT},
    .access = {.roles = DOMAIN_ADMIN, MIGRATION_REACH, .free = "all allow_deletions background"})

ADMIN_OPERATION(migration_report, 1495, report,
    .name = "migration report",
    .summary = "Compare the users' mail with the source",
    .about = "The exit status is 0 only if all messages and flags are equal, apart from changes made on this cluster "
             "and items that you have accepted.",
    .manual = "guide/migration.md",
    .examples = "mailctl migration report example.org\n",
    .args = {MIGRATION_DOMAIN, MIGRATION_SELECT, MIGRATION_BACKGROUND},
    MIGRATION_COMPARISON,
    .audit = AUDIT_FIRST,
    .fails_if = "failed", .checks = true,
    .destroys = NOTHING,
    .route = {"POST", "/domains/{domain}/migration/report", MIGRATION_RESULT},
    .access = {.roles = DOMAIN_ADMIN, MIGRATION_REACH, .free = "background"})

ADMIN_OPERATION(migration_finish, 1496, finish,
    .name = "migration finish",
    .summary = "End a completed migration, and delete its credentials",
    .about = "All users must be cut over. The command first fetches the mail that has reached the source since then. "
             "If that fails, or `mailctl migration left-behind` lists items that are not accepted, the migration continues.",
    .manual = "guide/migration.md",
    .examples = "mailctl migration finish example.org\n",
    .args = {MIGRATION_DOMAIN},
    .destroys = NOTHING,
    .confirm = "Mail that still reaches the source of %s will no longer be fetched. A migration never copies Sieve scripts, "
               "mail rules, online archives, calendar sharing, or Microsoft 365's tasks and contact groups: "
               "save them before you close the old service. Continue?",
    .done = "Finished the migration of %s.\n",
    .audit = AUDIT_FIRST,
    .route = {"POST", "/domains/{domain}/migration/finish", "{domain}"},
    .access = {.roles = DOMAIN_ADMIN, BY_DOMAIN})

ADMIN_OPERATION(migration_cancel, 1497, cancel,
    .name = "migration cancel",
    .summary = "Abandon a migration, or take users out of it",
    .about = "Copied mail stays, and the users' new mail is delivered here. What has reached the source since "
             "their last pass is not fetched. To leave a user on the old server, remove "
             "the user instead. Without --user and --group, the migration and its credentials are deleted.",
    .manual = "guide/migration.md",
    .examples = "mailctl migration cancel example.org --user new@example.org\n",
    .args = {MIGRATION_DOMAIN, MIGRATION_SELECT},
    .destroys = NOTHING,
    .confirm = "Copying stops for these users of %s, and their new mail will be delivered here. Continue?",
    .done = "Canceled the migration of these users of %s.\n",
    .audit = AUDIT_FIRST,
    .route = {"POST", "/domains/{domain}/migration/cancel", "{domain}"},
    .access = {.roles = DOMAIN_ADMIN, MIGRATION_REACH})
