/* Backups, and mail back out of them: each is a job (node/backup/job.h) that ends with its mailctl. */
#include "node/admin/admin.h"
#include "node/admin/common/moment.h"
#include "node/admin/refusal.h"
#include "node/admin/storage/backup_status.h"
#include "node/backup/age.h"
#include "node/backup/bucket_run.h"
#include "node/backup/bucket_state.h"
#include "node/backup/in.h"
#include "node/backup/out.h"
#include "node/backup/place.h"
#include "node/objectstore/storage.h"

enum { SKIPPED_LISTED_MAX = 200 }; /* keeps the answer below ADMIN_LINE_MAX */

struct flow {
    struct job job;
    void (*work)(struct job *j);
    struct admin_call *call;
    struct services *services;
    const char *folder; /* NULL: the backup bucket */
    const char *data;   /* the node's data folder */
    struct node_place place;
    char address[ADMIN_ADDRESS_MAX];
    int64_t since_ms, until_ms;
    int status;
    struct err_detail e;
    const char *hint; /* NULL: hint_of(status) */
    json_t *answer;
};

static const char *arg(const struct flow *f, const char *name)
{
    return admin_arg_string(&f->call->request, name);
}

/* ---- on the job's thread ---- */

static void note_add(struct flow *f, json_t *note)
{
    if (!json_object_get(f->answer, "notes"))
        json_object_set_new(f->answer, "notes", json_array());
    json_array_append_new(json_object_get(f->answer, "notes"), note);
}

static void lost_note(struct flow *f)
{
    json_int_t lost = json_integer_value(json_object_get(f->answer, "lost"));
    if (lost)
        note_add(f, json_sprintf("WARNING: this backup is incomplete. No reachable node has the bodies of %lld "
                                 "messages; see mailctl status.",
                                 (long long)lost));
}

static int key_ensure(struct flow *f)
{
    struct storage_keys keys;
    if (!f->services->storage)
        return err_set(&f->e, ERR_INVALID, "only a member of a cluster can encrypt a backup");
    int rc = storage_keys_ensure(f->services->storage, &keys, &f->e);
    storage_keys_wipe(&keys);
    return rc;
}

static void backup_work(struct job *j)
{
    struct flow *f = container_of(j, struct flow, job);
    const struct backup_order o = {.place = &f->place.place,
                                   .data = f->data,
                                   .keep = (unsigned)admin_arg_size(&f->call->request, "keep"),
                                   .reserve_bytes = 2 * f->call->host->config->disk_reserve,
                                   .no_keys = admin_arg_bool(&f->call->request, "no_keys"),
                                   .encrypt = admin_arg_bool(&f->call->request, "encrypt"),
                                   .full = admin_arg_bool(&f->call->request, "full")};
    struct backup_result r;
    f->status = o.encrypt ? key_ensure(f) : 0;
    if (f->status || (f->status = backup_out(f->services, &o, &j->watch, &r, &f->e)) != 0)
        return;
    log_event(LOG_INFO, "backup written", LOG_S("folder", f->folder), LOG_S("point", r.name),
              LOG_U("messages", r.bodies), LOG_U("new", r.added), LOG_U("bytes", r.added_bytes), LOG_U("lost", r.lost));
    f->answer = backup_result_json(&r);
    lost_note(f);
    if (!r.lost && f->services->replication && backup_age_reset(f->services, &f->e) != 0)
        note_add(f, json_pack("s+", "The backup is complete, but mailctl status may not show it: ", f->e.text));
    if (r.cold)
        note_add(f, json_sprintf("This node cannot read the bucket, so the backup only refers to %llu cold messages.",
                                 (unsigned long long)r.cold));
}

static void bucket_work(struct job *j)
{
    struct flow *f = container_of(j, struct flow, job);
    const struct bucket_order o = {
        .node = f->call->host->config->name, .data = f->data, .full = admin_arg_bool(&f->call->request, "full")};
    f->status = bucket_run(f->services, &o, j, &f->answer, &f->e);
    lost_note(f);
}

static void point_add(void *arg, const struct backup_point *p)
{
    json_t *row = json_pack("{s:s}", "point", p->name);
    bool whole = p->cluster_id != 0;
    json_object_set_new(row, "messages", whole ? json_integer((json_int_t)p->bodies) : json_null());
    json_object_set_new(row, "cold", whole ? json_integer((json_int_t)p->cold) : json_null());
    json_object_set_new(row, "state_bytes", whole ? json_integer((json_int_t)p->state_bytes) : json_null());
    json_object_set_new(row, "lost", whole ? json_integer((json_int_t)p->lost) : json_null());
    json_array_append_new(arg, row);
}

static void list_work(struct job *j)
{
    struct flow *f = container_of(j, struct flow, job);
    json_t *points = json_array();
    f->status = backup_points(&f->place.place, point_add, points, &f->e);
    f->answer = json_pack("{s:o}", "points", points);
}

/* The next backup reuses the objects of the newest restore point, so the cluster remembers whether they are intact. */
static void bucket_damage_record(struct flow *f, const char *point, bool damaged)
{
    struct bucket_state st;
    if (bucket_state_read(f->services, &st, NULL) == 0) {
        const char *newest = json_string_value(json_object_get(st.result, "point"));
        const bool is_newest = !arg(f, "point") || (newest && strcmp(newest, point) == 0);
        const struct bucket_change change = {BACKUP_DAMAGED, slice_str(damaged ? point : "")};
        if (is_newest && damaged != st.damaged && bucket_state_write(f->services, &change, 1, &f->e) != 0)
            note_add(f, json_pack("s+", "mailctl status may not show this result: ", f->e.text));
        if (is_newest && damaged)
            note_add(f, json_string(BACKUP_DAMAGE_ADVICE));
    }
    bucket_state_close(&st);
}

static void verify_work(struct job *j)
{
    struct flow *f = container_of(j, struct flow, job);
    struct backup *b;
    struct backup_damage d;
    char pack[32] = "";
    if ((f->status = backup_open(&f->place.place, arg(f, "point"), &b, &f->e)) != 0)
        return;
    f->status = backup_verify(b, &j->watch, &d, &f->e);
    if (d.first_pack && !backup_is_encrypted(b))
        snprintf(pack, sizeof pack, "bodies/%08u.pack", d.first_pack);
    if (f->status == 0)
        f->answer =
            json_pack("{s:s, s:I, s:I, s:s, s:I}", "point", backup_point(b)->name, "messages", (json_int_t)d.bodies,
                      "damaged", (json_int_t)d.damaged, "pack", pack, "lost", (json_int_t)d.lost);
    if (f->status == 0 && backup_point(b)->cold)
        note_add(f, json_sprintf("Not checked: %llu cold messages to which this restore point only refers. To check "
                                 "their packs: mailctl storage test --packs",
                                 (unsigned long long)backup_point(b)->cold));
    if (f->status == 0 && !f->folder)
        bucket_damage_record(f, backup_point(b)->name, d.damaged > 0);
    backup_close(&b);
}

struct skipped {
    json_t *notes;
    json_int_t n;
};

static void skipped_add(void *arg, struct slice address)
{
    struct skipped *s = arg;
    if (s->n++ < SKIPPED_LISTED_MAX)
        json_array_append_new(s->notes, json_pack("s+%+", "Skipped ", (const char *)address.p, address.n,
                                                  ": the address now belongs to a different account or to an alias."));
}

static const char reused_hint[] = "If the user was removed and added again, and is the same person, restore with "
                                  "--user ADDRESS --into-new-account. An alias must be removed first.";

static void restore_work(struct job *j)
{
    struct flow *f = container_of(j, struct flow, job);
    struct skipped skipped = {.notes = json_array()};
    const struct restore_order o = {.place = &f->place.place,
                                    .point = arg(f, "point"),
                                    .account = f->address[0] ? f->address : NULL,
                                    .mailbox = admin_mailbox(arg(f, "mailbox")),
                                    .message = arg(f, "message"),
                                    .to = arg(f, "to"),
                                    .since_ms = f->since_ms,
                                    .until_ms = f->until_ms,
                                    .data = f->data,
                                    .into_new_account = admin_arg_bool(&f->call->request, "into_new_account"),
                                    .skipped = skipped_add,
                                    .arg = &skipped};
    struct restore_result r;
    f->status = restore_in(f->services, &o, &j->watch, &r, &f->e);
    log_event(LOG_INFO, "restored from a backup", LOG_S("user", f->address), LOG_U("messages", r.restored),
              LOG_E("status", f->status));
    if (f->status == ERR_CONFLICT)
        f->hint = reused_hint;
    if (skipped.n)
        json_array_append_new(skipped.notes, json_string(reused_hint));
    f->answer = json_pack("{s:I, s:I, s:I, s:I, s:b, s:I, s:o}", "restored", (json_int_t)r.restored, "present",
                          (json_int_t)r.present, "repaired", (json_int_t)r.repaired, "lost", (json_int_t)r.lost,
                          "account_made", r.account_made, "skipped_users", skipped.n, "notes", skipped.notes);
    if (r.lost && r.refers_to_cold)
        note_add(f, json_string("This restore point only refers to cold mail, and packs may be missing. See: mailctl "
                                "storage test --packs"));
    if (!o.point && r.restored + r.present + r.lost + r.repaired == 0 && !r.account_made && skipped.n == 0)
        note_add(f, json_string("The newest restore point has no such mail. Select an earlier one with --point."));
    if (f->status == ERR_UNAVAILABLE && r.refers_to_cold)
        f->hint = "this restore point also needs the bucket for cold mail; see: mailctl storage test";
}

/* A backup in a directory that only maild sees would verify, and then vanish with maild's mount namespace. */
static void work_if_visible(struct job *j)
{
    struct flow *f = container_of(j, struct flow, job);
    const char *theirs = f->call->request.path_identity;
    char ours[PATH_IDENTITY_MAX];
    node_place_directory(f->services, f->folder, &f->place);
    path_identity(f->folder, ours);
    if (!theirs[0] || strcmp(ours, theirs) == 0) {
        f->work(j);
        return;
    }
    f->status = err_set(&f->e, ERR_DENIED, "%s: maild and mailctl do not see the same directory there", f->folder);
    f->hint = "use /var/lib/merlion-backup, or a directory that maild's user owns and its systemd unit lists in "
              "ReadWritePaths=. The unit gives maild a private /tmp and /var/tmp, and hides /home and /root. If maild "
              "runs in a container, run mailctl in it";
}

static void work_on_bucket(struct job *j)
{
    struct flow *f = container_of(j, struct flow, job);
    struct bucket_state st;
    f->status = bucket_state_read(f->services, &st, &f->e);
    if (f->status == 0)
        f->status = node_place_bucket(f->services, buf_slice(&st.bucket), &j->stop, &f->place, &f->e);
    bucket_state_close(&st);
    if (f->status == 0)
        f->work(j);
    node_place_close(&f->place);
    if (f->status == ERR_DENIED || f->status == ERR_PROTOCOL) /* it is the bucket that denies, not this cluster */
        f->status = ERR_UNAVAILABLE;
    if (f->status == ERR_UNAVAILABLE && !f->hint)
        f->hint = "see: mailctl storage backup status";
}

/* ---- main loop ---- */

static void tick(struct job *j)
{
    struct flow *f = container_of(j, struct flow, job);
    struct backup_progress p = job_progress(j);
    if (!admin_progress(f->call,
                        json_pack("{s:s, s:I, s:I, s:I}", "what", p.what ? p.what : "beginning", "bodies",
                                  (json_int_t)p.bodies, "total", (json_int_t)p.total, "bytes", (json_int_t)p.bytes)))
        job_stop(j);
}

/* What the node may not write to is an operator's to mend, and no damage. */
static const char *hint_of(int status)
{
    return status == ERR_DENIED || status == ERR_IO ? "maild's user must own the directory, and the systemd unit must "
                                                      "allow writing to it (ReadWritePaths=); see maild(8)"
           : status == ERR_NOSPACE ? "free some disk space, or remove old restore points (directories in points/, or a "
                                     "lower --keep if it is encrypted), then run the command again to resume"
           : status == ERR_QUOTA || status == ERR_MESSAGES
               ? "raise the user's quota temporarily (mailctl user quota), then run the command again to resume"
           : status == ERR_CANCELED ? "run the command again to resume"
                                    : NULL;
}

static void done(struct job *j)
{
    struct flow *f = container_of(j, struct flow, job);
    if (f->work == backup_work || f->work == verify_work)
        admin_backup_result_record(f->call, f->answer);
    if (f->status == 0) {
        admin_ok(f->call, f->answer);
    } else {
        json_decref(f->answer);
        admin_fail(f->call, f->status, f->hint ? f->hint : hint_of(f->status), "%s",
                   f->e.text[0] ? admin_refusal_text(f->e.text) : err_text(f->status));
    }
    mem_free(f);
}

static void flow_begin(struct admin_call *c, void (*work)(struct job *j))
{
    int64_t since_ms = INT64_MIN, until_ms = INT64_MAX;
    if (!admin_times(c, &since_ms, &until_ms))
        return;
    if (jobs_busy(c->host->jobs)) {
        admin_fail(c, ERR_BUSY, "try again when it has finished",
                   "a backup or restore is already running on this node");
        return;
    }
    struct flow *f = mem_zalloc(sizeof *f);
    bool directory = admin_arg_given(&c->request, "folder");
    *f = (struct flow){.job = {.work = directory ? work_if_visible : work_on_bucket, .tick = tick, .done = done},
                       .work = work,
                       .call = c,
                       .services = c->host->services,
                       .folder = directory ? admin_arg_string(&c->request, "folder") : NULL,
                       .since_ms = since_ms,
                       .until_ms = until_ms,
                       .data = c->host->config->data};
    if (admin_arg_given(&c->request, "user"))
        admin_lower(admin_arg_string(&c->request, "user"), f->address);
    job_start(c->host->jobs, &f->job);
}

static void backup_synced(struct admin_call *c)
{
    flow_begin(c, backup_work);
}

/* All that was acknowledged before is in it. Of a node that was given up: all that it has. */
static void backup(struct admin_call *c)
{
    if (c->host->services->given_up)
        backup_synced(c);
    else
        admin_synced(c, backup_synced);
}

static void list(struct admin_call *c)
{
    flow_begin(c, list_work);
}

static void verify(struct admin_call *c)
{
    flow_begin(c, verify_work);
}

static void bucket_synced(struct admin_call *c)
{
    const char *verb = strrchr(c->request.verb->name, ' ') + 1;
    flow_begin(c, strcmp(verb, "run") == 0 ? bucket_work : strcmp(verb, "list") == 0 ? list_work : verify_work);
}

static void bucket(struct admin_call *c)
{
    admin_synced_if_possible(c, bucket_synced);
}

static void restore_synced(struct admin_call *c)
{
    flow_begin(c, restore_work);
}

static void restore(struct admin_call *c)
{
    bool some = admin_arg_given(&c->request, "mailbox") || admin_arg_given(&c->request, "message");
    if (some && !admin_arg_given(&c->request, "user")) {
        admin_fail(c, ERR_INVALID, "add --user ADDRESS", "--mailbox and --message require --user");
        return;
    }
    admin_synced(c, restore_synced);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define RESTORE_ARGS \
    {"user", ADMIN_STRING, .idn = true, .help = "the user's email address (default: all users)"}, \
    {"mailbox", ADMIN_STRING, .help = "only this mailbox"}, \
    {"message", ADMIN_STRING, .help = "only the message with this Message-ID"}, \
    SINCE_UNTIL("messages saved to their mailbox"), \
    {"to", ADMIN_STRING, \
    .help = "restore into this mailbox; for a whole user, it becomes the parent of all restored mailboxes"}, \
    {"point", ADMIN_STRING, .help = "a restore point from the backup's list (default: the newest)"}, \
    {"into_new_account", ADMIN_BOOL, \
    .help = "restore even if the address now belongs to a different account"}
#define RESTORE_COLUMNS \
    {"restored", "RESTORED", ADMIN_NUMBER}, \
    {"present", "THERE ALREADY", ADMIN_NUMBER}, \
    {"repaired", "BODIES REPAIRED", ADMIN_NUMBER}, \
    {"lost", "NOT IN THE BACKUP", ADMIN_NUMBER}, \
    {"skipped_users", "USERS SKIPPED", ADMIN_NUMBER}

/* Result: {point, messages, added, added_bytes, state_bytes, lost, removed}. */
ADMIN_OPERATION(backup, 1250, backup,
    .name = "backup",
    .summary = "Back up the whole cluster into a directory",
    .about = "Writes a consistent snapshot of the cluster: users and their passwords, domains, aliases, settings, "
             "mailboxes with UIDs and flags, the queue, and all mail.\n\n"
             "maild writes the backup itself, so the directory must be on the node's machine and writable by maild's "
             "user. A directory that maild and mailctl do not both see is refused, such as maild's private "
             "`/var/tmp`. Prefer a follower, because the leader is busier.\n\n"
             "Backups are incremental: later runs write only what is new, and an interrupted run resumes when it is "
             "repeated. Each run creates a restore point. --keep removes old restore points and the data that only "
             "they need. Files in an unencrypted directory never change, so restic, borg or rclone can copy it at any time.\n\n"
             "Anyone who can read the directory can read all mail, the DKIM keys and the smarthost passwords, so "
             "encrypt off-site copies, or use --encrypt, after which a restore needs the output of `mailctl storage key "
             "export`. With --no-keys, the DKIM keys and smarthost passwords cannot be recovered from "
             "the backup and must be set again after a restore.\n\n"
             "To restore a whole cluster, see `maild restore` in maild(8).",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl backup /var/lib/merlion-backup\nmailctl backup /var/lib/merlion-backup --keep 14\n",
    .args = {{"folder", ADMIN_PATH, REQUIRED,
              .help = "the backup directory: an empty one, or that of the previous backup"},
             {"keep", ADMIN_COUNT, .help = "keep only this many of the newest restore points (default: all)"},
             {"no_keys", ADMIN_BOOL, .help = "omit the key that decrypts the cluster's secrets"},
             {"encrypt", ADMIN_BOOL, .help = "encrypt a new backup directory with the storage keys"},
             {"full", ADMIN_BOOL, .help = "write all mail again, instead of only what is new"}},
    .columns = {{"point", "POINT", ADMIN_TEXT},
                {"messages", "MESSAGES", ADMIN_NUMBER},
                {"added", "NEW", ADMIN_NUMBER},
                {"added_bytes", "WRITTEN", ADMIN_BYTES},
                {"state_bytes", "STATE", ADMIN_BYTES},
                {"lost", "LOST", ADMIN_NUMBER},
                {"removed", "POINTS REMOVED", ADMIN_NUMBER}},
    .access = {.flags = RULE_LOCAL})

/* Result: {points:[{point, messages, lost, state_bytes}]}, with null where a point's manifest is corrupt. */
ADMIN_OPERATION(backup_list, 1260, list,
    .name = "backup list",
    .looks = true,
    .summary = "List the restore points in a backup",
    .about = "Each restore point is the whole cluster as it was at that time (UTC).",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl backup list /var/lib/merlion-backup\n",
    .args = {{"folder", ADMIN_PATH, REQUIRED, .help = "the backup directory"}},
    .rows = "points",
    .columns = {{"point", "POINT", ADMIN_TEXT},
                {"messages", "MESSAGES", ADMIN_NUMBER},
                {"state_bytes", "STATE", ADMIN_BYTES},
                {"lost", "LOST", ADMIN_NUMBER}},
    .access = {.flags = RULE_LOCAL})

/* Result: {point, messages, damaged, lost, pack}. */
ADMIN_OPERATION(backup_verify, 1270, verify,
    .name = "backup verify",
    .looks = true,
    .summary = "Check a backup for corruption",
    .about = "The exit status is 1 if anything in the backup is corrupt, or if messages were already lost when it was "
             "made. Delete any file that is reported as corrupt: the next backup writes its contents again. For an "
             "encrypted directory, run the backup with --full instead.",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl backup verify /var/lib/merlion-backup\n",
    .args = {{"folder", ADMIN_PATH, REQUIRED, .help = "the backup directory"},
             {"point", ADMIN_STRING, .help = "a restore point from `mailctl backup list` (default: the newest)"}},
    .columns = {{"point", "POINT", ADMIN_TEXT},
                {"messages", "MESSAGES", ADMIN_NUMBER},
                {"damaged", "DAMAGED", ADMIN_NUMBER},
                {"pack", "IN FILE", ADMIN_TEXT},
                {"lost", "LOST BEFORE", ADMIN_NUMBER}},
    .access = {.flags = RULE_LOCAL})

/* Result: {restored, present, repaired, lost, account_made, skipped_users, notes}. */
ADMIN_OPERATION(restore, 1290, restore,
    .name = "restore",
    .summary = "Restore users, a mailbox or a message from a backup",
    .about = "Adds missing mail to the running cluster and changes nothing that exists. Messages that are already in "
             "the mailbox are not duplicated. Removed users and mailboxes are recreated. During the restore, the node "
             "needs free disk space for the backup's metadata (STATE in `mailctl backup list`).\n\n"
             "--since and --until select by the time a message was saved to its mailbox, not by its date.\n\n"
             "Mail belongs to an account, not to its address. If the address now belongs to a different account, a "
             "restore of all users skips it and says so, and --user is refused. --into-new-account overrides that.\n\n"
             "To restore a whole cluster, see `maild restore` in maild(8).",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl restore /var/lib/merlion-backup --user ann@example.org\n"
                "mailctl restore /var/lib/merlion-backup --user ann@example.org --mailbox INBOX --to Restored\n"
                "mailctl restore /var/lib/merlion-backup --user ann@example.org --message "
                "'<20261218.4711@example.com>'\n",
    .args = {{"folder", ADMIN_PATH, REQUIRED, .help = "the backup directory"},
             RESTORE_ARGS},
    .columns = {RESTORE_COLUMNS},
    .access = {.flags = RULE_LOCAL})

ADMIN_OPERATION(storage_backup_run, 1430, bucket,
    .name = "storage backup run",
    .summary = "Back up to the bucket now",
    .about = "This node writes a restore point with all mail that was acknowledged before. A backup that is under way "
             "elsewhere is stopped. If the command is interrupted, the next backup resumes its work.",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl storage backup run\nmailctl storage backup run --full\n",
    .args = {{"full", ADMIN_BOOL, .help = "upload all mail again, for example after verify has found damage"}},
    .columns = {{"point", "POINT", ADMIN_TEXT},
                {"messages", "MESSAGES", ADMIN_NUMBER},
                {"added", "NEW", ADMIN_NUMBER},
                {"added_bytes", "WRITTEN", ADMIN_BYTES},
                {"state_bytes", "METADATA", ADMIN_BYTES},
                {"lost", "LOST", ADMIN_NUMBER},
                {"removed", "POINTS REMOVED", ADMIN_NUMBER}},
    .access = {.flags = RULE_LOCAL})

ADMIN_OPERATION(storage_backup_list, 1440, bucket,
    .name = "storage backup list",
    .looks = true,
    .summary = "List the restore points in the backup bucket",
    .about = "Each restore point is the whole cluster as it was at that time (UTC). REFERRED TO counts the cold messages "
             "that it does not contain (`backup.cold_mail`).",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl storage backup list\n",
    .rows = "points",
    .columns = {{"point", "POINT", ADMIN_TEXT},
                {"messages", "MESSAGES", ADMIN_NUMBER},
                {"cold", "REFERRED TO", ADMIN_NUMBER},
                {"state_bytes", "METADATA", ADMIN_BYTES},
                {"lost", "LOST", ADMIN_NUMBER}},
    .access = {.flags = RULE_LOCAL})

ADMIN_OPERATION(storage_backup_verify, 1450, bucket,
    .name = "storage backup verify",
    .looks = true,
    .summary = "Download and check a restore point in the backup bucket",
    .about = "The exit status is 1 if anything is missing or corrupt, or if messages were already lost when the point "
             "was made. `mailctl storage backup run --full` then writes a point that depends on no earlier object.\n\n"
             "Cold mail to which the point only refers is not checked; see `mailctl storage test --packs`.",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl storage backup verify\n",
    .args = {{"point", ADMIN_STRING, .help = "a restore point from `mailctl storage backup list` (default: the newest)"}},
    .columns = {{"point", "POINT", ADMIN_TEXT},
                {"messages", "MESSAGES", ADMIN_NUMBER},
                {"damaged", "DAMAGED", ADMIN_NUMBER},
                {"lost", "LOST BEFORE", ADMIN_NUMBER}},
    .access = {.flags = RULE_LOCAL})

ADMIN_OPERATION(storage_backup_restore, 1460, restore,
    .name = "storage backup restore",
    .summary = "Restore users, a mailbox or a message from the backup bucket",
    .about = "The same as `mailctl restore`, but from the bucket: it adds missing mail to the running cluster, and "
             "changes nothing that exists. The exit status is 1 if a message could not be restored.\n\n"
             "To restore a whole cluster, see `maild restore` in maild(8).",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl storage backup restore --user ann@example.org --mailbox INBOX --to Restored\n",
    .args = {RESTORE_ARGS},
    .columns = {RESTORE_COLUMNS},
    .access = {.flags = RULE_LOCAL})
