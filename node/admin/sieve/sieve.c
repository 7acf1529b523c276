/* mailctl sieve list, get, put, activate, deactivate and delete. Main loop; scripts are compiled on the compute pool. */
#include "node/admin/sieve/sieve.h"

#include "base/base64.h"
#include "node/admin/common/commands.h"
#include "node/identity/access/access_walk.h"
#include "node/admin/sieve/forward.h"
#include "node/admin/sieve/script_owner.h"
#include "node/admin/sieve/vacation.h"
#include "node/transport/delivery/sieve/operator.h"
#include "protocol/sieve/sieve.h"

enum { PAGE_OWNERS = 1000, PAGE_BYTES = 128 << 10, ROW_BYTES = 100 };

#define LIST_HINT "see: mailctl sieve list OWNER"

/* False: the call has failed. */
static bool name_take(struct admin_call *c, char out[STORE_SCRIPT_NAME_MAX + 1])
{
    out[0] = '\0';
    if (!admin_arg_given(&c->request, "name") || script_name_normalize(arg(c, "name"), out))
        return true;
    return admin_refuse(c, ERR_INVALID, NULL, "a script name must be 1 to %d bytes without control characters",
                        STORE_SCRIPT_NAME_MAX);
}

/* The script that a command changes. */
struct target {
    struct named_owner owner;
    char name[STORE_SCRIPT_NAME_MAX + 1];
    enum script_role role;
};

/* activates: the command gives or takes a role even without an option. False: the call has failed. */
static bool target_take(struct admin_call *c, bool activates, struct target *t)
{
    bool before = admin_arg_bool(&c->request, "before"), after = admin_arg_bool(&c->request, "after");

    if (!name_take(c, t->name) || !script_owner_view(c, "owner", &t->owner))
        return false;
    bool is_user = t->owner.id.kind == SCRIPT_OWNER_ACCOUNT;
    t->role = before ? SCRIPT_BEFORE : after ? SCRIPT_AFTER : activates ? SCRIPT_ACTIVE : SCRIPT_INACTIVE;
    if (is_user && (before || after))
        admin_fail(c, ERR_INVALID, NULL, "--before and --after are for scripts of a domain or the cluster");
    else if ((before && after) || (!is_user && t->role == SCRIPT_ACTIVE))
        admin_fail(c, ERR_INVALID, NULL, "for a domain or the cluster, specify either --before or --after");
    else
        return true;
    return false;
}

/* ---- list and get ---- */

struct page {
    struct store_view *v;
    json_t *rows, *after;
    size_t owners, bytes;
};

static bool owner_list(void *arg_, const struct store_sieve *s)
{
    struct page *p = arg_;
    struct slice owner = script_owner_name(p->v, &s->owner);
    struct store_script script;

    for (struct slice rest = s->scripts; store_script_next(&rest, &script);) {
        json_array_append_new(p->rows,
                              json_pack("{s:o, s:o, s:s, s:I, s:I}", "owner", admin_text(owner), "name",
                                        admin_text(script.name), "role", script_role_names[script.role], "size",
                                        (json_int_t)script.size, "modified_ms", (json_int_t)script.modified_ms));
        p->bytes += owner.n + script.name.n + ROW_BYTES;
    }
    if (++p->owners < PAGE_OWNERS && p->bytes < PAGE_BYTES)
        return true;
    p->after = script_owner_cursor(&s->owner);
    return false;
}

/* Users without scripts count towards the page too, which bounds its cost. */
static bool confined_owner_list(void *arg_, struct attribute_owner owner, struct slice name)
{
    struct page *p = arg_;
    struct script_owner id = script_owner_of(owner);
    struct store_sieve s;
    if (store_sieve_get(p->v, &id, &s) != 0)
        s = (struct store_sieve){.owner = id};
    if (owner_list(p, &s))
        return true;
    json_decref(p->after);
    p->after = admin_text(name);
    return false;
}

static void list(struct admin_call *c)
{
    struct named_owner owner;
    struct script_owner after;
    struct store_sieve s;
    struct page p = {0};

    p.v = script_owner_view(c, "owner", &owner);
    if (!p.v)
        return;
    p.rows = json_array();
    if (!owner.id.kind && access_is_confined(&c->principal))
        access_owner_each(p.v, &c->principal, slice_str(arg(c, "after")), confined_owner_list, &p);
    else if (!owner.id.kind)
        store_sieve_each(p.v, script_owner_cursor_parse(admin_arg_string(&c->request, "after"), &after), owner_list,
                         &p);
    else if (store_sieve_get(p.v, &owner.id, &s) == 0)
        owner_list(&p, &s);
    admin_ok(c, json_pack("{s:o, s:o*}", "scripts", p.rows, "after", p.after));
}

/* NULL: there is no such script. */
static json_t *chunk_read(struct store_view *v, const struct named_owner *owner, const char *name, uint64_t offset)
{
    struct store_sieve s;
    struct slice text;

    (void)store_sieve_get(v, &owner->id, &s);
    struct store_script script = s.active;
    if ((name[0] && store_script_find(&s, slice_str(name), &script) != 0) || !script.version ||
        store_script_text(v, script.version, &text) != 0)
        return NULL;
    json_t *encoded = admin_base64(slice_first(slice_from(text, (size_t)offset), ADMIN_SCRIPT_CHUNK));
    return json_pack("{s:s, s:o, s:s, s:I, s:I, s:o}", "owner", owner->name, "name", admin_text(script.name), "role",
                     script_role_names[script.role], "size", (json_int_t)text.n, "version", (json_int_t)script.version,
                     "base64", encoded);
}

static void get(struct admin_call *c)
{
    struct named_owner owner;
    char name[STORE_SCRIPT_NAME_MAX + 1];

    struct store_view *v = name_take(c, name) ? script_owner_view(c, "owner", &owner) : NULL;
    if (!v)
        return;
    json_t *data = chunk_read(v, &owner, name, admin_arg_size(&c->request, "offset"));
    if (data)
        admin_ok(c, data);
    else if (name[0])
        admin_fail(c, ERR_NOTFOUND, LIST_HINT, "%s has no script named %s", owner.name, name);
    else
        admin_fail(c, ERR_NOTFOUND, LIST_HINT, "%s has no active script: specify a name", owner.name);
}

/* ---- what a change reports ---- */

static const char *role_phrase(enum script_role role)
{
    static const char *const phrases[] = {"is not active", "is active", "runs before users' scripts",
                                          "runs after users' scripts"};
    return phrases[role];
}

/* c->after: the script's role as it is now, and the warnings of `sieve put`. */
static void script_report(struct admin_call *c, json_t *data)
{
    struct named_owner owner;
    struct store_sieve s;
    struct store_script script;
    char name[STORE_SCRIPT_NAME_MAX + 1];
    json_t *notes = json_array();

    json_object_set_new(data, "notes", notes);
    struct store_view *v = admin_view_if_possible(c);
    if (!v)
        return;
    if (script_name_normalize(arg(c, "name"), name) && script_owner_find(v, arg(c, "owner"), &owner) == 0 &&
        store_sieve_get(v, &owner.id, &s) == 0 && store_script_find(&s, slice_str(name), &script) == 0) {
        json_object_update_new(data, json_pack("{s:s, s:s, s:I}", "name", name, "role", script_role_names[script.role],
                                               "size", (json_int_t)script.size));
        json_array_append_new(notes, json_sprintf("The script \"%s\" of %s is stored and %s.", name, owner.name,
                                                  role_phrase(script.role)));
    }
    json_array_extend(notes, json_object_get(admin_result(c), "notes"));
}

/* ---- put ---- */

struct upload {
    struct compute_job job;
    struct admin_call *call;
    struct target target;
    struct buf text;
    int status;
    struct sieve_error error;
    json_t *warnings;
    struct store_view *view; /* while they are collected */
};

static void upload_free(void *arg_)
{
    struct upload *u = arg_;
    if (!u)
        return;
    buf_close(&u->text);
    json_decref(u->warnings);
    mem_free(u);
}

/* Adds the request's chunk to those that the connection has kept. NULL: the call has failed. */
static struct upload *chunk_take(struct admin_call *c)
{
    struct upload *u = admin_kept_take(c, upload_free);
    uint64_t offset = admin_arg_size(&c->request, "offset");
    int rc = ERR_INVALID;

    u = u ? u : mem_zalloc(sizeof *u);
    if (offset == 0)
        buf_clear(&u->text);
    if (offset == buf_len(&u->text) && (admin_arg_given(&c->request, "base64") || c->request.preview))
        rc = base64_decode(slice_str(arg(c, "base64")), STORE_SCRIPT_MAX - buf_len(&u->text), &u->text);
    if (rc == 0)
        return u;
    upload_free(u);
    admin_fail(c, rc, NULL, "%s",
               rc == ERR_TOOBIG ? "the script is larger than 1 MiB" : "a chunk of the script is missing or not base64");
    return NULL;
}

/* What would be a runtime error at this reference, or NULL. */
static const char *reference_problem(struct store_view *v, const struct script_owner *owner,
                                     const struct sieve_reference *r)
{
    const struct script_owner cluster = {.kind = SCRIPT_OWNER_CLUSTER};
    bool is_user = owner->kind == SCRIPT_OWNER_ACCOUNT;
    struct store_sieve s;
    struct store_script script;

    if (r->variable || r->optional || (!is_user && !r->global))
        return NULL;
    if (r->kind != SIEVE_REFERENCE_INCLUDE)
        return sieve_forward_denied(v, r->value);
    (void)store_sieve_get(v, r->global ? &cluster : owner, &s);
    return store_script_find(&s, r->value, &script) == 0 ? NULL : "the included script does not exist yet";
}

static bool mailbox_accepts(void *arg_, struct slice name)
{
    struct upload *u = arg_;
    return sieve_mailbox_accepts(u->view, u->target.owner.id.account, name);
}

static void warning_add(void *arg_, uint32_t line, const char *text)
{
    struct upload *u = arg_;
    if (text && json_array_size(u->warnings) < SIEVE_WARNINGS_MAX)
        json_array_append_new(u->warnings, json_sprintf("Warning: line %u: %s.", line, text));
}

static void compile_work(struct compute_job *job)
{
    struct upload *u = container_of(job, struct upload, job);
    const struct script_owner *owner = &u->target.owner.id;
    struct sieve_script *script;
    size_t count;

    u->status = sieve_compile(buf_slice(&u->text), &script, &u->error);
    if (u->status == 0 && store_view_open(u->call->host->services->store, &u->view) == 0) {
        const struct sieve_reference *references = sieve_script_references(script, &count);
        bool is_user = owner->kind == SCRIPT_OWNER_ACCOUNT;
        u->warnings = json_array();
        for (size_t i = 0; i < count && json_array_size(u->warnings) < SIEVE_WARNINGS_MAX; i++)
            warning_add(u, references[i].line, reference_problem(u->view, owner, &references[i]));
        sieve_script_warn(script, &(struct sieve_upload){u, is_user ? mailbox_accepts : NULL, warning_add,
                                                         sieve_redirects_max(u->view)});
        store_view_close(&u->view);
    }
    sieve_script_unref(&script);
}

static void compile_done(struct task *t)
{
    struct upload *u = container_of(t, struct upload, job.task);
    struct admin_call *c = u->call;
    Merlion__ScriptOwner owner = script_owner_encode(&u->target.owner);
    COMMAND(ScriptPut, script_put, SCRIPT_PUT);

    op.owner = &owner;
    op.name = u->target.name;
    op.text = (ProtobufCBinaryData){buf_len(&u->text), (uint8_t *)buf_slice(&u->text).p};
    op.role = (Merlion__ScriptRole)u->target.role;
    op.only_if_absent = admin_arg_bool(&c->request, "if_absent");
    json_object_set(admin_result(c), "notes", u->warnings);
    c->after = script_report;
    if (u->status != 0)
        admin_fail(c, u->status, NULL, "%s:%u:%u: %s", arg(c, "file"), u->error.line, u->error.column, u->error.text);
    else
        admin_propose(c, &command, "owner", LIST_HINT);
    upload_free(u);
}

static void put_now(struct admin_call *c)
{
    struct upload *u = chunk_take(c);
    if (!u || !target_take(c, admin_arg_bool(&c->request, "activate"), &u->target)) {
        upload_free(u);
        return;
    }
    u->call = c;
    u->job = (struct compute_job){.task.run = compile_done, .home = &c->host->loop->queue, .work = compile_work};
    compute_submit(c->host->services->compute, &u->job);
}

static void put(struct admin_call *c)
{
    if (!admin_arg_given(&c->request, "step")) {
        admin_synced(c, put_now);
        return;
    }
    struct upload *u = chunk_take(c);
    if (!u)
        return;
    admin_keep(c, u, upload_free);
    admin_ok(c, NULL);
}

/* ---- activate, deactivate and delete ---- */

static void deactivation_report(struct admin_call *c, json_t *data)
{
    const char *role = admin_arg_bool(&c->request, "before")  ? "before"
                       : admin_arg_bool(&c->request, "after") ? "after"
                                                              : "active";
    admin_note(data, json_sprintf("%s has no %s script now.", arg(c, "owner"), role));
}

static void activate(struct admin_call *c)
{
    COMMAND(ScriptActivate, script_activate, SCRIPT_ACTIVATE);
    struct target t;

    if (!target_take(c, true, &t))
        return;
    Merlion__ScriptOwner owner = script_owner_encode(&t.owner);
    op.owner = &owner;
    op.name = t.name;
    op.role = (Merlion__ScriptRole)t.role;
    c->after = t.name[0] ? script_report : deactivation_report;
    admin_propose(c, &command, "owner", LIST_HINT);
}

static void global_deletion_report(struct admin_call *, json_t *data)
{
    admin_note(data,
               json_string("A script that includes it without :optional now fails, and later scripts do not run."));
}

static void sieve_delete(struct admin_call *c)
{
    COMMAND(ScriptDelete, script_delete, SCRIPT_DELETE);
    struct target t;

    if (!target_take(c, false, &t))
        return;
    Merlion__ScriptOwner owner = script_owner_encode(&t.owner);
    op.owner = &owner;
    op.name = t.name;
    op.even_active = admin_arg_bool(&c->request, "force");
    c->after = owner.cluster ? global_deletion_report : NULL;
    admin_propose(c, &command, "owner", LIST_HINT "; an active script requires --force");
}

static void offline_only(struct admin_call *c)
{
    admin_fail(c, ERR_INVALID, "use mailctl", "%s runs in mailctl, not on a node", c->request.verb->name);
}

/* ---- user show ---- */

static void note_add(json_t *data, const char *label, struct slice text)
{
    admin_note(data, json_sprintf("%s%.*s", label, (int)text.n, (const char *)text.p));
}

void admin_sieve_summarize(const struct admin_call *c, struct store_view *v, uint64_t account, json_t *data)
{
    struct store_sieve s;
    struct store_vacation vacation;
    struct store_forward forward;
    AUTO_BUF text = {};

    (void)store_sieve_get(v, &(struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = account}, &s);
    json_object_update_new(data, json_pack("{s:n, s:n, s:n}", "script", "vacation", "forward"));
    if (s.active.version) {
        json_object_set_new(data, "script", admin_text(s.active.name));
        note_add(data, "Active Sieve script: ", s.active.name);
    }
    if (s.vacation && store_vacation_get(v, s.vacation, &vacation) == 0) {
        const char *state = vacation_state(&vacation, admin_now_ms(c));
        json_object_set_new(data, "vacation", json_string(state));
        buf_append_str(&text, state);
        vacation_period_describe(&vacation, &text);
        note_add(data, "Vacation reply: ", buf_slice(&text));
    }
    if (s.forward && store_forward_get(v, s.forward, &forward) == 0) {
        json_object_set_new(data, "forward", admin_texts(forward.targets));
        buf_clear(&text);
        forward_describe(&forward, &text);
        note_add(data, "Forward: ", buf_slice(&text));
    }
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define SIEVE_OWNER {"owner", ADMIN_STRING, REQUIRED, .idn = true, .help = SIEVE_OWNER_HELP}
#define SIEVE_NAME {"name", ADMIN_STRING, REQUIRED, .help = "the name of the script"}
#define SIEVE_REDIRECTS {"max_redirects", ADMIN_COUNT, .help = "the value of the cluster's setting `sieve.max_redirects` (default 4)"}
#define SIEVE_FILE_HELP "the script file, or - for standard input"

ADMIN_OPERATION(sieve_list, 700, list,
    .name = "sieve list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List Sieve scripts",
    .about = "ROLE is `active` for a user's active script, and `before` or `after` for a script of a domain or the "
             "cluster that runs before or after it. A script with the role `none` runs only if another includes it.",
    .manual = "guide/sieve.md",
    .examples = "mailctl sieve list\nmailctl sieve list ann@example.org\nmailctl sieve list cluster\n",
    .args = {{"owner", ADMIN_STRING, .positional = true, .idn = true,
              .help = "only this owner: " SIEVE_OWNER_HELP}, AFTER},
    .rows = "scripts",
    .columns = {{"owner", "OWNER", ADMIN_TEXT},
                {"name", "NAME", ADMIN_TEXT},
                {"role", "ROLE", ADMIN_TEXT},
                {"size", "SIZE", ADMIN_BYTES},
                {"modified_ms", "MODIFIED", ADMIN_TIME}},
    .route = {"GET", "/sieve", "{scripts:[{owner, name, role, size:int, modified_ms:int}], after?}"},
    .access = {.roles = DOMAIN_ADMIN | AUDITOR | USER, .flags = RULE_FILTERED, ARGS(ARG("owner", OWNER)),
               .free = "after"})

/* A script is larger than a request or an answer, so it travels as base64 in chunks of ADMIN_SCRIPT_CHUNK bytes.
 * Result: {owner, name, role, size, version, base64} for the chunk at `offset`. */
ADMIN_OPERATION(sieve_get, 710, get,
    .name = "sieve get",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "Print a Sieve script",
    .about = "Writes the script to standard output, byte for byte. On a terminal, control characters are escaped. "
             "With --json, the script is in `text`, or in `base64` if it is not valid UTF-8.",
    .manual = "guide/sieve.md",
    .examples = "mailctl sieve get ann@example.org\nmailctl sieve get cluster policy >policy.sieve\n",
    .args = {SIEVE_OWNER,
             {"name", ADMIN_STRING, .positional = true, .help = "the name of the script (default: the active one)"},
             {"offset", ADMIN_COUNT, .inner = true, .help = "where the chunk starts"}},
    .done = "",
    .access = {.roles = DOMAIN_ADMIN | USER, .flags = RULE_CONTENT, ARGS(ARG("owner", OWNER)), .free = "name offset"})

/* All chunks but the last have step "text", and `offset` counts the bytes that were sent before on this connection. */
ADMIN_OPERATION(sieve_put, 720, put,
    .name = "sieve put",
    .summary = "Add or replace a Sieve script",
    .about = "The script must compile, and can have up to 1 MiB. It is stored byte for byte, except that UTF-16 is "
             "converted to UTF-8. A replaced script keeps its role. A new one does not run until it is activated.\n\n"
             "Any script can include a script of the cluster with `include :global`.",
    .manual = "guide/sieve.md",
    .examples = "mailctl sieve put ann@example.org rules rules.sieve --activate\n"
                "mailctl sieve put example.org policy policy.sieve --before\n"
                "mailctl sieve put cluster lists - <lists.sieve\n",
    .args = {SIEVE_OWNER,
             SIEVE_NAME,
             {"file", ADMIN_STRING, REQUIRED, .help = SIEVE_FILE_HELP},
             {"activate", ADMIN_BOOL, .help = "for a user: make it the active script"},
             {"before", ADMIN_BOOL, .help = "for a domain or the cluster: run it before users' scripts"},
             {"after", ADMIN_BOOL, .help = "for a domain or the cluster: run it after users' scripts"},
             {"if_absent", ADMIN_BOOL, .help = "do not replace a script, or take the role from another one"},
             {"step", ADMIN_STRING, .inner = true, .choices = "text", .help = "more chunks follow"},
             {"offset", ADMIN_COUNT, .inner = true, .help = "where the chunk starts"},
             {"base64", ADMIN_STRING, .inner = true, .empty_ok = true, .help = "a chunk of the script"}},
    .destroys = "the text of the script that it replaces",
    .preview = PREVIEW(script),
    .done = "",
    .access = {.roles = DOMAIN_ADMIN | USER, .flags = RULE_SENSITIVE, ARGS(ARG("owner", OWNER)),
               .free = "name file activate before after if_absent step offset base64"})

ADMIN_OPERATION(sieve_activate, 730, activate,
    .name = "sieve activate",
    .barrier = BARRIER_REQUIRED,
    .summary = "Make a Sieve script run on incoming mail",
    .about = "A user has one active script. A domain and the cluster each have one script that runs before it, and one "
             "that runs after it. The script that had the role is kept, but no longer runs.",
    .manual = "guide/sieve.md",
    .examples = "mailctl sieve activate ann@example.org rules\nmailctl sieve activate cluster policy --before\n",
    .args = {SIEVE_OWNER,
             SIEVE_NAME,
             {"before", ADMIN_BOOL, .help = "for a domain or the cluster: run it before users' scripts"},
             {"after", ADMIN_BOOL, .help = "for a domain or the cluster: run it after users' scripts"}},
    .destroys = NOTHING,
    .done = "",
    .route = {"PUT", "/sieve/{owner}/active", "{owner, id?:int, name, role, size:int}"},
    .access = {.roles = DOMAIN_ADMIN | USER, .flags = RULE_SENSITIVE, ARGS(ARG("owner", OWNER)),
               .free = "name before after"})

ADMIN_OPERATION(sieve_deactivate, 740, activate,
    .name = "sieve deactivate",
    .barrier = BARRIER_REQUIRED,
    .summary = "Stop running a Sieve script, but keep it",
    .about = "",
    .manual = "guide/sieve.md",
    .examples = "mailctl sieve deactivate ann@example.org\nmailctl sieve deactivate example.org --before\n",
    .args = {SIEVE_OWNER,
             {"before", ADMIN_BOOL, .help = "for a domain or the cluster: the script that runs before users' scripts"},
             {"after", ADMIN_BOOL, .help = "for a domain or the cluster: the script that runs after them"}},
    .destroys = NOTHING,
    .done = "",
    .route = {"DELETE", "/sieve/{owner}/active", "{owner, id?:int}"},
    .access = {.roles = DOMAIN_ADMIN | USER, ARGS(ARG("owner", OWNER)), .free = "before after"})

ADMIN_OPERATION(sieve_delete, 750, sieve_delete,
    .name = "sieve delete",
    .barrier = BARRIER_REQUIRED,
    .summary = "Delete a Sieve script",
    .about = "A script that is active, or runs before or after users' scripts, is deleted only with --force.",
    .manual = "guide/sieve.md",
    .examples = "mailctl sieve delete ann@example.org rules\n",
    .args = {SIEVE_OWNER, SIEVE_NAME, {"force", ADMIN_BOOL, .help = "delete the script even if it is active"}},
    .destroys = "the script",
    .done = "Deleted the script.\n",
    .route = {"DELETE", "/sieve/{owner}/scripts/{name}", "{owner, id?:int}"},
    .access = {.roles = DOMAIN_ADMIN | USER, ARGS(ARG("owner", OWNER)), .free = "name force"})

ADMIN_OPERATION(sieve_check, 760, offline_only,
    .name = "sieve check",
    .looks = true,
    .summary = "Check that a Sieve script compiles",
    .about = "Reports the first error with its line and column, and exits with status 2. Included scripts are not "
             "checked. The command needs no running node.",
    .manual = "guide/sieve.md",
    .examples = "mailctl sieve check rules.sieve\n",
    .args = {{"file", ADMIN_STRING, REQUIRED, .help = SIEVE_FILE_HELP}, SIEVE_REDIRECTS},
    .done = "",
    .access = {.flags = RULE_LOCAL})

ADMIN_OPERATION(sieve_test, 770, offline_only,
    .name = "sieve test",
    .looks = true,
    .summary = "Show what a Sieve script would do with a message",
    .about = "Prints each action with the line that caused it. Nothing is stored or sent, and the command needs no "
             "running node. It therefore knows no aliases or earlier mail, and `duplicate` is always false. Dates without :zone "
             "are in the zone of --time-zone, or else of the setting time_zone if the local socket answers, or else in UTC.\n\n"
             "The exit status is 2 if the script does not compile, and 1 after a runtime error.",
    .manual = "guide/sieve.md",
    .examples = "mailctl sieve test rules.sieve message.eml --from bob@example.com --to ann+lists@example.org\n"
                "mailctl sieve get ann@example.org | mailctl sieve test - message.eml --json\n",
    .args = {{"script", ADMIN_STRING, REQUIRED, .help = SIEVE_FILE_HELP},
             {"message", ADMIN_STRING, REQUIRED, .help = "the message file, or - for standard input"},
             {"from", ADMIN_STRING, .empty_ok = true,
              .help = "the envelope sender; '' is the null sender (default: Return-Path, Sender or From)"},
             {"to", ADMIN_STRING, .help = "the envelope recipient (default: Delivered-To or To)"},
             {"delimiter", ADMIN_STRING, .help = "the cluster's `recipient_delimiter` (default: +)"},
             {"mailbox", ADMIN_LIST, .help = "a mailbox that `mailboxexists` finds besides INBOX; can be repeated"},
             {"spam", ADMIN_COUNT, .help = "the result of `spamtest :percent`, from 0 to 100 (default: not tested)"},
             {"personal", ADMIN_STRING,
              .help = "the directory with NAME.sieve files for `include` (default: that of the script)"},
             {"global", ADMIN_STRING, .help = "the same for `include :global`"},
             SIEVE_REDIRECTS},
    .done = "",
    .access = {.flags = RULE_LOCAL})
