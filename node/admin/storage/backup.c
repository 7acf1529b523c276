/* The commands that write, list and verify backups, of a directory or of the bucket. */
#include "base/json.h"
#include "node/admin/storage/backup_sources.h"
#include "node/admin/storage/backup_status.h"
#include "node/transfer/backup/bucket_run.h"
#include "node/core/backup/bucket_state.h"
#include "node/transfer/backup/directory_run.h"
#include "node/transfer/backup/drill.h"
#include "node/transfer/backup/encryption.h"
#include "node/mailbox/objectstore/storage.h"
#include "protocol/admin/result.h"

/* ---- on the job's thread ---- */

static void protection_notes(struct flow *f, const struct backup_order *o)
{
    struct backup_directory d;
    const char *folder = f->destination.folder;
    (void)backup_directory_read(folder, &d, NULL);
    if (d.is_plain && !d.plain_is_chosen)
        flow_note(f,
                  json_sprintf("WARNING: anyone who can read %s can read all mail. Run this once with --key-to FILE to "
                               "encrypt it, or with --plain to keep it so.",
                               folder));
    else if (d.is_plain)
        flow_note(f, json_sprintf("Anyone who can read %s can read all mail: encrypt off-site copies.", folder));
    if (d.is_encrypted && d.has_plain_points)
        flow_note(f, json_sprintf(BACKUP_PLAIN_LEFT ".", folder));
    if (d.is_encrypted && !backup_key_is_unexported(f->services, true))
        flow_note(f, json_sprintf("The backup is encrypted. A restore needs %s, so keep a copy outside the cluster.",
                                  flow_arg(f, "key_to") ? flow_arg(f, "key_to") : "the storage keys"));
    if (o->no_keys && !flow_flag(f, "no_keys"))
        flow_note(f, json_string("Like the previous restore point, this one lacks the key for the cluster's secrets "
                                 "(--no-keys). To include it, back up to an empty directory."));
}

static void directory_work(struct flow *f)
{
    struct backup_order o = {.place = &f->place.place,
                             .data = f->scratch.data,
                             .retention.keep = (unsigned)admin_arg_size(&f->call->request, "keep"),
                             .reserve_bytes = 2 * f->scratch.reserve_bytes,
                             .no_keys = flow_flag(f, "no_keys"),
                             .plain = flow_flag(f, "plain"),
                             .encrypt = flow_flag(f, "encrypt") || flow_arg(f, "key_to"),
                             .full = flow_flag(f, "full"),
                             .verify_all = flow_flag(f, "verify")};
    struct backup_result r;
    bool is_recorded = false;
    f->status = directory_run(f->services, &f->destination, &o, &f->job, &r, &is_recorded, &f->e);
    if (f->status)
        return;
    f->answer = backup_result_json(&r);
    backup_result_notes(&r, f->answer);
    protection_notes(f, &o);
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

/* A drill that fails does not undo the backup, so its outcome is a part of the answer. */
static void run_work(struct flow *f)
{
    (f->destination.folder ? directory_work : bucket_work)(f);
    const bool is_encrypted = json_get_bool(f->answer, "encrypted");
    if (is_encrypted && !storage_key_ids(f->services->storage).saved)
        admin_incomplete(f->answer, json_string("The backup cannot be restored until its key is saved outside the "
                                                "cluster. Run: mailctl storage key export > FILE"));
    else if (is_encrypted && backup_key_is_unexported(f->services, true))
        flow_note(f, json_string(BACKUP_KEY_ADVICE));
    if (f->status || !flow_flag(f, "drill"))
        return;
    const struct drill_order o = {.destination = f->destination, .scratch = f->scratch};
    json_t *drill = NULL;
    const int rc = drill_run(f->services, &o, &f->place, &f->job, &drill, &f->e);
    const bool passed = json_get_bool(drill, "passed");
    flow_note(
        f, json_pack("s+", passed ? "The restore drill passed." : "The restore drill FAILED. ", rc ? f->e.text : ""));
    json_array_extend(json_object_get(f->answer, "notes"), json_object_get(drill, "notes"));
    json_object_update_new(f->answer, json_pack("{s:o?, s:i}", "drill", drill, "failed_drills", !passed));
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
    struct backup_directory d;
    const char *folder = f->destination.folder;
    if (folder && backup_directory_read(folder, &d, NULL) == 0 && d.is_encrypted && d.has_plain_points)
        flow_note(f, json_sprintf(BACKUP_PLAIN_LEFT ".", folder));
}

/* The next backup reuses the files of the newest restore point, so the cluster remembers whether they are intact. */
static void outcome_record(struct flow *f, bool damaged)
{
    struct err_detail why;
    const char *point = flow_arg(f, "point");
    json_auto_t *last = f->destination.folder ? backup_directory_get(f->services, &f->destination)
                                              : backup_record_get(f->services, BACKUP_RESULT);
    bool is_newest = !point || slice_eq(slice_str(point), slice_str(json_get_string(last, "point")));
    if (is_newest && backup_check_record(f->services, &f->destination, damaged, true, &why) != 0 && f->answer)
        flow_note(f, json_pack("s+", "mailctl status may not show this result: ", why.text));
    else if (is_newest && damaged && f->answer)
        flow_note(f, f->destination.folder
                         ? json_sprintf("To write again what is damaged: mailctl backup run %s --verify",
                                        f->destination.folder)
                         : json_string(BACKUP_DAMAGE_ADVICE));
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

static void run(struct admin_call *c)
{
    flow_begin(c, run_work, admin_backup_result_record);
}

/* All that was acknowledged before is in it. Of a node that was given up: all that it has, but only in a directory that is named. */
static void run_synced(struct admin_call *c)
{
    if (c->host->services->given_up && admin_arg_given(&c->request, "folder"))
        run(c);
    else
        admin_synced(c, run);
}

static void read_begin(struct admin_call *c)
{
    if (admin_arg_given(&c->request, "source"))
        flow_begin_at_source(c, list_work);
    else if (c->request.verb->rows)
        flow_begin(c, list_work, NULL);
    else
        flow_begin(c, verify_work, admin_backup_result_record);
}

/* A directory that is named can be read on a node that is no member. */
static void list_or_verify(struct admin_call *c)
{
    if (admin_arg_given(&c->request, "folder"))
        read_begin(c);
    else
        admin_synced_if_possible(c, read_begin);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define BACKUP_POINT_COLUMNS {"point", "POINT", ADMIN_TEXT}, {"messages", "MESSAGES", ADMIN_NUMBER}

/* Result: {point, messages, added, added_bytes, state_bytes, lost, removed}, and with --drill {drill, failed_drills}. */
ADMIN_OPERATION(backup_run, 1252, run_synced,
    .name = "backup run",
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_NONE,
    .fails_if = "failed_drills",
    .summary = "Back up the whole cluster now",
    .about = "This node writes a restore point with all that was acknowledged before: users and their passwords, domains, aliases, "
             "settings, mailboxes with UIDs and flags, the queue, and all mail. Only what is new is written, and an interrupted run "
             "resumes when it is repeated. A backup to the bucket that is under way elsewhere is stopped.\n\n"
             "Each run checks that all files are still there, and reads a share of them (`backup.verify_days`). It warns "
             "about what is missing or corrupt, and writes that again for the new restore point.\n\n"
             "The exit status is 1 if the restore point lacks mail (LOST), or if its key is not saved. The point is still written and shown.\n\n"
             "A directory must be empty or hold an earlier backup, and maild and mailctl must both see it. maild's user must be able to write "
             "to it.\n\n"
             "A new directory is encrypted with the storage keys, which a restore needs. It is refused until they are saved, with "
             "--key-to or `mailctl storage key export`, or until you choose --plain. Later runs need neither option: a directory stays "
             "encrypted or plain, and keeps --no-keys, but not --keep.\n\n"
             "An unencrypted directory of an earlier release is a problem in `mailctl status` until one run has --key-to, --encrypt or "
             "--plain. Encrypting copies all mail again, and then moves the earlier restore points to its subdirectory before-encryption.",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl backup run --drill\nmailctl backup run /var/lib/merlion-backup --keep 14 --key-to /root/storage.key\n",
    .args = {BACKUP_FOLDER,
             {"full", ADMIN_BOOL, .help = "write all mail again, instead of only what is new"},
             {"verify", ADMIN_BOOL, .help = "first read and check the whole backup"},
             {"keep", ADMIN_COUNT, .help = "keep only this many of the directory's newest restore points (default: all)"},
             {"key_to", ADMIN_STRING, .help = "first save the storage keys in this new file, which only its owner can read; implies --encrypt"},
             {"encrypt", ADMIN_BOOL, .help = "encrypt a directory that is unencrypted so far, with keys that are already saved"},
             {"plain", ADMIN_BOOL, .help = "leave the directory unencrypted: anyone who can read it can read all mail and secrets"},
             {"no_keys", ADMIN_BOOL, .help = "omit the key that decrypts the cluster's secrets from the directory, from now on"},
             {"drill", ADMIN_BOOL, .help = "then run `mailctl backup drill`; the exit status is 1 if that fails"}},
    .columns = {BACKUP_POINT_COLUMNS, {"added", "NEW", ADMIN_NUMBER}, {"added_bytes", "WRITTEN", ADMIN_BYTES},
                {"state_bytes", "METADATA", ADMIN_BYTES}, {"lost", "LOST", ADMIN_NUMBER}, {"removed", "POINTS REMOVED", ADMIN_NUMBER}},
    .destroys = "the older restore points",
    .destroys_with = "keep",
    .access = {.flags = RULE_LOCAL})

/* The result has null where a point's manifest is corrupt. */
ADMIN_OPERATION(backup_list, 1260, list_or_verify,
    .name = "backup list",
    .looks = true,
    .summary = "List the restore points",
    .about = "Each restore point is the whole cluster as it was at that time (UTC). DAMAGED: a backup has found that a file which the point "
             "needs is missing or corrupt. REFERRED TO counts the cold messages that it does not contain (`backup.cold_mail`).",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl backup list\nmailctl backup list /var/lib/merlion-backup\nmailctl backup list --as-of 2d\n",
    .args = {BACKUP_FOLDER, BACKUP_SOURCE(""), BACKUP_AS_OF},
    .rows = "points",
    .columns = {BACKUP_POINT_COLUMNS, {"state_bytes", "STATE", ADMIN_BYTES}, {"lost", "LOST", ADMIN_NUMBER},
                {"damaged", "DAMAGED", ADMIN_TEXT}, {"cold", "REFERRED TO", ADMIN_NUMBER}},
    .route = {"GET", "/backups/points",
              "{points:[{point, damaged:bool, messages:int|null, cold:int|null, state_bytes:int|null, lost:int|null}]}"},
    .access = {ADMINISTRATORS_ONLY})

/* Result: {point, messages, damaged, lost, pack}. */
ADMIN_OPERATION(backup_verify, 1270, list_or_verify,
    .name = "backup verify",
    .fails_if = "damaged lost",
    .looks = true,
    .summary = "Check a backup for corruption",
    .about = "The exit status is 1 if anything is missing or corrupt, or if messages were already lost when the point was made. "
             "`mailctl backup run --verify` then writes again what is damaged. Cold mail to which the point only refers is not checked. "
             "To rehearse a whole restore, use `mailctl backup drill`.",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl backup verify\nmailctl backup verify /var/lib/merlion-backup\n",
    .args = {BACKUP_FOLDER, BACKUP_POINT},
    .columns = {BACKUP_POINT_COLUMNS, {"damaged", "DAMAGED", ADMIN_NUMBER}, {"pack", "IN FILE", ADMIN_TEXT}, {"lost", "LOST BEFORE", ADMIN_NUMBER}},
    .access = {.flags = RULE_LOCAL})
