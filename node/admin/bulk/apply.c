/* mailctl apply, user import and export. What a file declares comes in pieces over one connection, which keeps it until it is done. */
#include "node/admin/bulk/apply.h"

#include "base/json.h"
#include "base/utf8.h"
#include "node/admin/accounts/rooms.h"
#include "node/admin/bulk/apply_import.h"
#include "node/admin/bulk/apply_record.h"
#include "node/admin/steps.h"
#include "base/spool.h"
#include "protocol/admin/result.h"
#include "store/domains.h"

#include <stdio.h>

enum { TEXT_MAX = 256 << 20 /* millions of users */, PIECE_MAX = 128 * 1024 };

static void kept_free(void *a)
{
    apply_free(a);
}

static void keep(struct admin_call *c, struct apply *a)
{
    admin_keep(c, a, kept_free);
}

/* The file that comes in; what was planned before is over. */
static struct apply *incoming(struct admin_call *c, struct apply *a)
{
    if (a && !a->planned && a->items.n == 0 && !a->cluster && buf_len(&a->lines) == 0)
        return a;
    apply_free(a);
    return apply_new(admin_arg_string(&c->request, "file"));
}

/* ---- lines, in pieces ---- */

static struct slice piece_next(const struct apply *a)
{
    struct slice rest = buf_slice(&a->out), piece = slice_first(rest, PIECE_MAX);
    while (piece.n < rest.n && piece.n > 0 && piece.p[piece.n - 1] != '\n')
        piece.n--;
    if (piece.n == 0) /* a longer line, such as a script, is split between characters */
        piece = utf8_cut(rest, PIECE_MAX);
    return piece;
}

/* Takes the reference to value, which stands for the piece. */
static void piece_answer(struct admin_call *c, struct apply *a, struct slice piece, const char *key, json_t *value)
{
    size_t rest_n = buf_len(&a->out);
    json_t *data = json_pack("{s:o, s:b}", key, value, "more", piece.n < rest_n);
    if (a->spool) /* of this piece and all that follow */
        json_object_set_new(data, "size", json_integer((json_int_t)(rest_n + spool_unread(a->spool))));
    buf_consume(&a->out, piece.n);
    a->out_sent += piece.n;
    keep(c, a);
    admin_ok(c, data);
}

static void lines_answer(struct admin_call *c, struct apply *a)
{
    struct slice piece = piece_next(a);
    piece_answer(c, a, piece, "text", json_stringn_nocheck(piece.n ? (const char *)piece.p : "", piece.n));
}

static void records_answer(struct admin_call *c, struct apply *a)
{
    struct slice piece = piece_next(a);
    piece_answer(c, a, piece, "records", apply_records(a, a->out_sent, piece));
}

/* ---- the plan, and an export: both read much, behind all other work ---- */

struct flow {
    struct compute_job job;
    struct admin_call *call;
    struct apply *a;
    int status;
};

static void flow_begin(struct admin_call *c, struct apply *a, struct compute *pool,
                       void (*work)(struct compute_job *job), void (*done)(struct task *t))
{
    struct flow *f = mem_zalloc(sizeof *f);
    *f = (struct flow){.job = {.task.run = done, .home = &c->host->loop->queue, .work = work}, .call = c, .a = a};
    compute_submit(pool, &f->job);
}

/* NULL: the call has failed. */
static struct apply *flow_end(struct flow *f)
{
    struct apply *a = f->a;
    if (f->status) {
        if (f->status == ERR_CONFLICT)
            admin_fail(f->call, f->status, "see: mailctl domain alias list",
                       "a domain is being renamed: try again when that is complete");
        else
            admin_fail(f->call, f->status, NULL, "cannot read the %s: %s",
                       a->spool ? "export's temporary file" : "metadata store", err_text(f->status));
        apply_free(a);
        a = NULL;
    }
    mem_free(f);
    return a;
}

/* ERR_CONFLICT during a domain rename, when addresses have mixed spellings. */
static int view_open(const struct flow *f, struct store_view **v_r)
{
    struct store_domain_rename rename;
    int rc = store_view_open(f->call->host->services->store, v_r);
    if (rc || !store_domain_rename_get(*v_r, &rename))
        return rc;
    store_view_close(v_r);
    return ERR_CONFLICT;
}

static void plan_work(struct compute_job *job)
{
    struct flow *f = container_of(job, struct flow, job);
    struct store_view *v;
    if ((f->status = view_open(f, &v)) != 0)
        return;
    f->a->view = v;
    f->a->preview.now_ms = replication_clock_ms(f->call->host->services->replication);
    f->a->preview.author = f->call->principal.account;
    f->a->preview.client = f->call->address;
    apply_read(f->a);
    if (f->a->error_n == 0 && f->a->importer)
        apply_import_reach_check(f->a, v);
    if (f->a->error_n == 0)
        apply_plan(f->a, v, f->call->host->services->replication);
    f->a->view = NULL;
    store_view_close(&v);
    if (f->a->importer && f->a->planned)
        apply_import_authorize(f->a, f->call->host->services->store);
}

static void removal_add(struct buf *b, size_t n, const char *one, const char *many)
{
    if (n)
        buf_printf(b, "%s%zu %s", buf_len(b) ? ", " : "Remove ", n, n == 1 ? one : many);
}

/* What is asked before anything is removed, or may go by and by; null: nothing is. */
static json_t *question(const struct apply *a)
{
    AUTO_BUF b = {};
    char users[64];
    snprintf(users, sizeof users, "with %llu messages", (unsigned long long)a->gone_messages);
    size_t gone = a->changes[APPLY_USER_REMOVE].n;
    removal_add(&b, gone, "user", "users");
    if (gone)
        buf_printf(&b, " %s", users);
    removal_add(&b, a->changes[APPLY_ALIAS_REMOVE].n, "alias", "aliases");
    removal_add(&b, a->prune || a->prune_users ? a->changes[APPLY_SHARE_END].n : 0, "share", "shares");
    removal_add(&b, a->changes[APPLY_DOMAIN_ALIAS_REMOVE].n, "domain alias", "domain aliases");
    removal_add(&b, a->changes[APPLY_DOMAIN_REMOVE].n, "domain", "domains");
    JSON_EACH_MEMBER(key, value, a->pruned) {
        char plural[64];
        snprintf(plural, sizeof plural, "%ss", key);
        removal_add(&b, (size_t)json_integer_value(value), key, plural);
    }
    if (a->released)
        buf_printf(&b, "%s the legal hold on %zu %s", buf_len(&b) ? ", and release" : "Release", a->released,
                   a->released == 1 ? "user" : "users");
    buf_append_str(&b, buf_len(&b) ? "?" : "");
    if (a->changes[APPLY_DOMAIN_REMOVE].n + a->changes[APPLY_DOMAIN_ALIAS_REMOVE].n ||
        json_object_get(a->pruned, "script"))
        buf_append_str(&b, " This deletes scripts or DKIM keys. That cannot be undone.");
    return buf_len(&b) ? json_stringn((const char *)buf_slice(&b).p, buf_len(&b)) : json_null();
}

/* For the results of the plan and of the run. */
static void omissions_add(const struct apply *a, json_t *data)
{
    if (a->withheld > 0)
        admin_incomplete(data, json_sprintf("%zu withheld, because a file does not give access back without mailctl "
                                            "apply --restore-access.",
                                            a->withheld));
    if (a->ignored > 0)
        admin_incomplete(data, json_sprintf("%zu ignored: the list of changes gives each reason, such as a legal hold.",
                                            a->ignored));
}

static void plan_done(struct task *t)
{
    struct flow *f = container_of(t, struct flow, job.task);
    struct admin_call *c = f->call;
    struct apply *a = flow_end(f);
    if (!a)
        return;
    a->importer = NULL;
    struct buf *lines = a->error_n ? &a->errors : &a->shown;
    buf_wipe(&a->out);
    a->out = *lines;
    a->out_sent = 0;
    *lines = (struct buf){0};
    buf_clear(&a->errors);
    buf_clear(&a->shown);
    json_t *data = json_pack("{s:I, s:I, s:b, s:o}", "changes", (json_int_t)apply_count(a), "wrong",
                             (json_int_t)a->error_n, "passwords", apply_makes_passwords(a), "question", question(a));
    json_object_set_new(data, "preview", preview_finish(&a->preview));
    if (a->error_n > 0) {
        buf_close(&a->headings);
        json_object_set(data, "error_details", a->error_details);
    }
    if (a->withheld > 0)
        json_object_set_new(data, "withheld", json_integer((json_int_t)a->withheld));
    omissions_add(a, data);
    if (a->passwords_kept > 0)
        json_object_set_new(data, "passwords_kept", json_integer((json_int_t)a->passwords_kept));
    keep(c, a);
    admin_ok(c, data);
}

static void plan_now(struct admin_call *c)
{
    struct apply *a = incoming(c, admin_kept_take(c, kept_free));
    a->prune_users = admin_arg_given(&c->request, "prune_users");
    a->users_max = admin_arg_size(&c->request, "prune_users");
    a->prune = admin_arg_bool(&c->request, "prune");
    a->restores_access = admin_arg_bool(&c->request, "restore_access");
    a->importer = strcmp(c->request.verb->name, "user import") == 0 ? &c->principal : NULL;
    flow_begin(c, a, c->host->services->behind, plan_work, plan_done);
}

/* ---- steps ---- */

static void text_take(struct admin_call *c, struct apply *a)
{
    struct slice text = slice_str(admin_arg_given(&c->request, "text") ? admin_arg_string(&c->request, "text") : "");
    a = incoming(c, a);
    if (buf_len(&a->text) + text.n > TEXT_MAX) {
        apply_free(a);
        admin_fail(c, ERR_TOOBIG, "split the file and apply each part", "the file is larger than %d MB",
                   TEXT_MAX >> 20);
        return;
    }
    buf_append_slice(&a->text, text);
    keep(c, a);
    admin_ok(c, NULL);
}

static void run_done(struct admin_call *c, struct apply *a, int stopped)
{
    size_t changes = apply_count(a);
    if (stopped) {
        admin_fail(c, stopped, "run the command again to resume", "stopped after %zu of %zu changes: %s", a->made,
                   changes, err_text(stopped));
        apply_free(a);
        return;
    }
    buf_append_slice(&a->out, buf_slice(&a->errors));
    json_t *data = json_pack("{s:I, s:I, s:I}", "made", (json_int_t)a->made, "changes", (json_int_t)changes, "wrong",
                             (json_int_t)a->error_n);
    omissions_add(a, data);
    if (a->changes[APPLY_USER_REMOVE].n > 0)
        admin_note(data, json_string("To undo a removal while mailctl user removed list shows the user: mailctl user "
                                     "reinstate ADDRESS"));
    a->planned = false;
    keep(c, a);
    admin_ok(c, data);
}

/* Rooms decline their bookings first, while the organizers' addresses still exist. */
ADMIN_COROUTINE(plan_run)
{
    struct apply *a = admin_kept_take(c, kept_free);
    const struct apply_list *gone = &a->changes[APPLY_USER_REMOVE];
    for (size_t i = 0; i < gone->n && c->client; i++) {
        if (gone->at[i]->is_room && !room_vacate(c, gone->at[i]->name)) {
            apply_free(a);
            return;
        }
    }
    apply_run(c, a, run_done);
}

static void step_take(struct admin_call *c, const char *step, struct apply *a)
{
    if (strcmp(step, "lines") == 0) {
        lines_answer(c, a);
    } else if (strcmp(step, "records") == 0) {
        records_answer(c, a);
    } else if (!a->planned || (strcmp(step, "run") == 0 && apply_makes_passwords(a))) {
        apply_free(a);
        admin_fail(c, ERR_CONFLICT, NULL,
                   "steps out of order: plan the file, fetch the generated passwords, then run the plan");
    } else if (strcmp(step, "run") == 0) {
        keep(c, a);
        plan_run(c);
    } else {
        apply_passwords_make(a);
        lines_answer(c, a);
    }
}

static void apply(struct admin_call *c)
{
    const char *step = admin_arg_string(&c->request, "step");
    if (strcmp(step, "plan") == 0) {
        admin_synced(c, plan_now);
        return;
    }
    struct apply *a = admin_kept_take(c, kept_free);
    if (strcmp(step, "text") == 0)
        text_take(c, a);
    else if (a)
        step_take(c, step, a);
    else
        admin_fail(c, ERR_CONFLICT, NULL, "there is no plan");
}

/* ---- export ---- */

/* One byte more than a piece tells lines_answer that another one follows. */
static void piece_work(struct compute_job *job)
{
    struct flow *f = container_of(job, struct flow, job);
    f->status = spool_read(f->a->spool, PIECE_MAX + 1 - buf_len(&f->a->out), &f->a->out);
}

/* The export shows one state, and a slow client holds neither the view nor the memory for all of it. */
static void export_work(struct compute_job *job)
{
    struct flow *f = container_of(job, struct flow, job);
    const struct config *config = f->call->host->config;
    struct store_view *v;
    if ((f->status = view_open(f, &v)) != 0)
        return;
    f->a->spool = spool_new(config->data, 2 * config->disk_reserve);
    apply_write(f->a, v, admin_arg_bool(&f->call->request, "hashes"));
    store_view_close(&v);
    piece_work(job);
}

static void export_done(struct task *t)
{
    struct flow *f = container_of(t, struct flow, job.task);
    struct admin_call *c = f->call;
    struct apply *a = flow_end(f);
    if (a)
        lines_answer(c, a);
}

static void export_now(struct admin_call *c)
{
    flow_begin(c, apply_new("export"), c->host->services->behind, export_work, export_done);
}

static void export(struct admin_call *c)
{
    struct apply *a = admin_arg_bool(&c->request, "more") ? admin_kept_take(c, kept_free) : NULL;
    if (a && a->spool)
        flow_begin(c, a, c->host->services->compute, piece_work, export_done);
    else if (a)
        lines_answer(c, a);
    else
        admin_synced(c, export_now);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

/* apply_import.h checks what the principal may do with each line. The steps are those of `apply`. In place of `lines` after a plan,
 * `records` returns a piece of the changes as {records, more}: see apply_record.h. */
ADMIN_OPERATION(user_import, 550, apply,
    .name = "user import",
    .audit = AUDIT_IMPORT, .fails_if = "wrong",
    .summary = "Add and update users and aliases from a CSV file",
    .about = "Works like `mailctl apply` with a CSV table, but can change only users and aliases, so domain "
             "administrators may run it for their domains. The header line names the columns: `user`, `name`, "
             "`password`, `hash` and `quota`, or `alias` and `targets`.\n\n"
             "It also reads the user exports of Microsoft 365 and Google Workspace, and Dovecot's passwd-file.\n\n"
             "An invalid row stops the whole import, unless --skip-invalid is given. An alias that two rows claim always "
             "stops it. Existing users keep their passwords. A new user "
             "without a password or hash gets a generated password, which is shown only once.\n\n"
             "To copy mail from another server, see `mailctl migration start`.",
    .manual = "guide/http-api.md",
    .examples = "mailctl user import users.csv --preview\nmailctl user import users.csv --passwords new-passwords\n",
    .args = {{"file", ADMIN_STRING, REQUIRED, .help = "the CSV file, or - for standard input"},
             {"dry_run", ADMIN_BOOL, .help = "show what would change, and change nothing"},
             {"passwords", ADMIN_STRING, .help = "append generated passwords to this file"},
             {"skip_invalid", ADMIN_BOOL, .help = "import the valid rows, list the others, and exit with 1 if there are any"},
             {"step", ADMIN_STRING, .inner = true, .required = true, .choices = "text plan lines records passwords run",
              .help = "the step to perform"},
             {"text", ADMIN_PASSWORD, .inner = true, .empty_ok = true, .help = "a chunk of the file"}},
    .destroys = NOTHING,
    .done = "",
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_FILTERED, .free = "file dry_run step text"})

/* The steps come in this order, over one connection. `text`: no result. `plan`: {changes, wrong, passwords,
 * question, preview}, and where they apply, withheld, passwords_kept and error_details. `passwords`. `run`: {made, changes, wrong}.
 * After each of the last three, `lines` returns a piece of what it has to say, as {text, more}; of a plan, its changes
 * or its errors. */
ADMIN_OPERATION(apply, 1630, apply,
    .name = "apply",
    .audit = AUDIT_IMPORT, .fails_if = "wrong",
    .summary = "Provision domains, users, aliases and settings from a file",
    .about =
        "The file has one JSON object per line. Empty lines and lines that start with # are ignored. `mailctl export` "
        "writes such a file, and `/usr/share/merlion/accounts` is a commented example.\n\n"
        "    {\"domain\": \"example.org\", \"catch_all\": \"none\"}\n"
        "    {\"user\": \"ann@example.org\", \"quota\": \"10G\", \"state\": \"active\"}\n"
        "    {\"alias\": \"info@example.org\", \"targets\": [\"ann@example.org\"]}\n"
        "    {\"share\": \"ann@example.org\", \"members\": {\"bob@example.org\": \"all send-as\"}}\n"
        "    {\"setting\": \"postmaster\", \"value\": \"ann@example.org\"}\n"
        "    {\"script\": \"rules\", \"owner\": \"ann@example.org\", \"text\": \"keep;\"}\n"
        "    {\"vacation\": \"ann@example.org\", \"text\": \"Away.\", \"until\": \"2027-01-08\"}\n"
        "    {\"forward\": \"ann@example.org\", \"targets\": [\"bob@example.org\"]}\n"
        "    {\"grant\": \"bob@example.org\", \"role\": \"helpdesk\", \"domains\": [\"example.org\"]}\n\n"
        "Each line names one of these, and can have the following fields. Whatever a line omits is left unchanged, "
        "except that a vacation line is the whole reply.\n\n"
        "  catch_all  domain: the address that gets mail for unknown users, or `\"none\"`\n"
        "  alias_of   domain: the domain that it is a domain alias of\n"
        "  quota      user: a size such as `\"10G\"`, or `\"0\"` for no limit\n"
        "  messages   user: the message limit, or `\"default\"`\n"
        "  state      user: `\"active\"`, `\"no-sending\"`, `\"no-login\"` (mail is still accepted) or `\"locked\"`\n"
        "  retention  user: days for which deleted mail is retained, or `\"default\"`\n"
        "  expire     cluster, domain, user: days by mailbox, as in `mailctl expire set`: `{\"Trash\": 30}`\n"
        "  held       user: `true` for legal hold\n"
        "  password   new user: the password\n"
        "  hash       new user: a password hash from `mailctl export --hashes`, or from Dovecot\n"
        "  targets    alias, forward: a list of addresses, which replaces the existing one; `[]` removes a forward\n"
        "  members    share: the members and their rights, which replace the existing ones: `all` or `read`, "
        "optionally with `send-as` and `common-seen` as in `mailctl share add`\n"
        "  value      setting: as in `mailctl settings set`\n"
        "  blocked    user: `true` adds a new user as `\"no-login\"`, and leaves an existing one unchanged\n"
        "  proxy_addresses  user: like `aliases`, but addresses outside the local domains are ignored\n"
        "  owner      script: a user's address, a domain, or `\"cluster\"`\n"
        "  role       script: `\"active\"` (user), `\"before\"` or `\"after\"` (domain, cluster), or `\"none\"`; "
        "grant: as in `mailctl role grant`, or `\"none\"`\n"
        "  domains    grant: the domains to which the role is confined (default: all)\n"
        "  company    domain: as in `mailctl domain branding`; so is `logo`, in base64\n"
        "  pool       domain, user, alias: as in `mailctl pool assign`\n"
        "  text       script: its source, or `base64` if that is not UTF-8; vacation: the reply, or `\"\"` to remove it\n"
        "  subject    vacation: as in `mailctl user vacation`; so are `from`, `until` and `interval`\n"
        "  keep       forward: `true` to also deliver the mail to the user\n"
        "  set_by     vacation, forward: `\"user\"` for the limits of the user's own script (default: `\"operator\"`)\n\n"
        "The file can also be a CSV table, as a spreadsheet saves it. Its header line names the columns: `user`, "
        "`password`, `hash` and `quota`, or `alias` and `targets`. Other columns are ignored, with a note. The user "
        "exports of Microsoft 365 and Google Workspace, and cPanel's `DOMAIN/shadow`, are read as they are.\n\n"
        "Existing users keep their passwords. A new user without a password or hash gets a generated password, which "
        "is shown only once. --passwords instead appends `ADDRESS PASSWORD` lines to a file that only its owner can "
        "read. Passwords are written before the users are created, so none is lost; if a user appears there twice, "
        "the last line is the valid one.\n\n"
        "A file does not give access back, because it may be an old export. It lifts no lock, and brings back no password, "
        "app password, forward, redirecting script, share or role that was revoked, and no limit that has been tightened. "
        "The output names what is withheld (JSON: `withheld` counts it), the other changes are made, and the exit "
        "status is 1. To make these changes too, add --restore-access.\n\n"
        "All lines are validated before anything is changed. Errors are reported by file and line, with exit status "
        "2. The command is idempotent: you can repeat it at any time, and an interrupted run then resumes.\n\n"
        "Whatever is not in the file is kept, unless --prune or --prune-users is given. Both ask for confirmation, "
        "unless --yes is given. They remove only the kinds of things for which the file has a line, so a table of users "
        "leaves aliases, shares, forwards, roles and shared mailboxes alone. With --prune, a file that has both domains "
        "and users describes all kinds. Neither removes the scripts or the vacation reply of a user who stays.",
    .manual = "guide/users-and-quotas.md",
    .examples = "mailctl apply accounts --preview\nmailctl apply accounts --passwords new-passwords\n"
                "mailctl apply accounts --prune\n"
                "mailctl apply users.csv --preview\n",
    .args = {{"file", ADMIN_STRING, REQUIRED, .help = "the accounts file, or - for standard input"},
             {"dry_run", ADMIN_BOOL, .help = "show what would change, and change nothing"},
             {"prune", ADMIN_BOOL,
              .help = "remove aliases, domains, shares, forwards, roles, and scripts of domains and the cluster that are not in "
                      "the file, if it describes that kind"},
             {"prune_users", ADMIN_COUNT,
              .help = "also remove users that are not in the file, as `mailctl user remove` does; nothing is changed if there "
                      "are more than this many"},
             {"restore_access", ADMIN_BOOL, .help = "also lift locks, and give back what was revoked, where the file says so"},
             {"passwords", ADMIN_STRING, .help = "append generated passwords to this file"},
             {"step", ADMIN_STRING, .inner = true, .required = true, .choices = "text plan lines passwords run",
              .help = "the step to perform"},
             {"text", ADMIN_PASSWORD, .inner = true, .empty_ok = true, .help = "a chunk of the file"}},
    .destroys = "the scripts and DKIM keys of the domains that it removes, and the scripts that it prunes",
    .destroys_with = "prune",
    .done = "",
    .access = {.flags = RULE_SENSITIVE})

/* Result: {text, more}. With `more`, the next piece. */
ADMIN_OPERATION(export, 1640, export,
    .name = "export",
    .audit = AUDIT_FIRST | AUDIT_PAGED,
    .zones = ZONE_NEED_NONE,
    .looks = true,
    .summary = "Export domains, users, aliases and settings for apply",
    .about = "Writes the current state of everything that `mailctl apply` manages to standard output, including "
             "all Sieve scripts.\n\n"
             "With --hashes, another cluster can import the users with their passwords; protect that file like a "
             "password file. Smarthost passwords stay encrypted, and only this cluster can decrypt them.",
    .manual = "guide/users-and-quotas.md",
    .examples = "mailctl export >accounts\nmailctl export --hashes >accounts\n",
    .args = {{"hashes", ADMIN_BOOL, .help = "include password hashes"},
             {"more", ADMIN_BOOL, .inner = true, .help = "request the next chunk"}},
    .done = "",
    .access = {.flags = RULE_SENSITIVE})
