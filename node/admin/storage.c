/* Runs the `storage` commands, and implements those that only flip a switch of tiering. */
#include "node/admin/storage.h"

#include <stdarg.h>

enum { TICK_MS = 1000 };

/* ---- running a command ---- */

struct run {
    struct storage_command command;
    storage_work *work;
    struct admin_call *call;
    uv_timer_t timer;
    int status;
    struct err_detail e;
};

static void run_free(uv_handle_t *timer)
{
    mem_free(timer->data);
}

static void run_done(struct storage_job *job)
{
    struct run *r = container_of(job, struct run, command.job);
    if (r->status == 0) {
        admin_ok(r->call, r->command.answer);
    } else {
        json_decref(r->command.answer);
        admin_fail(r->call, r->status, r->command.hint, "%s", r->e.text[0] ? r->e.text : err_text(r->status));
    }
    uv_close((uv_handle_t *)&r->timer, run_free);
}

static void run_work(struct storage_job *job)
{
    struct run *r = container_of(job, struct run, command.job);
    r->status = r->work(&r->command, &r->e);
}

static void run_tick(uv_timer_t *timer)
{
    struct run *r = timer->data;
    const json_int_t total = (json_int_t)r->command.packs_total;
    if (!r->call->client ||
        (total && !admin_progress(r->call, json_pack("{s:s, s:I, s:I}", "what", "checking packs", "bodies",
                                                     (json_int_t)r->command.packs_checked, "total", total))))
        r->command.job.canceled = true;
}

void storage_command_start(struct admin_call *call, storage_work *work, json_t *answer)
{
    struct services *s = call->host->services;
    struct run *r = mem_alloc(sizeof *r);
    *r = (struct run){.command = {.job = {.work = run_work, .done = run_done, .home = &call->host->loop->queue},
                                  .services = s,
                                  .args = call->request.args,
                                  .answer = answer},
                      .work = work,
                      .call = call};
    const int rc = s->storage ? storage_job_start(s->storage, &r->command.job) : ERR_UNAVAILABLE;
    if (rc) {
        json_decref(answer);
        mem_free(r);
        admin_fail(call, rc, "try again",
                   rc == ERR_BUSY ? "too many storage commands are running on this node"
                                  : "this node is starting or stopping");
        return;
    }
    uv_timer_init(&call->host->loop->uv, &r->timer);
    r->timer.data = r;
    uv_timer_start(&r->timer, run_tick, TICK_MS, TICK_MS);
}

void storage_command_note(struct storage_command *c, const char *format, ...)
{
    va_list args;
    if (!json_object_get(c->answer, "notes"))
        json_object_set_new(c->answer, "notes", json_array());
    va_start(args, format);
    json_array_append_new(json_object_get(c->answer, "notes"), json_vsprintf(format, args));
    va_end(args);
}

int storage_command_no_bucket(struct storage_command *c, struct err_detail *e)
{
    c->hint = "see: mailctl storage set --help";
    return err_set(e, ERR_NOTFOUND, "no bucket is configured");
}

/* ---- switches ---- */

static int on_edit(void *arg, struct storage_change *change, struct err_detail *e)
{
    change->enabled = true;
    return change->present.bucket.n ? 0 : storage_command_no_bucket(arg, e);
}

static int off_edit(void *arg, struct storage_change *change, struct err_detail *e)
{
    change->enabled = false;
    return change->present.bucket.n ? 0 : storage_command_no_bucket(arg, e);
}

static int claim_edit(void *arg, struct storage_change *change, struct err_detail *e)
{
    change->claim = true;
    return change->present.bucket.n ? 0 : storage_command_no_bucket(arg, e);
}

static int compact_edit(void *arg, struct storage_change *change, struct err_detail *e)
{
    struct storage_command *c = arg;
    change->rewrite = true;
    if (change->present.bucket.n == 0)
        return storage_command_no_bucket(c, e);
    if (change->enabled)
        return 0;
    c->hint = "to keep mail in the bucket, run: mailctl storage on";
    return err_set(e, ERR_CONFLICT, "tiering is off, so all packs are being emptied anyway");
}

/* The keys stay. */
static int remove_edit(void *arg, struct storage_change *change, struct err_detail *e)
{
    struct storage_command *c = arg;
    const struct store_tiering *t = &change->present;
    change->enabled = false;
    buf_clear(&change->bucket);
    if (t->bucket.n == 0)
        return storage_command_no_bucket(c, e);
    if (t->packs == 0)
        return 0;
    c->hint = t->enabled       ? "run mailctl storage off, and wait until mailctl storage status shows no packs"
              : t->cold_bodies ? "mail is still being brought back; see mailctl storage status"
                               : "all mail is back. Empty packs are deleted after storage.delete_after_days, unless "
                                 "they are shared or restore points refer to them; see mailctl storage status";
    return err_set(e, ERR_CONFLICT, "the bucket still holds packs (%llu)", (unsigned long long)t->packs);
}

static const struct operation {
    const char *verb;
    storage_work *work;
    storage_edit *edit; /* for edit_work */
} operations[] = {
    {"storage set", storage_set_work, NULL},
    {"storage test", storage_test_work, NULL},
    {"storage key export", storage_export_work, NULL},
    {"storage key import", storage_import_work, NULL},
    {"storage key rotate", storage_rotate_work, NULL},
    {"storage backup set", storage_backup_set_work, NULL},
    {"storage backup status", storage_backup_status_work, NULL},
    {"storage backup resume", storage_backup_resume_work, NULL},
    {"storage backup remove", storage_backup_remove_work, NULL},
    {"storage on", NULL, on_edit},
    {"storage off", NULL, off_edit},
    {"storage claim", NULL, claim_edit},
    {"storage compact", NULL, compact_edit},
    {"storage remove", NULL, remove_edit},
};

static const struct operation *operation_of(const struct admin_call *call)
{
    const struct operation *o = operations;
    while (strcmp(o->verb, call->request.verb->name) != 0)
        ENSURE(++o < operations + sizeof operations / sizeof *operations);
    return o;
}

static int edit_work(struct storage_command *c, struct err_detail *e)
{
    return storage_change(c->services->storage, operation_of(container_of(c, struct run, command)->call)->edit, c, e);
}

static void operation_start(struct admin_call *call)
{
    const struct operation *o = operation_of(call);
    if (admin_format(call) < STORE_FORMAT_TIERING)
        admin_fail(call, ERR_VERSION, "upgrade all nodes, then run: mailctl upgrade finalize",
                   "%s: object storage requires a finalized upgrade to data format %d", o->verb, STORE_FORMAT_TIERING);
    else
        storage_command_start(call, o->work ? o->work : edit_work, json_object());
}

static void synced(struct admin_call *call)
{
    admin_synced(call, operation_start);
}

/* After quorum loss, an operator needs these most. */
static void synced_if_possible(struct admin_call *call)
{
    admin_synced_if_possible(call, operation_start);
}

const struct admin_handler_entry admin_storage_handlers[] = {
    {"storage status", admin_storage_status},
    {"storage set", synced},
    {"storage test", synced_if_possible},
    {"storage key export", synced_if_possible},
    {"storage key import", synced},
    {"storage key rotate", synced},
    {"storage backup set", synced},
    {"storage backup status", synced_if_possible},
    {"storage backup resume", synced},
    {"storage backup remove", synced},
    {"storage on", synced},
    {"storage off", synced},
    {"storage claim", synced},
    {"storage compact", synced},
    {"storage remove", synced},
    {NULL, NULL},
};
