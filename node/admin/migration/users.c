#include "node/admin/migration/users.h"

#include "base/clock.h"
#include "base/domain_part.h"
#include "base/hash.h"
#include "base/json.h"
#include "base/split.h"
#include "node/identity/access/access.h"
#include "node/admin/common/attributes.h"
#include "store/everyone.h"

enum { ROWS_MAX = 200, GROUP_DEPTH_MAX = 100, POLL_MS = 300, POLL_REST_FACTOR = 5, POLL_MAX_MS = 5000 };

struct slice migration_domain(const struct admin_call *c)
{
    return slice_str(admin_arg_string(&c->request, "domain"));
}

bool migration_names_users(const struct admin_call *c)
{
    return admin_arg_given(&c->request, "user") || admin_arg_given(&c->request, "group");
}

json_t *migration_open(struct admin_call *c, bool may_be_new)
{
    struct admin_scope scope;
    if (!admin_sync(c) || !admin_scope_find(c, "domain", SCOPE_DOMAIN, &scope) || !admin_view(c))
        return NULL;
    if (!slice_eq(migration_domain(c), scope.owner.name))
        json_object_set_new(c->request.args, "domain", json_string(scope.name));
    json_t *job = migration_job_read(admin_view(c), scope.owner.name);
    if (job || may_be_new)
        return admin_own(c, job ? job : json_object());
    admin_fail(c, ERR_NOTFOUND, "see: mailctl migration start --help", "%s has no migration", scope.name);
    return NULL;
}

/* ---- walking the domain's users, on the thread for bulk work ---- */

struct walk {
    const struct admin_call *call;
    struct store_view *view;
    json_t *named; /* by address: true if it was given itself, false for a member of a group; NULL: all */
    bool names_everyone;
    json_t *result;
    struct migration_entry entry; /* of the user who is being visited */
    /* user: NULL if it is not in the migration. */
    void (*visit)(struct walk *w, const struct store_account *a, const json_t *user, bool is_named);
    /* For the status. */
    json_t *job;
    size_t failed_rows;
    uint64_t open_id;
};

static void walk_fail(struct walk *w, int code, json_t *text)
{
    json_object_update_new(w->result, json_pack("{s:i, s:o*}", "code", code, "error", text));
}

/* Follows the aliases of this domain. Recipient lookup would leave out locked and staged users. */
static void name_add(struct walk *w, struct slice address, unsigned depth)
{
    struct slice targets;
    if (!slice_eq(domain_part(address), migration_domain(w->call)) ||
        json_object_getn(w->named, (const char *)address.p, address.n))
        return;
    json_object_setn_new_nocheck(w->named, (const char *)address.p, address.n, json_boolean(depth == 0));
    if (depth == GROUP_DEPTH_MAX || store_alias_find(w->view, address, &targets))
        return;
    while (targets.n > 0) {
        const struct slice target = split_next(&targets, 0);
        w->names_everyone |= store_target_is_everyone(w->view, address, target);
        name_add(w, target, depth + 1);
    }
}

static void names_read(struct walk *w)
{
    const json_t *users = json_object_get(w->call->request.args, "user");
    const char *group = admin_arg_string(&w->call->request, "group");
    char lower[ADMIN_ADDRESS_MAX];
    struct store_account a;
    struct slice targets;
    w->named = json_object();
    for (size_t i = 0; i < json_array_size(users); i++)
        if (store_account_find(w->view, admin_lower(json_string_value(json_array_get(users, i)), lower), &a) == 0 &&
            slice_eq(domain_part(a.address), migration_domain(w->call)))
            name_add(w, a.address, 0);
        else
            walk_fail(w, ERR_NOTFOUND, json_sprintf("no such user in this domain: %s", lower));
    if (group && store_alias_find(w->view, admin_lower(group, lower), &targets) == 0)
        name_add(w, slice_str(lower), 0);
    else if (group)
        walk_fail(w, ERR_NOTFOUND, json_sprintf("no such alias: %s", lower));
}

static bool account_see(void *arg, const struct store_account *a)
{
    struct walk *w = arg;
    json_auto_t *user = migration_user_read(w->view, migration_domain(w->call), a->id, &w->entry);
    w->visit(w, a, user,
             !w->named || json_object_getn(w->named, (const char *)a->address.p, a->address.n) ||
                 (w->names_everyone && store_everyone_has(w->view, a->id)));
    return true;
}

static json_t *walk_run(struct walk *w)
{
    int rc = store_view_open(w->call->host->services->store, &w->view);
    if (rc) {
        walk_fail(w, rc, json_string("cannot read the metadata store"));
        return w->result;
    }
    if (migration_names_users(w->call))
        names_read(w);
    w->job = migration_job_read(w->view, migration_domain(w->call));
    store_account_each(w->view, migration_domain(w->call), SLICE_LITERAL(""), account_see, w);
    store_view_close(&w->view);
    json_decref(w->named);
    json_decref(w->job);
    return w->result;
}

static json_t *scan(struct admin_call *c, json_t *(*run)(const struct admin_call *c))
{
    json_t *result = admin_scan(c, run);
    if (result && !json_object_get(result, "code"))
        return result;
    admin_fail(c, result ? (int)json_get_int(result, "code") : ERR_CANCELED, NULL, "%s",
               result ? json_get_text(result, "error") : "this node is stopping");
    return NULL;
}

/* ---- selecting ---- */

static void address_add(struct walk *w, const char *set, struct slice address)
{
    json_object_setn_new_nocheck(json_object_get(w->result, set), (const char *)address.p, address.n, json_true());
}

/* For a user who is not in the migration. False: the user is not selected. */
static bool other_select(struct walk *w, const struct store_account *a)
{
    char name[ATTRIBUTE_NAME_MAX];
    struct slice left;
    (void)store_attribute_get(w->view, owner_domain(migration_domain(w->call)), migration_left_name(a->address, name),
                              &left);
    if (!slice_eq(left, SLICE_LITERAL(MIGRATION_CANCELED)))
        json_object_set_new(w->result, "omitted", admin_text(a->address));
    if (left.n == 0)
        return true;
    if (!json_is_true(json_object_getn(w->named, (const char *)a->address.p, a->address.n)))
        return false;
    address_add(w, "reused", a->address);
    return true;
}

static void select_visit(struct walk *w, const struct store_account *a, const json_t *user, bool is_named)
{
    const bool is_managed = access_manages(w->view, &w->call->principal, a);
    if (json_get_bool(user, "started"))
        json_object_set_new(w->result, "started", json_true());
    if (user && !is_managed)
        json_object_set_new(w->result, "superior", admin_text(a->address));
    if (is_named && !is_managed && w->named)
        walk_fail(w, ERR_DENIED,
                  json_sprintf("the role of %.*s is not below yours", (int)a->address.n, (const char *)a->address.p));
    if (user && !slice_eq(w->entry.source, a->address))
        address_add(w, "renamed", w->entry.source);
    if (!is_named || !is_managed || (!user && !other_select(w, a)))
        return;
    json_array_append_new(json_object_get(w->result, user ? "enrolled" : "others"), json_integer((json_int_t)a->id));
    if (json_get_int(user, "phase") > PHASE_NEW && !json_get_text(user, "error_code")[0])
        json_set_int(w->result, "working", (int64_t)a->id);
    if (user && json_get_int(user, "phase") < PHASE_COPIED)
        json_object_set_new(w->result, "uncopied", admin_text(a->address));
    if (user && json_get_int(user, "phase") < PHASE_CUT_OVER)
        json_object_set_new(w->result, "uncut", admin_text(a->address));
}

static json_t *select_scan(const struct admin_call *c)
{
    return walk_run(
        &(struct walk){.call = c,
                       .visit = select_visit,
                       .result = json_pack("{s:[], s:[], s:{}, s:{}}", "enrolled", "others", "reused", "renamed")});
}

json_t *migration_select(struct admin_call *c)
{
    return scan(c, select_scan);
}

/* ---- the status ---- */

static const char *state_of(const json_t *job, const json_t *user)
{
    if (json_get_text(user, "error_code")[0])
        return migration_user_has_failed(user) ? "failed" : "paused";
    switch (json_get_int(user, "phase")) {
    case PHASE_NEW:
        return "checking";
    case PHASE_CHECKED:
        return migration_pass_next(job, user) == PASS_COPY ? "copying" : "checked";
    case PHASE_COPIED:
        return json_array_size(json_object_get(user, "details")) || json_get_int(user, "left_behind") ? "differs"
                                                                                                      : "in-step";
    case PHASE_CUTTING_OVER:
        return "cutting-over";
    default:
        return "cut-over";
    }
}

static json_t *row_of(const struct walk *w, const struct store_account *a, const json_t *user)
{
    static const char *const stored[] = {"done",        "found",    "synced_ms",    "next_ms",        "source_bytes",
                                         "quota_bytes", "fits",     "compared_ms",  "missing",        "changed",
                                         "extra",       "equal",    "changed_here", "calendar_items", "contacts",
                                         "left_behind", "discarded"};
    const json_t *progress = json_object_get(user, "progress");
    json_t *details = json_object_get(user, "details");
    if (json_get_int(progress, "term") != json_get_int(w->call->result, "term"))
        progress = NULL; /* an earlier leader's */
    json_t *row =
        json_pack("{s:o, s:s, s:s, s:b, s:b, s:b, s:O?, s:s, s:s, s:o}", "user", admin_text(a->address), "state",
                  state_of(w->job, user), "delivery",
                  store_staged_address(w->view, a).n ? MIGRATION_OLD : MIGRATION_HERE, "running", progress != NULL,
                  "pending", json_get_int(user, "request") != 0, "throttled", json_get_bool(progress, "throttled"),
                  "left_ms", json_object_get(progress, "left_ms"), "error_code", json_get_text(user, "error_code"),
                  "error", json_get_text(user, "error"), "details", details ? json_incref(details) : json_array());
    for (size_t i = 0; i < sizeof stored / sizeof stored[0]; i++)
        json_object_set_new(row, stored[i], json_pack("O?", json_object_get(user, stored[i])));
    return row;
}

static void count(struct walk *w, const char *key, bool counts)
{
    json_set_int(w->result, key, json_get_int(w->result, key) + counts);
}

static bool has_failed(const json_t *user, int64_t awaited)
{
    if (awaited == PASS_LAST)
        return json_get_int(user, "phase") != PHASE_CUT_OVER ||
               strcmp(json_get_text(user, "error_code"), MIGRATION_DIFFERENCES_ERROR) == 0 ||
               strcmp(json_get_text(user, "error_code"), MIGRATION_GROUPWARE_ERROR) == 0;
    return awaited ? json_get_int(user, "passed") != awaited : migration_user_has_failed(user);
}

static bool is_listed(const struct walk *w, struct slice address, const json_t *user)
{
    char lower[ADMIN_ADDRESS_MAX];
    const json_t *args = w->call->request.args;
    const struct slice after = slice_str(json_get_text(args, "after")),
                       search = admin_lower(json_get_text(args, "search"), lower);
    const char *state = json_get_text(args, "state");
    return slice_cmp(slice_first(address, slice_find(address, '@')), slice_first(after, slice_find(after, '@'))) > 0 &&
           memmem(address.p, address.n, search.p, search.n) &&
           (!state[0] || strcmp(state, state_of(w->job, user)) == 0);
}

/* `migration status` has pages. The other commands list the failures first. */
static void status_visit(struct walk *w, const struct store_account *a, const json_t *user, bool is_named)
{
    json_t *rows = json_object_get(w->result, "users");
    const bool is_paged = w->call->request.verb->looks;
    count(w, "outside", is_named && !user);
    if (!user || !is_named)
        return;
    const bool is_failure = has_failed(user, json_get_int(w->call->result, "awaited"));
    count(w, "total", true);
    count(w, "copied", json_get_int(user, "phase") >= PHASE_COPIED);
    count(w, "cut_over", json_get_int(user, "phase") == PHASE_CUT_OVER);
    count(w, "pending", json_get_int(user, "request") != 0);
    count(w, "failed", is_failure);
    count(w, "unaccepted", json_is_false(json_object_get(user, "is_accepted")));
    if (!is_listed(w, a->address, user))
        return;
    if (!is_paged && is_failure && w->failed_rows < ROWS_MAX) {
        json_array_insert_new(rows, w->failed_rows++, row_of(w, a, user));
        json_array_remove(rows, ROWS_MAX);
    } else if (json_array_size(rows) < ROWS_MAX) {
        json_array_append_new(rows, row_of(w, a, user));
    } else if (is_paged) {
        json_object_set(w->result, "after", json_object_get(json_array_get(rows, ROWS_MAX - 1), "user"));
    }
}

static json_t *status_scan(const struct admin_call *c)
{
    json_t *result = json_pack("{s:o, s:i, s:i, s:i, s:i, s:i, s:i, s:i, s:[], s:[]}", "domain",
                               admin_text(migration_domain(c)), "total", 0, "copied", 0, "cut_over", 0, "pending", 0,
                               "failed", 0, "outside", 0, "unaccepted", 0, "users", "notes");
    return walk_run(&(struct walk){.call = c, .visit = status_visit, .result = result});
}

/* The scan gets its parameters in the call's result. */
static json_t *status_read(struct admin_call *c, enum migration_pass awaited)
{
    struct replication_now now;
    json_t *job = migration_open(c, false);
    if (!job)
        return NULL;
    replication_now(c->host->services->replication, &now);
    json_set_int(admin_result(c), "term", (int64_t)now.term);
    json_set_int(admin_result(c), "awaited", awaited);
    json_t *status = scan(c, status_scan);
    if (!status)
        return NULL;
    json_object_clear(admin_result(c));
    json_object_set(status, "from", json_object_get(job, "from"));
    json_object_set(status, "interval", json_object_get(job, "interval"));
    const bool has_secret = json_object_get(job, "secret") != NULL;
    json_object_clear(job);
    if (!has_secret) /* an interrupted `cancel`: no pass will run */
        json_set_int(status, "pending", 0);
    return status;
}

json_t *migration_status(struct admin_call *c, enum migration_pass awaited)
{
    for (;;) {
        const int64_t begun_ms = clock_steady_ms();
        json_t *status = status_read(c, awaited);
        const json_int_t total = json_get_int(status, "total"), pending = json_get_int(status, "pending");
        if (awaited == PASS_NONE || pending == 0)
            return status;
        const bool has_client =
            admin_progress(c, json_pack("{s:s, s:I, s:I}", "what", "users", "bodies", total - pending, "total", total));
        if (!has_client && awaited != PASS_LATE) /* `finish` has more to do */
            return status;
        json_object_clear(status); /* the call owns it until its end */
        const int64_t rest_ms = POLL_MS + POLL_REST_FACTOR * (clock_steady_ms() - begun_ms);
        (void)admin_sleep(c,
                          (unsigned)(rest_ms < POLL_MAX_MS ? rest_ms : POLL_MAX_MS)); /* the next step notices a stop */
    }
}

/* ---- what is left behind ---- */

static void behind_visit(struct walk *w, const struct store_account *a, const json_t *user, bool is_named)
{
    json_t *rows = json_object_get(w->result, "entries");
    if (!is_named || !(json_get_int(user, "left_behind") || json_get_int(user, "discarded")) ||
        !access_manages(w->view, &w->call->principal, a))
        return;
    json_auto_t *entries = migration_behind_read(w->view, migration_domain(w->call), a->id, user);
    const uint64_t before = w->open_id;
    JSON_EACH(entry, entries) {
        json_object_set_new(entry, "user", admin_text(a->address));
        if (json_get_bool(entry, "accepted"))
            continue;
        w->open_id += checksum64(json_get_slice(entry, "id"));
        address_add(w, "open", json_get_slice(entry, "id"));
    }
    if (w->open_id != before)
        json_array_append_new(json_object_get(w->result, "accounts"), json_integer((json_int_t)a->id));
    if (json_array_size(rows) >= ROWS_MAX)
        json_object_set(w->result, "after", json_object_get(json_array_get(rows, json_array_size(rows) - 1), "user"));
    else if (is_listed(w, a->address, user))
        json_array_extend(rows, entries);
}

static json_t *behind_scan(const struct admin_call *c)
{
    struct walk w = {
        .call = c, .visit = behind_visit, .result = json_pack("{s:[], s:{}, s:[]}", "entries", "open", "accounts")};
    walk_run(&w);
    json_object_set_new(w.result, "id",
                        w.open_id ? json_sprintf("%016llx", (unsigned long long)w.open_id) : json_null());
    return w.result;
}

json_t *migration_behind(struct admin_call *c)
{
    return scan(c, behind_scan);
}
