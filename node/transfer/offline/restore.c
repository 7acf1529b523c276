/* In this order, so that one that was cut short can be run again and copies no body twice:
 *
 *   DIR/restoring ─► bodies ─► state ─► bodies from other sources ─► Raft's log ─► identity ─► DIR/restoring goes
 */
#include "node/transfer/offline/restore.h"

#include "base/clock.h"
#include "base/tree.h"
#include "node/core/backup/bucket_state.h"
#include "node/transfer/backup/config_copy.h"
#include "node/transfer/backup/losses.h"
#include "node/transfer/backup/sources.h"
#include "node/transfer/offline/appender.h"
#include "node/transfer/offline/audit.h"
#include "node/transfer/offline/folder.h"
#include "node/core/runtime/disk_space.h"
#include "node/core/settings/settings.h"
#include "node/transfer/offline/recover.h"
#include "node/transfer/offline/restore_cold.h"
#include "replication/replication.h"
#include "store/backup.h"
#include "store/ownership.h"
#include "store/tiering.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PROGRESS_MS = 1000, DEPTH = 16, DAY_MS = 24 * 3600 * 1000, START_MS = 3600 * 1000 };

struct restoring {
    const struct config *c;
    struct backup *backup;
    struct blob_log *blobs;
    struct store *store;
    struct appender *appender;
    struct buf keys; /* of the cluster's secrets */
    int keys_status;
    struct restore_cold cold;
    struct body_sources sources;
    struct backup_progress progress;
    int status;
    struct buf lost;  /* email ids */
    struct buf notes; /* printed when the store is closed */
    uint64_t lost_cold;
    struct losses losses;
    bool keep_cold, had_bucket, had_backup_bucket;
    int64_t told_ms;
    struct err_detail e;
};

static int failed(struct restoring *r, int rc, const char *what)
{
    return err_set(&r->e, rc, "%s: %s", what, err_text(rc));
}

static bool progress(void *arg, const struct backup_progress *p)
{
    struct restoring *r = arg;
    int64_t now = clock_steady_ms();
    if (now - r->told_ms < PROGRESS_MS)
        return true;
    r->told_ms = now;
    if (p->total == 0 && p->bodies)
        fprintf(stderr, "%s: %llu\n", p->what, (unsigned long long)p->bodies);
    else if (p->total == 0)
        fprintf(stderr, "%s: %llu MB\n", p->what, (unsigned long long)(p->bytes >> 20));
    else
        fprintf(stderr, "%s: %llu of %llu, %llu MB\n", p->what, (unsigned long long)p->bodies,
                (unsigned long long)p->total, (unsigned long long)(p->bytes >> 20));
    return true;
}

/* ---- the folder ---- */

bool restore_is_unfinished(const char *data)
{
    return folder_has(data, "restoring");
}

static int file_touch(struct restoring *r, const char *name)
{
    char path[FOLDER_PATH_SIZE];
    int fd = open(folder_path(path, r->c->data, name), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    int rc = fd >= 0 && fsync(fd) == 0 ? 0 : err_set(&r->e, ERR_IO, "cannot create %s: %s", path, strerror(errno));
    if (fd >= 0)
        close(fd);
    return rc;
}

/* Of this process alone until it ends. */
static int folder_begin(struct restoring *r)
{
    if (mkdir(r->c->data, 0700) != 0 && errno != EEXIST)
        return err_set(&r->e, ERR_IO, "cannot create %s: %s", r->c->data, strerror(errno));
    int rc = file_touch(r, "lock");
    if (rc == 0 && (rc = folder_take(r->c->data)) != 0)
        err_set(&r->e, rc, "nothing was restored");
    return rc;
}

/* Bodies that are there already are not copied again. */
static int folder_prepare(struct restoring *r)
{
    static const char *const parts[] = {"state", "raft", "raft.mark", "held", "node"};
    const char *data = r->c->data;
    char path[FOLDER_PATH_SIZE];
    bool again = restore_is_unfinished(data);
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        if (!folder_has(data, parts[i]))
            continue;
        if (!again)
            return err_set(&r->e, ERR_EXISTS,
                           "%s already contains a node's data. To restore a backup there, first move that data aside "
                           "with maild reset --config %s",
                           data, r->c->path);
        tree_remove(folder_path(path, data, parts[i]));
    }
    return file_touch(r, "restoring");
}

static uid_t owner;
static gid_t group;

static int entry_give(const char *path, const struct stat *st, int type, struct FTW *where)
{
    (void)st, (void)type, (void)where;
    return lchown(path, owner, group);
}

/* Run by root, it leaves nothing that the node's user cannot open. */
static int folder_finish(struct restoring *r)
{
    char path[FOLDER_PATH_SIZE];
    struct stat st;
    sync();
    if (unlink(folder_path(path, r->c->data, "restoring")) != 0 || stat(r->c->data, &st) != 0)
        return err_set(&r->e, ERR_IO, "%s: %s", path, strerror(errno));
    owner = st.st_uid;
    group = st.st_gid;
    if (geteuid() == 0 && owner != 0 && nftw(r->c->data, entry_give, DEPTH, FTW_PHYS) != 0)
        return err_set(&r->e, ERR_IO, "cannot change the owner of the files in %s: %s", r->c->data, strerror(errno));
    return 0;
}

/* ---- bodies ---- */

static bool body_wanted(void *arg, const struct body_hash *hash)
{
    struct restoring *r = arg;
    struct store_view *v;
    bool hot = true;
    if (r->keep_cold && store_view_open(r->store, &v) == 0) {
        hot = store_body_is_hot(v, hash);
        store_view_close(&v);
    }
    return hot && blob_verify(r->blobs, hash) != 0;
}

static int body_take(void *arg, struct bytes *record)
{
    struct restoring *r = arg;
    return appender_add(r->appender, record, &r->e);
}

static int bodies_restore(struct restoring *r, const struct backup_watch *w)
{
    const struct backup_visitor v = {.arg = r, .wanted = body_wanted, .body = body_take};
    int rc = blob_open(r->c->data, &(struct blob_options){.segment_bytes = disk_segment_bytes(r->c->data)}, &r->blobs,
                       &r->e);
    if (rc)
        return rc;
    r->appender = appender_new(r->blobs);
    rc = backup_bodies(r->backup, &v, w, &r->e);
    int last = appender_finish(&r->appender, &r->e);
    return rc ? rc : last;
}

/* ---- the state ---- */

/* The packs that were in use at the time of the backup are certain to exist only for the delay of deletion. */
static int cold_settle(struct restoring *r, int64_t backup_ms)
{
    struct store_view *v;
    struct store_tiering t;
    int rc = store_view_open(r->store, &v);
    if (rc)
        return failed(r, rc, "cannot read the metadata store");
    store_tiering_get(v, &t);
    int64_t delay_ms = (int64_t)setting_number(v, SETTING_STORAGE_DELETE_AFTER_DAYS, STORE_KEEP_MAX) * DAY_MS;
    struct slice configured;
    r->had_backup_bucket = store_setting_get(v, SLICE_LITERAL(BACKUP_BUCKET), &configured) == 0;
    store_view_close(&v);
    r->had_bucket = t.bucket.n > 0;
    if (!r->had_bucket || !r->keep_cold)
        return 0;
    if (backup_point(r->backup)->cold) /* the packs were held for it, and there is no other copy */
        return 0;
    if (clock_wall_ms() + START_MS - backup_ms > (delay_ms > TIERING_LINGER_MS ? delay_ms : TIERING_LINGER_MS))
        return err_set(
            &r->e, ERR_STALE,
            "the restore point is too old for storage.delete_after_days, so packs that it refers to may have "
            "been deleted: restore it without --keep-cold");
    return 0;
}

/* The calls of a copy would hide an outage of the original. */
static int heartbeat_remove(struct restoring *r)
{
    int rc = store_setting_remove(r->store, setting_name(SETTING_HEARTBEAT_URL));
    if (rc == 0)
        buf_append_str(&r->notes,
                       "The heartbeat is off. If this cluster replaces the old one, set heartbeat.url again.\n");
    return rc && rc != ERR_NOTFOUND ? failed(r, rc, "cannot turn off the heartbeat") : 0;
}

static int state_restore(struct restoring *r, const struct backup_watch *w)
{
    struct store_import *i;
    struct store_position p;
    int rc = store_open(r->c->data, &(struct store_options){0}, &r->store, &r->e);
    if (rc || (rc = backup_state(r->backup, r->c->data, w, &i, &p, &r->e)) != 0 ||
        (rc = store_import_swap(r->store, &i, &r->e)) != 0)
        return rc;
    return cold_settle(r, p.time_ms);
}

/* ---- what is still missing ---- */

static bool packs_progress(void *arg, uint64_t packs)
{
    return progress(arg, &(struct backup_progress){.what = "checking the bucket for cold mail", .bodies = packs});
}

/* A bucket that cannot be read is reported, but stops no restore. */
static int cold_open(struct restoring *r, struct store_view *v)
{
    struct err_detail *why = &r->sources.cold_error;
    r->sources = (struct body_sources){.backup = r->backup, .store = r->store};
    if (!r->had_bucket)
        return 0;
    if (r->keys_status)
        err_set(why, 0, "the backup lacks the keys for its credentials");
    else if (restore_cold_open(&r->cold, v, buf_slice(&r->keys), why) == 0 &&
             (!r->keep_cold || restore_cold_check(&r->cold, v, packs_progress, r, why) == 0))
        *why = (struct err_detail){""};
    r->sources.cold = r->cold.s3 ? &r->cold.access : NULL;
    if (buf_len(&r->cold.missing) && !backup_point(r->backup)->cold)
        return err_set(
            &r->e, ERR_NOTFOUND,
            "packs are missing from the bucket for cold mail, but the backup has their mail: restore it without "
            "--keep-cold");
    return 0;
}

static bool body_complete(void *arg, const struct store_content *c)
{
    struct restoring *r = arg;
    struct bytes *record = NULL;
    if (c->pack && r->keep_cold) {
        if (restore_cold_lacks(&r->cold, c->pack))
            buf_put_u64(&r->lost, c->email_id);
        return true;
    }
    if (blob_has(r->blobs, &c->hash))
        return true;
    int rc = body_sources_read(&r->sources, c, &record, &r->e);
    if (rc == ERR_NOTFOUND) {
        blob_missing_add(r->blobs, &c->hash);
        buf_put_u64(&r->lost, c->email_id);
        r->lost_cold += c->pack != 0;
    } else if ((r->status = rc) == 0) {
        r->progress.bytes += record->n;
        r->status = appender_add(r->appender, record, &r->e);
    }
    bytes_unref(&record);
    return r->status == 0 && progress(r, &r->progress);
}

static int bodies_complete(struct restoring *r)
{
    struct store_view *v;
    int rc = store_view_open(r->store, &v);
    if (rc)
        return failed(r, rc, "cannot read the metadata store");
    r->progress.what = "copying messages from other sources";
    r->appender = appender_new(r->blobs);
    if ((r->status = cold_open(r, v)) == 0)
        store_content_each(v, 0, body_complete, r);
    rc = appender_finish(&r->appender, r->status ? NULL : &r->e);
    losses_begin(&r->losses, r->c->data, LOSSES_OF_RESTORE);
    losses_add_bodies(&r->losses, v, buf_slice(&r->lost));
    losses_end(&r->losses);
    store_view_close(&v);
    body_sources_close(&r->sources);
    if (r->status || rc)
        return r->status ? r->status : rc;
    if (r->had_bucket && !r->keep_cold && (rc = store_packs_abandon(r->store)) != 0)
        return failed(r, rc, "cannot detach the bucket");
    return (rc = blob_index_flush(r->blobs)) ? failed(r, rc, "cannot write the body index") : 0;
}

static int keys_read(struct restoring *r)
{
    r->keys_status = backup_keys(r->backup, &r->keys, &r->e);
    if (r->keys_status)
        buf_wipe(&r->keys);
    return r->keys_status == ERR_NOTFOUND || r->keys_status == ERR_CORRUPT ? 0 : r->keys_status;
}

static void pairings_note(void *arg, const struct backup_point *p)
{
    struct backup_point *newest = arg;
    if (p->pairings && strcmp(p->name, newest->name) > 0)
        *newest = *p;
}

/* A domain may have moved to a cluster that was paired only after this restore point. */
static int later_pairings_await(struct restoring *r, const struct backup_place *place)
{
    struct backup_point newest = *backup_point(r->backup);
    (void)backup_points(place, pairings_note, &newest,
                        &(struct err_detail){0}); /* their damage must not stop a restore */
    if (newest.pairings == backup_point(r->backup)->pairings)
        return 0;
    buf_printf(&r->notes, "The cluster's pairings changed after this restore point. Pair it again as it was at %s.\n",
               newest.name);
    int rc = store_unconfirmed_set(r->store, newest.pairings);
    return rc ? failed(r, rc, "cannot record the pairings") : 0;
}

static int cluster_restore(struct restoring *r)
{
    if (r->keys_status) {
        printf("The keys for the cluster's secrets are missing or corrupt in the backup. Set the smarthost passwords\n"
               "again (mailctl settings set queue.routes), and rotate the DKIM keys (mailctl domain sign --rotate).\n"
               "Directory logins, opaque tokens and TOTP codes do not work until you set their secrets again (mailctl\n"
               "directory set --password-stdin, oidc set --client-secret-file, user totp enroll).\n");
        if (r->had_bucket || r->had_backup_bucket || backup_is_encrypted(r->backup))
            puts("Cold mail and encrypted backups need mailctl storage key import, and each bucket needs its secret "
                 "key\n"
                 "again (mailctl storage set --access-key ID, backup set --access-key ID).");
    }
    const struct replication_restored n = {.data_dir = r->c->data,
                                           .name = r->c->name,
                                           .advertise = r->c->peer_advertise,
                                           .cluster_id = backup_point(r->backup)->cluster_id,
                                           .keys = buf_slice(&r->keys)};
    return replication_restore(&n, r->store, &r->e);
}

/* ---- all of it ---- */

static int restore(struct restoring *r, const struct backup_place *place, const char *point)
{
    const struct backup_watch w = *place->salvage;
    int rc = backup_open(place, point, &r->backup, &r->e);
    if (rc == 0 && backup_point(r->backup)->cold)
        r->keep_cold = true;
    if (rc == 0)
        rc = backup_state_check(r->backup, &w, &r->e);
    if (rc == 0 && (rc = folder_begin(r)) == 0)
        rc = folder_prepare(r);
    if (rc == 0 && r->keep_cold) /* the state tells which bodies stay in the bucket */
        rc = state_restore(r, &w);
    if (rc == 0)
        rc = bodies_restore(r, &w);
    if (rc == 0 && !r->keep_cold)
        rc = state_restore(r, &w);
    if (rc == 0 && point)
        rc = later_pairings_await(r, place);
    if (rc == 0 && (rc = keys_read(r)) == 0 && (rc = bodies_complete(r)) == 0 && (rc = heartbeat_remove(r)) == 0)
        rc = cluster_restore(r);
    if (rc == 0 && config_copies_extract(r->store, buf_slice(&r->keys), r->c->data))
        buf_printf(&r->notes, "The nodes' configuration files are in %s/" CONFIG_COPY_DIRECTORY ".\n", r->c->data);
    if (rc == 0)
        offline_audit(r->c, "maild restore", backup_point(r->backup)->name);
    return rc;
}

static void losses_tell(const struct restoring *r)
{
    const char *cold_error = r->sources.cold_error.text;
    if (r->sources.salvaged || backup_was_salvaged(r->backup))
        puts("The restore point is damaged. Other copies were used: older versions of objects, other files or cold "
             "mail.");
    if (buf_len(&r->lost))
        printf("%zu message bodies are missing or corrupt in the backup, and are lost (see mailctl status).\n%s\n",
               buf_len(&r->lost) / sizeof(uint64_t), r->losses.summary.text);
    if (cold_error[0] && r->keep_cold)
        printf("The bucket for cold mail was not checked: %s\n", cold_error);
    else if (cold_error[0] && r->lost_cold)
        printf("The bucket for cold mail may have %llu of them, but cannot be read: %s\n"
               "To get them, run maild reset, and restore again with --keep-cold or when that bucket is back.\n",
               (unsigned long long)r->lost_cold, cold_error);
}

static void tell(const struct restoring *r)
{
    const struct backup_point *p = backup_point(r->backup);
    printf("%s is now a single-node cluster, restored to %s: %llu messages.\n", r->c->name, p->name,
           (unsigned long long)p->bodies);
    losses_tell(r);
    if (r->had_bucket)
        puts(r->keep_cold
                 ? "Cold mail stays in the bucket: check it with mailctl storage test --packs.\n"
                   "When the old cluster is gone for good, run mailctl storage claim."
                 : "Cold mail was restored to this disk, and no bucket is configured: run mailctl storage set with a "
                   "new prefix.");
    if (r->had_backup_bucket)
        puts("Backups to the bucket are paused. When the old cluster is gone for good, run mailctl backup "
             "resume.");
    printf(
        "Start maild, then add nodes: mailctl node add NAME ADDRESS. Never start a node of the old cluster again.\n"
        "Mail that was queued at the time of the backup will be sent, possibly for the second time.\n" RECOVER_RENEWED);
    printf("%.*s", (int)buf_len(&r->notes), (const char *)buf_slice(&r->notes).p);
}

struct alternative {
    const struct backup *damaged; /* NULL if it could not be opened */
    const char *tried;
    char name[BACKUP_NAME];
};

static void alternative_note(void *arg, const struct backup_point *p)
{
    struct alternative *a = arg;
    if (p->cluster_id && (!a->tried || strcmp(p->name, a->tried) < 0) &&
        !(a->damaged && backup_shares_damage(a->damaged, p->name)))
        memcpy(a->name, p->name, sizeof a->name);
}

/* Names the newest restore point before the damaged one that does not need the damaged file. */
static void alternative_tell(const struct restoring *r, const struct backup_place *place, const char *point)
{
    struct alternative a = {.damaged = r->backup, .tried = r->backup ? backup_point(r->backup)->name : point};
    struct err_detail ignored;
    if (backup_points(place, alternative_note, &a, &ignored) == 0 && a.name[0])
        (void)fprintf(stderr, "To try an earlier restore point, add --point %s\n", a.name);
}

static int restore_from(const struct config *c, struct backup_place *place, const struct restore_options *o)
{
    AUTO_FREE struct restoring *r = mem_zalloc(sizeof *r);
    r->keep_cold = o->keep_cold;
    r->c = c;
    const struct backup_watch watch = {r, progress};
    place->salvage = &watch;
    int rc = restore(r, place, o->point);
    if (rc == 0)
        recover_notes_make(r->store, &r->notes);
    store_close(&r->store);
    if (r->blobs)
        blob_close(&r->blobs);
    if (rc == 0 && (rc = folder_finish(r)) == 0)
        tell(r);
    if (rc)
        fprintf(stderr, "maild: %s\n", r->e.text);
    if (rc == ERR_CORRUPT || (rc == ERR_NOTFOUND && !r->backup && !o->point))
        alternative_tell(r, place, o->point);
    bool incomplete = buf_len(&r->lost) || r->keys_status == ERR_CORRUPT;
    bool tampered = rc == 0 && !o->as_of && backup_used_versions(r->backup);
    if (tampered)
        fputs("WARNING: objects in the bucket were deleted or overwritten, and were read from their kept versions. If "
              "an\n"
              "intruder did that, this restore point may be forged or outdated: restore with --as-of and an earlier "
              "time.\n",
              stderr);
    else if (place->bucket && !o->as_of &&
             (rc ? rc == ERR_NOTFOUND || rc == ERR_CORRUPT || rc == ERR_STALE : incomplete))
        fputs("If the bucket keeps versions and was tampered with, add --as-of with a time before that.\n", stderr);
    restore_cold_close(&r->cold);
    buf_wipe(&r->keys);
    buf_close(&r->lost);
    buf_close(&r->notes);
    backup_close(&r->backup);
    return rc ? RESTORE_FAILED : incomplete ? RESTORE_INCOMPLETE : tampered ? RESTORE_TAMPERED : RESTORE_DONE;
}

int restore_command(const struct config *c, const struct restore_options *o)
{
    AUTO(restore_source) source;
    struct err_detail e = {""};
    int code = RESTORE_USAGE;
    if (restore_source_open(o, &source, &e))
        fprintf(stderr, "maild: %s\n", e.text);
    else
        code = folder_owner_become(c->data) ? RESTORE_FAILED : restore_from(c, &source.place, o);
    return code;
}
