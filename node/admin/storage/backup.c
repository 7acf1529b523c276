/* The commands that write, list and verify backups, of a directory or of the bucket. */
#include "base/json.h"
#include "node/admin/storage/backup_sources.h"
#include "node/admin/storage/backup_status.h"
#include "node/transfer/backup/bucket_run.h"
#include "node/core/backup/bucket_state.h"
#include "node/transfer/backup/directory_run.h"
#include "node/mailbox/objectstore/storage.h"

/* ---- on the job's thread ---- */

static int key_ensure(struct flow *f)
{
    struct storage_keys keys;
    if (!f->services->storage)
        return err_set(&f->e, ERR_INVALID, "only a member of a cluster can encrypt a backup");
    int rc = storage_keys_ensure(f->services->storage, &keys, &f->e);
    storage_keys_wipe(&keys);
    return rc;
}

static void backup_work(struct flow *f)
{
    const struct backup_order o = {.place = &f->place.place,
                                   .data = f->scratch.data,
                                   .retention.keep = (unsigned)admin_arg_size(&f->call->request, "keep"),
                                   .reserve_bytes = 2 * f->scratch.reserve_bytes,
                                   .no_keys = flow_flag(f, "no_keys"),
                                   .encrypt = flow_flag(f, "encrypt"),
                                   .full = flow_flag(f, "full"),
                                   .verify_all = flow_flag(f, "verify")};
    struct backup_result r;
    bool is_recorded = false;
    f->status = o.encrypt ? key_ensure(f) : 0;
    if (f->status == 0)
        f->status = directory_run(f->services, &f->destination, o, &f->job, &r, &is_recorded, &f->e);
    if (f->status)
        return;
    f->answer = backup_result_json(&r);
    backup_result_notes(&r, f->answer);
    if (!is_recorded)
        flow_note(f, json_pack("s+", "The backup is complete, but mailctl status may not show it: ", f->e.text));
    if (r.cold)
        flow_note(f, json_sprintf("This node cannot read the bucket, so the backup only refers to %llu cold messages.",
                                  (unsigned long long)r.cold));
}

static void bucket_work(struct flow *f)
{
    const struct bucket_order o = {.node = f->destination.node,
                                   .data = f->scratch.data,
                                   .reserve_bytes = 2 * f->scratch.reserve_bytes,
                                   .full = flow_flag(f, "full"),
                                   .verify_all = flow_flag(f, "verify")};
    f->status = bucket_run(f->services, &o, &f->job, &f->answer, &f->e);
}

static void point_add(void *arg, const struct backup_point *p)
{
    json_t *row = json_pack("{s:s, s:b}", "point", p->name, "damaged", p->damaged);
    bool whole = p->cluster_id != 0;
    json_object_set_new(row, "messages", whole ? json_integer((json_int_t)p->bodies) : json_null());
    json_object_set_new(row, "cold", whole ? json_integer((json_int_t)p->cold) : json_null());
    json_object_set_new(row, "state_bytes", whole ? json_integer((json_int_t)p->state_bytes) : json_null());
    json_object_set_new(row, "lost", whole ? json_integer((json_int_t)p->lost) : json_null());
    json_array_append_new(arg, row);
}

static void list_work(struct flow *f)
{
    json_t *rows = json_array();
    f->status = backup_points(&f->place.place, point_add, rows, &f->e);
    f->answer = json_pack("{s:o}", "points", rows);
}

/* The next backup reuses the files of the newest restore point, so the cluster remembers whether they are intact. */
static void outcome_record(struct flow *f, bool damaged)
{
    struct err_detail why;
    const char *point = flow_arg(f, "point");
    json_t *last = f->destination.folder ? backup_directory_get(f->services, &f->destination)
                                         : backup_record_get(f->services, BACKUP_RESULT);
    bool is_newest = !point || slice_eq(slice_str(point), slice_str(json_get_string(last, "point")));
    if (is_newest && backup_check_record(f->services, &f->destination, damaged, true, &why) != 0 && f->answer)
        flow_note(f, json_pack("s+", "mailctl status may not show this result: ", why.text));
    else if (is_newest && damaged && f->answer)
        flow_note(f, f->destination.folder ? json_sprintf("To write again what is damaged: mailctl backup %s --verify",
                                                          f->destination.folder)
                                           : json_string(BACKUP_DAMAGE_ADVICE));
    json_decref(last);
}

static void verify_work(struct flow *f)
{
    struct backup *b;
    struct backup_damage d = {0};
    char pack[32] = "";
    if ((f->status = backup_open(&f->place.place, flow_arg(f, "point"), &b, &f->e)) == 0)
        f->status = backup_verify(b, &f->place.reading, &d, &f->e);
    if (d.first_pack && !backup_is_encrypted(b))
        snprintf(pack, sizeof pack, "bodies/%08u.pack", d.first_pack);
    if (f->status == 0)
        f->answer =
            json_pack("{s:s, s:I, s:I, s:s, s:I}", "point", backup_point(b)->name, "messages", (json_int_t)d.bodies,
                      "damaged", (json_int_t)d.damaged, "pack", pack, "lost", (json_int_t)d.lost);
    if (f->status == 0 && backup_point(b)->cold)
        flow_note(f, json_sprintf("Not checked: %llu cold messages to which this restore point only refers. To check "
                                  "them too: mailctl backup drill",
                                  (unsigned long long)backup_point(b)->cold));
    if (f->status == 0 || f->status == ERR_CORRUPT)
        outcome_record(f, f->status || d.damaged > 0);
    backup_close(&b);
}

/* ---- main loop ---- */

static void backup_synced(struct admin_call *c)
{
    flow_begin(c, backup_work, admin_backup_result_record);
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
    flow_begin(c, list_work, NULL);
}

static void points(struct admin_call *c)
{
    flow_begin_at_source(c, list_work);
}

static void verify(struct admin_call *c)
{
    flow_begin(c, verify_work, admin_backup_result_record);
}

static void bucket(struct admin_call *c)
{
    const char *verb = strrchr(c->request.verb->name, ' ') + 1;
    flow_begin(c, strcmp(verb, "run") == 0 ? bucket_work : strcmp(verb, "list") == 0 ? list_work : verify_work, NULL);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

/* Result: {point, messages, added, added_bytes, state_bytes, lost, removed}. */
ADMIN_OPERATION(backup, 1250, backup,
    .name = "backup",
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_NONE,
    .summary = "Back up the whole cluster into a directory",
    .about = "Writes a consistent snapshot of the cluster: users and their passwords, domains, aliases, settings, "
             "mailboxes with UIDs and flags, the queue, and all mail.\n\n"
             "maild writes the backup itself, so the directory must be on the node's machine and writable by maild's "
             "user. A directory that maild and mailctl do not both see is refused, such as maild's private "
             "`/var/tmp`. Prefer a follower, because the leader is busier.\n\n"
             "Backups are incremental: later runs write only what is new, and an interrupted run resumes when it is "
             "repeated. Each run creates a restore point. --keep removes old restore points and the data that only "
             "they need, unless the new point is incomplete. Files in an unencrypted directory never change, so restic, borg "
             "or rclone can copy it at any time.\n\n"
             "Each run checks that all files are still there, and reads a share of them (`backup.verify_days`). It warns "
             "about what is missing or corrupt, and writes that again for the new restore point.\n\n"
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
             {"full", ADMIN_BOOL, .help = "write all mail again, instead of only what is new"},
             {"verify", ADMIN_BOOL, .help = "first read and check the whole directory"}},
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
    .about = "Each restore point is the whole cluster as it was at that time (UTC). DAMAGED: a backup has "
             "found that a file which the point needs is missing or corrupt.",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl backup list /var/lib/merlion-backup\n",
    .args = {{"folder", ADMIN_PATH, REQUIRED, .help = "the backup directory"}},
    .rows = "points",
    .columns = {{"point", "POINT", ADMIN_TEXT},
                {"messages", "MESSAGES", ADMIN_NUMBER},
                {"state_bytes", "STATE", ADMIN_BYTES},
                {"lost", "LOST", ADMIN_NUMBER},
                {"damaged", "DAMAGED", ADMIN_TEXT}},
    .access = {.flags = RULE_LOCAL})

ADMIN_OPERATION(backup_points, 1264, points,
    .name = "backup points",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List the restore points of one of the backup sources",
    .about = "As `mailctl backup list`, for `mailctl user restore`.",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl backup points --source bucket\n",
    .args = {BACKUP_SOURCE},
    .rows = "points",
    .columns = {{"point", "POINT", ADMIN_TEXT},
                {"messages", "MESSAGES", ADMIN_NUMBER},
                {"lost", "LOST", ADMIN_NUMBER},
                {"damaged", "DAMAGED", ADMIN_TEXT}},
    .route = {"GET", "/backups/points",
              "{points:[{point, damaged:bool, messages:int|null, cold:int|null, state_bytes:int|null, lost:int|null}]}"},
    .access = {ADMINISTRATORS_ONLY})

/* Result: {point, messages, damaged, lost, pack}. */
ADMIN_OPERATION(backup_verify, 1270, verify,
    .name = "backup verify",
    .fails_if = "damaged lost",
    .looks = true,
    .summary = "Check a backup for corruption",
    .about = "The exit status is 1 if anything in the backup is corrupt, or if messages were already lost when it was "
             "made. `mailctl backup DIRECTORY --verify` then writes again what is damaged. To rehearse a whole restore, "
             "use `mailctl backup drill`.",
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

ADMIN_OPERATION(storage_backup_run, 1430, bucket,
    .name = "storage backup run",
    .barrier = BARRIER_IF_POSSIBLE,
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_NONE,
    .summary = "Back up to the bucket now",
    .about = "This node writes a restore point with all mail that was acknowledged before. A backup that is under way "
             "elsewhere is stopped. If the command is interrupted, the next backup resumes its work.\n\n"
             "Each run checks that all objects are still there, and downloads a share of them (`backup.verify_days`). It "
             "reports what is missing or corrupt, and uploads that again for the new restore point.",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl storage backup run\nmailctl storage backup run --full\n",
    .args = {{"full", ADMIN_BOOL, .help = "upload all mail again"},
             {"verify", ADMIN_BOOL, .help = "first download and check the whole backup"}},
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
    .barrier = BARRIER_IF_POSSIBLE,
    .looks = true,
    .summary = "List the restore points in the backup bucket",
    .about = "Each restore point is the whole cluster as it was at that time (UTC). REFERRED TO counts the cold messages "
             "that it does not contain (`backup.cold_mail`). DAMAGED: a backup has found that an object which the "
             "point needs is missing or corrupt.",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl storage backup list\nmailctl storage backup list --as-of 2d\n",
    .args = {BACKUP_AS_OF},
    .rows = "points",
    .columns = {{"point", "POINT", ADMIN_TEXT},
                {"messages", "MESSAGES", ADMIN_NUMBER},
                {"cold", "REFERRED TO", ADMIN_NUMBER},
                {"state_bytes", "METADATA", ADMIN_BYTES},
                {"lost", "LOST", ADMIN_NUMBER},
                {"damaged", "DAMAGED", ADMIN_TEXT}},
    .access = {.flags = RULE_LOCAL})

ADMIN_OPERATION(storage_backup_verify, 1450, bucket,
    .name = "storage backup verify",
    .barrier = BARRIER_IF_POSSIBLE,
    .fails_if = "damaged lost",
    .looks = true,
    .summary = "Download and check a restore point in the backup bucket",
    .about = "The exit status is 1 if anything is missing or corrupt, or if messages were already lost when the point "
             "was made. The next backup then checks everything, and uploads again what is damaged.\n\n"
             "Cold mail to which the point only refers is not checked; see `mailctl backup drill`.",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl storage backup verify\n",
    .args = {{"point", ADMIN_STRING, .help = "a restore point from `mailctl storage backup list` (default: the newest)"}},
    .columns = {{"point", "POINT", ADMIN_TEXT},
                {"messages", "MESSAGES", ADMIN_NUMBER},
                {"damaged", "DAMAGED", ADMIN_NUMBER},
                {"lost", "LOST BEFORE", ADMIN_NUMBER}},
    .access = {.flags = RULE_LOCAL})
