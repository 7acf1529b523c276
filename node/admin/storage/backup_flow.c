#include "node/admin/storage/backup_flow.h"

#include "node/admin/common/moment.h"
#include "node/admin/refusal.h"

/* ---- on the job's thread ---- */

const char *flow_arg(const struct flow *f, const char *name)
{
    return admin_arg_string(&f->call->request, name);
}

bool flow_flag(const struct flow *f, const char *name)
{
    return admin_arg_bool(&f->call->request, name);
}

void flow_note(struct flow *f, json_t *note)
{
    admin_note(f->answer, note);
}

/* A backup in a directory that only maild sees would verify, and then vanish with maild's mount namespace. */
static int visibility_check(struct flow *f)
{
    const char *theirs = f->call->request.path_identity;
    char ours[PATH_IDENTITY_MAX];
    path_identity(f->destination.folder, ours);
    if (!theirs[0] || strcmp(ours, theirs) == 0)
        return 0;
    f->hint = "use /var/lib/merlion-backup, or a directory that maild's user owns and its systemd unit lists in "
              "ReadWritePaths=. The unit gives maild a private /tmp and /var/tmp, and hides /home and /root. If maild "
              "runs in a container, run mailctl in it";
    return err_set(&f->e, ERR_DENIED, "%s: maild and mailctl do not see the same directory there",
                   f->destination.folder);
}

static void run(struct job *j)
{
    struct flow *f = container_of(j, struct flow, job);
    const char *folder = f->destination.folder;
    f->status = node_place_open(f->services, folder, &j->stop, &j->watch, &f->place, &f->e);
    f->place.place.as_of_ms = f->as_of_ms;
    if (f->status == 0 && folder)
        f->status = visibility_check(f);
    if (f->status == 0)
        f->work(f);
    node_place_close(&f->place);
    if (!folder && (f->status == ERR_DENIED || f->status == ERR_PROTOCOL)) /* it is the bucket that denies */
        f->status = ERR_UNAVAILABLE;
    if (!folder && f->status == ERR_UNAVAILABLE && !f->hint)
        f->hint = "see: mailctl storage backup status";
}

/* ---- main loop ---- */

static void tick(struct job *j)
{
    struct flow *f = container_of(j, struct flow, job);
    const struct backup_progress p = job_progress(j);
    if (!admin_progress(f->call,
                        json_pack("{s:s, s:I, s:I, s:I}", "what", p.what ? p.what : "beginning", "bodies",
                                  (json_int_t)p.bodies, "total", (json_int_t)p.total, "bytes", (json_int_t)p.bytes)))
        job_stop(j);
}

static const char *hint_of(int status)
{
    switch (status) {
    case ERR_DENIED:
    case ERR_IO:
        return "maild's user must own the directory, and the systemd unit must allow writing to it (ReadWritePaths=); "
               "see maild(8)";
    case ERR_NOSPACE:
        return "free some disk space, or remove old restore points (directories in points/, or a lower --keep if it is "
               "encrypted), then run the command again to resume";
    case ERR_QUOTA:
    case ERR_MESSAGES:
        return "raise the user's quota temporarily (mailctl user quota), then run the command again to resume";
    case ERR_CANCELED:
        return "run the command again to resume";
    default:
        return NULL;
    }
}

static void done(struct job *j)
{
    struct flow *f = container_of(j, struct flow, job);
    if (f->report)
        f->report(f->call, f->answer);
    if (f->status == 0) {
        admin_ok(f->call, f->answer);
    } else {
        json_decref(f->answer);
        admin_fail(f->call, f->status, f->hint ? f->hint : hint_of(f->status), "%s",
                   f->e.text[0] ? admin_refusal_text(f->e.text) : err_text(f->status));
    }
    mem_free(f);
}

void flow_begin(struct admin_call *c, flow_work *work, flow_report *report)
{
    flow_begin_in(c, admin_arg_string(&c->request, "folder"), work, report);
}

void flow_begin_in(struct admin_call *c, const char *folder, flow_work *work, flow_report *report)
{
    const struct config *config = c->host->config;
    int64_t since_ms = INT64_MIN;
    int64_t until_ms = INT64_MAX;
    int64_t as_of_ms = INT64_MIN;
    if (!admin_times(c, &since_ms, &until_ms) || !admin_time(c, "as_of", &as_of_ms))
        return;
    if (as_of_ms > admin_now_ms(c)) {
        admin_fail(c, ERR_INVALID, NULL, BACKUP_AS_OF_FUTURE);
        return;
    }
    if (jobs_busy(c->host->jobs)) {
        admin_fail(c, ERR_BUSY, "try again when it has finished",
                   "a backup or restore is already running on this node");
        return;
    }
    struct flow *f = mem_alloc(sizeof *f);
    *f = (struct flow){.job = {.work = run, .tick = tick, .done = done},
                       .call = c,
                       .services = c->host->services,
                       .destination = {config->name, folder},
                       .scratch = {config->data, config->disk_reserve, SCRATCH_COMMAND},
                       .since_ms = since_ms,
                       .until_ms = until_ms,
                       .as_of_ms = as_of_ms == INT64_MIN ? 0
                                   : as_of_ms > 0        ? as_of_ms
                                                         : 1,
                       .work = work,
                       .report = report};
    job_start(c->host->jobs, &f->job);
}
