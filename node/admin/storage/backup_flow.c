#include "node/admin/storage/backup_flow.h"

#include "base/json.h"
#include "node/admin/common/moment.h"
#include "node/admin/refusal.h"
#include "node/core/backup/bucket_state.h"

#include <errno.h>
#include <unistd.h>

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
        f->hint = "see: mailctl backup status";
}

/* Removes this node's vanished directories from the candidates in `answer`, if it has another that exists. One that has had backups
 * for half a day, or whose history is unknown, stays: it may be the regular one, on a disk that is not mounted. */
static void candidates_probe(struct job *j)
{
    enum { ONE_OFF_MS = 12 * 3600 * 1000 };
    struct flow *f = container_of(j, struct flow, job);
    json_t *kept = json_array(), *entry;
    bool one_exists = false;
    for (size_t i = 0; (entry = json_array_get(f->answer, i)); i++) {
        const bool ours = strcmp(json_get_text(entry, "node"), f->call->host->config->name) == 0;
        const bool vanished = ours && access(json_get_text(entry, "folder"), F_OK) != 0 && errno == ENOENT;
        const int64_t since_ms = json_get_int(entry, "daily_ms");
        one_exists |= ours && !vanished;
        if (!vanished || !since_ms || json_get_int(entry, "time_ms") - since_ms >= ONE_OFF_MS)
            json_array_append(kept, entry);
    }
    json_decref(one_exists ? f->answer : kept);
    f->answer = one_exists ? kept : f->answer;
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
        if (flow_flag(f, "is_default"))
            flow_note(f, json_sprintf("Backup directory: %s", f->destination.folder));
        admin_ok(f->call, f->answer);
    } else {
        json_decref(f->answer);
        admin_fail(f->call, f->status, f->hint ? f->hint : hint_of(f->status), "%s",
                   f->e.text[0] ? admin_refusal_text(f->e.text) : err_text(f->status));
    }
    mem_free(f);
}

bool flow_has_bucket(const struct services *s)
{
    AUTO(bucket_state) st;
    return bucket_state_read(s, &st, NULL) == 0 && buf_len(&st.bucket);
}

/* Unlike the other commands, a drill takes the last of several directories. */
static bool takes_last(const struct admin_call *c)
{
    return strcmp(c->request.verb->name, "backup drill") == 0;
}

/* Adds this node's one directory among `all` to the arguments, with the options that protect its contents. False: the call has failed. */
static bool directory_choose(struct admin_call *c, const json_t *all)
{
    json_t *ours = NULL;
    size_t n = 0;
    for (size_t i = 0; i < json_array_size(all); i++)
        if (slice_eq(json_get_slice(json_array_get(all, i), "node"), slice_str(c->host->config->name)) && n++ == 0)
            ours = json_array_get(all, i);
    const bool chosen = (n == 1 || (n > 1 && takes_last(c))) &&
                        (json_object_get(ours, "no_keys") || !admin_verb_arg(c->request.verb, "no_keys"));
    if (chosen)
        json_object_update_new(c->request.args,
                               json_pack("{s:O, s:b, s:b}", "folder", json_object_get(ours, "folder"), "is_default",
                                         true, "no_keys",
                                         json_get_bool(ours, "no_keys") || admin_arg_bool(&c->request, "no_keys")));
    else if (ours)
        admin_fail(c, ERR_INVALID, "name the directory; mailctl backup sources lists them", "%s",
                   n > 1 ? "this node has several backup directories"
                         : "the options of the last backup are not on record");
    else if (json_array_size(all))
        admin_fail(c, ERR_NOTFOUND, "run the command there, or name a directory of this node",
                   "the backup directory is on %s", json_get_text(json_array_get(all, 0), "node"));
    else
        admin_fail(c, ERR_NOTFOUND, "set a bucket (mailctl backup set --help), or name a directory",
                   "there is no backup bucket, and no backup directory is on record");
    return chosen;
}

static void candidates_probed(struct job *j)
{
    struct flow *f = container_of(j, struct flow, job);
    if (directory_choose(f->call, f->answer))
        flow_begin(f->call, f->work, f->report);
    json_decref(f->answer);
    mem_free(f);
}

void flow_begin(struct admin_call *c, flow_work *work, flow_report *report)
{
    const struct admin_request *r = &c->request;
    const struct services *s = c->host->services;
    if (!admin_arg_given(r, "folder") && !admin_arg_given(r, "as_of") && !flow_has_bucket(s)) {
        struct flow *f = mem_alloc(sizeof *f);
        *f = (struct flow){.job = {.work = candidates_probe, .tick = tick, .done = candidates_probed},
                           .call = c,
                           .work = work,
                           .report = report};
        f->answer = takes_last(c) ? backup_record_get(s, BACKUP_DIRECTORIES) : backup_directories_regular(s);
        if (jobs_busy(c->host->jobs)) /* flow_begin_in will refuse */
            candidates_probed(&f->job);
        else
            job_start(c->host->jobs, &f->job); /* a network file system may hang */
        return;
    }
    const char *folder = admin_arg_string(r, "folder");
    if (folder && admin_arg_given(r, "as_of"))
        admin_fail(c, ERR_INVALID, "select a restore point with --point", "--as-of applies only to the bucket");
    else if (admin_arg_bool(r, "plain") && (admin_arg_bool(r, "encrypt") || admin_arg_given(r, "key_to")))
        admin_fail(c, ERR_INVALID, NULL, "--plain cannot be combined with --encrypt or --key-to");
    else if (!folder && (admin_arg_given(r, "keep") || admin_arg_bool(r, "no_keys") || admin_arg_bool(r, "encrypt") ||
                         admin_arg_bool(r, "plain")))
        admin_fail(c, ERR_INVALID,
                   "name a directory. The bucket is always encrypted, and follows the setting backup.keep",
                   "--keep, --no-keys, --encrypt and --plain apply only to a directory");
    else
        flow_begin_in(c, folder, work, report);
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
