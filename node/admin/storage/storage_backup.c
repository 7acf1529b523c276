/* `backup set`, `bucket`, `resume` and `remove`, on the command's thread. The commands that read or write the
 * backup itself are in backup.c and backup_restore.c. */
#include "base/auto.h"
#include "node/admin/storage/storage.h"

#include "base/json.h"
#include "node/admin/storage/backup_status.h"
#include "node/core/backup/bucket_state.h"
#include "node/transfer/backup/records.h"
#include "node/mailbox/objectstore/probe.h"
#include "store/backup.h"

static int no_bucket(struct storage_command *c, struct err_detail *e)
{
    c->hint = "see: mailctl backup set --help";
    return err_set(e, ERR_NOTFOUND, "no backup bucket is configured");
}

/* ---- set ---- */

static void owner_check(void *arg, const struct backup_point *p)
{
    uint64_t *cluster_id = arg;
    if (p->cluster_id && p->cluster_id != *cluster_id)
        *cluster_id = 0;
}

/* The place must be empty, or hold this cluster's backups. *empty_r: it has no catalog. */
static int place_check(struct storage_command *c, const struct storage_config *config, bool *empty_r,
                       struct err_detail *e)
{
    const struct cold_access *access = storage_access(c->services->storage);
    struct s3 *s3 = s3_new(config, &(struct s3_options){.canceled = &c->job.canceled});
    const struct backup_place place = {.bucket = s3_bucket(s3), .key = access->key, .key_arg = access->arg};
    struct replication_now now;
    replication_now(c->services->replication, &now);
    int rc = backup_points(&place, owner_check, &now.cluster_id, e);
    s3_free(&s3);
    *empty_r = rc == ERR_NOTFOUND;
    if (rc == ERR_STALE || (rc == 0 && now.cluster_id == 0))
        rc = err_set(e, ERR_CONFLICT, "that place holds backups of another cluster: use another --prefix");
    return *empty_r ? 0 : rc;
}

static bool holds_cold_mail(const struct storage_command *c, const struct storage_config *config)
{
    AUTO_VIEW v = nullptr;
    struct store_tiering t;
    AUTO(storage_config) cold = {};
    if (store_view_open(c->services->store, &v))
        return false;
    store_tiering_get(v, &t);
    return t.bucket.n && storage_config_decode(t.bucket, NULL, &cold, NULL) == 0 &&
           strcmp(cold.endpoint, config->endpoint) == 0 && strcmp(cold.bucket, config->bucket) == 0;
}

static int bucket_test(struct storage_command *c, const struct storage_config *config, bool *empty_r,
                       struct err_detail *e)
{
    struct bucket_probe probe;
    struct storage_keys keys;
    c->hint = "nothing was changed";
    int rc = bucket_probe_run(config, &c->job.canceled, &probe, e);
    if (rc == 0)
        rc = place_check(c, config, empty_r, e);
    if (rc) /* it is the bucket that denies, not this cluster */
        return rc == ERR_DENIED || rc == ERR_PROTOCOL ? ERR_INVALID : rc;
    storage_quirks_note(c, config, &probe);
    if (holds_cold_mail(c, config))
        storage_command_note(c, "WARNING: this bucket also holds the cold mail, so losing it would lose both copies.");
    rc = storage_keys_ensure(c->services->storage, &keys, e);
    storage_keys_wipe(&keys);
    return rc;
}

/* A new place starts with a backup at once. Only an empty one ends a pause: any other may be in another cluster's use. */
static int config_commit(struct storage_command *c, const struct bucket_state *st, const struct storage_config *config,
                         bool moved, bool empty, struct err_detail *e)
{
    AUTO_BUF stored = {};
    storage_config_encode(config, c->services->replication, &stored);
    const uint8_t nobody[sizeof(uint64_t)] = {0};
    const struct bucket_change changes[] = {
        {BACKUP_BUCKET, buf_slice(&stored)},
        {.name = BACKUP_FAILURE},
        {.name = BACKUP_ALIVE},
        {.name = BACKUP_RESULT},
        {.name = BACKUP_DAMAGED},
        {.name = BACKUP_BUCKET_DAMAGE},
        {BACKUP_WRITERS, buf_len(&st->writers) ? buf_slice(&st->writers) : slice_make(nobody, sizeof nobody)},
        {BACKUP_RENEWAL, buf_slice(&st->renewal)},
        {.name = BACKUP_RIVAL},
    };
    enum { CHANGES_ALWAYS = 3, CHANGES_IF_MOVED = 6 };
    const size_t n = empty || buf_len(&st->bucket) == 0 ? sizeof changes / sizeof *changes
                     : moved                            ? CHANGES_IF_MOVED
                                                        : CHANGES_ALWAYS;
    return bucket_state_write(c->services, changes, n, e);
}

static int set_work(struct storage_command *c, struct err_detail *e)
{
    AUTO(bucket_state) st;
    AUTO(storage_config) config = {0};
    bool moved = false;
    bool empty = false;
    int rc = bucket_state_read(c->services, &st, e);
    if (rc == 0)
        rc = storage_command_config(c, buf_slice(&st.bucket), &config, &moved, e);
    if (rc == ERR_INVALID)
        c->hint = "see: mailctl backup set --help";
    if (rc == 0)
        rc = bucket_test(c, &config, &empty, e);
    if (rc == 0)
        rc = config_commit(c, &st, &config, moved, empty, e);
    if (rc == 0) {
        json_object_update_new(c->answer, storage_config_json(&config));
        storage_command_note(c, "A restore needs the storage keys. Keep a copy outside the cluster: mailctl storage "
                                "key export");
        storage_command_note(c, "To follow the backups: mailctl backup status");
    }
    return rc;
}

/* ---- status ---- */

static void member_copy(json_t *to, const char *name, const json_t *from, const char *source)
{
    json_t *value = json_object_get(from, source);
    json_object_set(to, name, value ? value : json_null());
}

static int status_work(struct storage_command *c, struct err_detail *e)
{
    static const char *const counts[] = {"point", "messages", "cold",           "added_bytes",
                                         "lost",  "points",   "locked_until_ms"};
    AUTO(bucket_state) st;
    AUTO(storage_config) config = {0};
    int rc = bucket_state_read(c->services, &st, e);
    if (rc == 0 && buf_len(&st.bucket))
        rc = storage_config_decode(buf_slice(&st.bucket), NULL, &config, e);
    if (rc == 0) {
        json_object_update_new(c->answer, storage_config_json(&config));
        json_object_set_new(c->answer, "state", json_string(bucket_state_name(&st)));
        json_object_set_new(c->answer, "next_ms", st.next_ms && !st.alive ? json_integer(st.next_ms) : json_null());
        for (size_t i = 0; i < sizeof counts / sizeof *counts; i++)
            member_copy(c->answer, counts[i], st.result, counts[i]);
        member_copy(c->answer, "last_ms", st.result, "time_ms");
        member_copy(c->answer, "error", st.failure, "error");
        if (buf_len(&st.bucket) == 0)
            storage_command_note(c, "No backup bucket is configured. See: mailctl backup set --help");
        admin_backup_bucket_explain(c->services, &st, c->answer);
        json_auto_t *damage = backup_damage_get(c->services, BACKUP_BUCKET_DAMAGE);
        if (damage)
            storage_command_note(c,
                                 "WARNING: a backup found that %s. A successful mailctl backup drill ends this report.",
                                 json_get_string(damage, "text"));
    }
    return rc;
}

/* ---- resume and remove ---- */

static int resume_work(struct storage_command *c, struct err_detail *e)
{
    AUTO(bucket_state) st;
    int rc = bucket_state_read(c->services, &st, e);
    const struct bucket_change changes[] = {{BACKUP_RENEWAL, buf_slice(&st.renewal)},
                                            {.name = BACKUP_RIVAL},
                                            {.name = BACKUP_WRITERS},
                                            {.name = BACKUP_ALIVE},
                                            {.name = BACKUP_FAILURE}};
    if (rc == 0 && buf_len(&st.bucket) == 0)
        rc = no_bucket(c, e);
    if (rc == 0 && st.paused)
        rc = bucket_state_write(c->services, changes, sizeof changes / sizeof *changes, e);
    return rc;
}

static int remove_work(struct storage_command *c, struct err_detail *e)
{
    static const struct bucket_change changes[] = {{.name = BACKUP_BUCKET},       {.name = BACKUP_RENEWAL},
                                                   {.name = BACKUP_RIVAL},        {.name = BACKUP_RUN},
                                                   {.name = BACKUP_ALIVE},        {.name = BACKUP_RESULT},
                                                   {.name = BACKUP_FAILURE},      {.name = BACKUP_DAMAGED},
                                                   {.name = TIERING_BACKUP_HOLD}, {.name = BACKUP_BUCKET_DAMAGE}};
    AUTO(bucket_state) st;
    int rc = bucket_state_read(c->services, &st, e);
    if (rc == 0)
        rc = buf_len(&st.bucket) ? bucket_state_write(c->services, changes, sizeof changes / sizeof *changes, e)
                                 : no_bucket(c, e);
    return rc;
}

STORAGE_HANDLER(set_begin, admin_synced, set_work)
STORAGE_HANDLER(status_begin, admin_synced_if_possible, status_work)
STORAGE_HANDLER(resume_begin, admin_synced, resume_work)
STORAGE_HANDLER(remove_begin, admin_synced, remove_work)

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define BACKUP_PLACE_COLUMNS \
    {"endpoint", "ENDPOINT", ADMIN_TEXT}, {"region", "REGION", ADMIN_TEXT}, {"bucket", "BUCKET", ADMIN_TEXT}, {"prefix", "PREFIX", ADMIN_TEXT}

/* mailctl turns the local arguments into other operations (ctl/backup.c). */
ADMIN_OPERATION(backup_set, 1251, set_begin,
    .name = "backup set",
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_ONE,
    .summary = "Back up the cluster to an S3-compatible bucket",
    .about = "The first call needs `--endpoint`, `--region`, `--bucket` and `--access-key`. It tests the bucket, and the "
             "leader starts the first backup. Later ones are incremental, and follow the settings `backup.every_hours`, "
             "`backup.every_minutes`, `backup.hour_utc` and `backup.keep`. `backup.lock_days` protects them with S3 Object Lock. "
             "Cold mail need not be in use, and may be at another provider.\n\n"
             "The secret key is prompted for, or read from standard input. Later calls change only the options that are "
             "given.\n\n"
             "Backups are encrypted with the storage keys. Keep the file of --key-to outside the cluster: nothing can be restored "
             "without it. The audit log has the steps: `backup set`, `storage key export` and `settings set`.",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl backup set --endpoint https://s3.example.net --region garage --bucket backup --access-key GK5e1a90c3 "
                "--every 15m --drill-every 30d --key-to storage.key\n"
                "mailctl backup set --access-key GK7d09e1b4 < new-secret.txt\n",
    .args = {STORAGE_BUCKET_ARGS,
             {"every", ADMIN_COUNT, .local = true, .unit_s = 60, .help = "back up this often, such as 15m, and not only daily (`backup.every_minutes`)"},
             {"drill_every", ADMIN_COUNT, .local = true, .unit_s = 24 * 3600, .help = "run a restore drill this often, such as 30d (`backup.drill_days`)"},
             {"key_to", ADMIN_STRING, .local = true, .help = "write the storage keys to this new file, which only its owner can read"}},
    .columns = {BACKUP_PLACE_COLUMNS},
    .destroys = NOTHING,
    .route = {"PATCH", "/storage/backup", "{" BUCKET_PLACE_FIELDS "}"},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(backup_bucket, 1282, status_begin,
    .name = "backup bucket",
    .looks = true,
    .summary = "Show the backup bucket, and the last and next backup",
    .about = "STATE is `off`, `idle`, `running`, `failing` or `paused`. The command makes no request to the bucket.",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl backup bucket\n",
    .columns = {{"state", "STATE", ADMIN_TEXT},
                BACKUP_PLACE_COLUMNS,
                {"point", "LAST POINT", ADMIN_TEXT},
                {"messages", "MESSAGES", ADMIN_NUMBER},
                {"cold", "REFERRED TO", ADMIN_NUMBER},
                {"lost", "LOST", ADMIN_NUMBER},
                {"points", "POINTS", ADMIN_NUMBER},
                {"locked_until_ms", "LOCKED UNTIL", ADMIN_TIME},
                {"next_ms", "NEXT", ADMIN_TIME}},
    .route = {"GET", "/storage/backup",
              "{state, " BUCKET_PLACE_FIELDS ", point:string|null, last_ms:int|null, messages:int|null, cold:int|null, added_bytes:int|null, "
              "lost:int|null, points:int|null, locked_until_ms:int|null, error:string|null, next_ms:int|null}"},
    .access = {ADMINISTRATORS_ONLY})

ADMIN_OPERATION(backup_resume, 1292, resume_begin,
    .name = "backup resume",
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_ONE,
    .summary = "Continue backups after a restore, a recovery or a clone",
    .about = "Two clusters must not write to one backup, because each removes the other's restore points. So a restored "
             "or recovered cluster pauses its backups, and so does one that finds another's writes.\n\n"
             "Run this only on the cluster that remains. For a copy that runs beside the original, use `mailctl "
             "backup set` with another `--prefix`, or `mailctl backup remove`.",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl backup resume\n",
    .destroys = "the restore points of another cluster as they expire",
    .confirm = "This cluster will add and remove restore points, and any other that uses them will pause. Resume?",
    .done = "Backups to the bucket are active.\n",
    .route = {"POST", "/storage/backup/resume", "{}"},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(backup_remove, 1294, remove_begin,
    .name = "backup remove",
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_ONE,
    .summary = "Stop backing up to the bucket",
    .about = "The objects stay in the bucket, and `maild restore` can still read them. Restore points that only refer "
             "to cold mail no longer keep its packs from being deleted.",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl backup remove\n",
    .destroys = NOTHING,
    .confirm = "Stop backing up to the bucket?",
    .done = "The cluster no longer backs up to a bucket.\n",
    .route = {"DELETE", "/storage/backup", "{}"},
    .access = {.flags = RULE_SENSITIVE})
