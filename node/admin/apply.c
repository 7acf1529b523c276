/* mailctl apply, user import and export. What a file declares comes in pieces over one connection, which keeps it until it is done. */
#include "node/admin/apply.h"

#include "node/admin/apply_import.h"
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

static void lines_answer(struct admin_call *c, struct apply *a)
{
    struct slice rest = buf_slice(&a->out), piece = slice_first(rest, PIECE_MAX);
    while (piece.n < rest.n && piece.n > 0 && piece.p[piece.n - 1] != '\n')
        piece.n--;
    if (piece.n == 0) /* a longer line, such as a script, is split between characters */
        piece = slice_first(rest, PIECE_MAX);
    while (piece.n < rest.n && (rest.p[piece.n] & 0xc0) == 0x80)
        piece.n--;
    json_t *data = json_pack("{s:o, s:b}", "text", json_stringn_nocheck(piece.n ? (const char *)piece.p : "", piece.n),
                             "more", piece.n < rest.n);
    buf_consume(&a->out, piece.n);
    keep(c, a);
    admin_ok(c, data);
}

/* ---- the plan, and an export: both read much, behind all other work ---- */

struct flow {
    struct compute_job job;
    struct admin_call *call;
    struct apply *a;
    int status;
};

static void flow_begin(struct admin_call *c, struct apply *a, void (*work)(struct compute_job *job),
                       void (*done)(struct task *t))
{
    struct flow *f = mem_zalloc(sizeof *f);
    *f = (struct flow){.job = {.task.run = done, .home = &c->host->loop->queue, .work = work}, .call = c, .a = a};
    compute_submit(c->host->services->behind, &f->job);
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
            admin_fail(f->call, f->status, NULL, "cannot read the metadata store: %s", err_text(f->status));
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
    apply_read(f->a);
    if (f->a->error_n > 0 || (f->status = view_open(f, &v)) != 0)
        return;
    if (f->a->importer)
        apply_import_reach_check(f->a, v);
    if (f->a->error_n == 0)
        apply_plan(f->a, v, f->call->host->services->replication);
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
    struct buf b = {0};
    char users[64];
    snprintf(users, sizeof users, "with %llu messages", (unsigned long long)a->gone_messages);
    size_t gone = a->changes[APPLY_USER_REMOVE].n;
    removal_add(&b, gone, "user", "users");
    if (gone)
        buf_printf(&b, " %s", users);
    removal_add(&b, a->changes[APPLY_ALIAS_REMOVE].n, "alias", "aliases");
    removal_add(&b, a->changes[APPLY_DOMAIN_ALIAS_REMOVE].n, "domain alias", "domain aliases");
    removal_add(&b, a->changes[APPLY_DOMAIN_REMOVE].n, "domain", "domains");
    for (void *at = json_object_iter(a->pruned); at; at = json_object_iter_next(a->pruned, at)) {
        char plural[64];
        snprintf(plural, sizeof plural, "%ss", json_object_iter_key(at));
        removal_add(&b, (size_t)json_integer_value(json_object_iter_value(at)), json_object_iter_key(at), plural);
    }
    if (a->released)
        buf_printf(&b, "%s the legal hold on %zu %s", buf_len(&b) ? ", and release" : "Release", a->released,
                   a->released == 1 ? "user" : "users");
    buf_append_str(&b, buf_len(&b) ? "?" : "");
    json_t *text = buf_len(&b) ? json_stringn((const char *)buf_slice(&b).p, buf_len(&b)) : json_null();
    buf_close(&b);
    return text;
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
    *lines = (struct buf){0};
    buf_clear(&a->errors);
    buf_clear(&a->shown);
    json_t *data = json_pack("{s:I, s:I, s:b, s:o}", "changes", (json_int_t)apply_count(a), "wrong",
                             (json_int_t)a->error_n, "passwords", apply_makes_passwords(a), "question", question(a));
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
    a->prune = a->prune_users || admin_arg_bool(&c->request, "prune");
    a->importer = strcmp(c->request.verb->name, "user import") == 0 ? &c->principal : NULL;
    flow_begin(c, a, plan_work, plan_done);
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
    a->planned = false;
    keep(c, a);
    admin_ok(c, data);
}

static void step_take(struct admin_call *c, const char *step, struct apply *a)
{
    if (strcmp(step, "lines") == 0) {
        lines_answer(c, a);
    } else if (!a->planned || (strcmp(step, "run") == 0 && apply_makes_passwords(a))) {
        apply_free(a);
        admin_fail(c, ERR_CONFLICT, NULL,
                   "steps out of order: plan the file, fetch the generated passwords, then run the plan");
    } else if (strcmp(step, "run") == 0) {
        apply_run(c, a, run_done);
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

static void export_work(struct compute_job *job)
{
    struct flow *f = container_of(job, struct flow, job);
    struct store_view *v;
    if ((f->status = view_open(f, &v)) != 0)
        return;
    apply_write(f->a, v, admin_arg_bool(&f->call->request, "hashes"));
    store_view_close(&v);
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
    flow_begin(c, apply_new("export"), export_work, export_done);
}

static void export(struct admin_call *c)
{
    struct apply *a = admin_arg_bool(&c->request, "more") ? admin_kept_take(c, kept_free) : NULL;
    if (a)
        lines_answer(c, a);
    else
        admin_synced(c, export_now);
}

const struct admin_handler_entry admin_apply_handlers[] = {
    {"apply", apply}, {"user import", apply}, {"export", export}, {NULL, NULL}};
