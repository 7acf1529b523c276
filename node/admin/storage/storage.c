/* Runs the `storage` commands, and implements those that only flip a switch of tiering. */
#include "node/admin/storage/storage.h"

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

static void run_done(struct storage_job *job)
{
    struct run *r = container_of(job, struct run, command.job);
    if (r->status == 0) {
        admin_ok(r->call, r->command.answer);
    } else {
        json_decref(r->command.answer);
        admin_fail(r->call, r->status, r->command.hint, "%s", r->e.text[0] ? r->e.text : err_text(r->status));
    }
    uv_close((uv_handle_t *)&r->timer, loop_free_data);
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
                                  .answer = answer,
                                  .may_be_outdated = call->may_be_outdated},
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
    loop_timer_init(&call->host->loop->uv, &r->timer, r);
    uv_timer_start(&r->timer, run_tick, TICK_MS, TICK_MS);
}

void storage_command_note(struct storage_command *c, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    admin_note(c->answer, json_vsprintf(format, args));
    va_end(args);
}

const char *storage_time_text(int64_t ms, char text_r[UTC_TEXT_SIZE])
{
    return utc_text(ms + 999, UTC_SECOND, text_r);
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

static int compact_edit(void *arg, struct storage_change *change, struct err_detail *e)
{
    struct storage_command *c = arg;
    change->rewrite = true;
    if (change->present.bucket.n == 0)
        return storage_command_no_bucket(c, e);
    const struct storage_key_ids ids = storage_key_ids(c->services->storage);
    if (ids.saved && ids.saved != ids.newest)
        return err_set(e, ERR_CONFLICT, "the newest key is not used until it is saved: run mailctl storage key export");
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

static int on_work(struct storage_command *c, struct err_detail *e)
{
    return storage_change(c->services->storage, on_edit, c, e);
}

static int off_work(struct storage_command *c, struct err_detail *e)
{
    return storage_change(c->services->storage, off_edit, c, e);
}

static int compact_work(struct storage_command *c, struct err_detail *e)
{
    return storage_change(c->services->storage, compact_edit, c, e);
}

static int remove_work(struct storage_command *c, struct err_detail *e)
{
    return storage_change(c->services->storage, remove_edit, c, e);
}

STORAGE_HANDLER(off_begin, admin_synced, off_work)
STORAGE_HANDLER(on_begin, admin_synced, on_work)
STORAGE_HANDLER(remove_begin, admin_synced, remove_work)
STORAGE_HANDLER(compact_begin, admin_synced, compact_work)

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(storage_off, 1330, off_begin,
    .name = "storage off",
    .audit = AUDIT_FIRST,
    .summary = "Bring all cold mail back to the nodes",
    .about = "No more mail moves to the bucket, and the leader copies the cold mail back to all nodes. Each node needs "
             "disk space for it; the copy pauses while one has none. All mail stays readable meanwhile.\n\n"
             "The emptied packs are deleted after `storage.delete_after_days`. Then `mailctl storage remove` forgets "
             "the bucket.",
    .manual = "guide/object-storage.md",
    .examples = "mailctl storage off\n",
    .destroys = NOTHING,
    .done = "Tiering is off. Cold mail is being brought back; follow it with mailctl storage status.\n",
    .route = {"POST", "/storage/off", "{}"},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(storage_on, 1340, on_begin,
    .name = "storage on",
    .audit = AUDIT_FIRST,
    .summary = "Resume moving old mail to the bucket",
    .about = "Undoes `mailctl storage off`.",
    .manual = "guide/object-storage.md",
    .examples = "mailctl storage on\n",
    .destroys = NOTHING,
    .done = "Tiering is on.\n",
    .route = {"POST", "/storage/on", "{}"},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(storage_remove, 1350, remove_begin,
    .name = "storage remove",
    .audit = AUDIT_FIRST,
    .summary = "Forget the bucket and its credentials",
    .about = "Refused while the bucket holds packs: run `mailctl storage off`, and wait until they are deleted. The "
             "storage keys are kept.",
    .manual = "guide/object-storage.md",
    .examples = "mailctl storage remove\n",
    .destroys = NOTHING,
    .done = "The cluster no longer uses a bucket for cold mail.\n",
    .route = {"DELETE", "/storage", "{}"},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(storage_compact, 1360, compact_begin,
    .name = "storage compact",
    .audit = AUDIT_FIRST,
    .summary = "Rewrite all packs, without deleted mail and with the newest key",
    .about = "Packs that are less than half full are compacted automatically. This command rewrites every pack: use it "
             "after `mailctl storage key rotate`, or when purged mail must leave the bucket.\n\n"
             "All cold mail is downloaded and uploaded again, in the background. The old packs stay for "
             "`storage.delete_after_days`, so the bucket holds the mail twice for that long.",
    .manual = "guide/object-storage.md",
    .examples = "mailctl storage compact\n",
    .destroys = NOTHING,
    .done = "All packs are being rewritten; follow it with mailctl storage status.\n",
    .route = {"POST", "/storage/compact", "{}"},
    .access = {.flags = RULE_SENSITIVE})
