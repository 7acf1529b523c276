#include "node/transfer/backup/out.h"

#include "base/clock.h"
#include "node/core/runtime/body_source.h"
#include "node/transfer/backup/place.h"
#include "node/transfer/backup/records.h"
#include "node/core/cluster/sealed.h"
#include "node/core/runtime/waiter.h"
#include "node/core/settings/settings.h"
#include "protocol/admin/result.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

enum { FETCH_MS = 10000, LARGE_FETCH_MS = 120 * 1000, POLL_US = 50 * 1000 };

static void hold(void *arg, bool on)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static unsigned holders;
    struct services *s = arg;
    pthread_mutex_lock(&lock);
    holders = on ? holders + 1 : holders - 1;
    atomic_store(&s->bodies_held, holders > 0);
    pthread_mutex_unlock(&lock);
}

/* It comes into our own log with that. */
static int fetch(void *arg, const struct body_hash *hash, struct bytes **record_r)
{
    struct services *s = arg;
    if (!s->replication)
        return ERR_NOTFOUND;
    struct waiter w;
    struct body_get get = {
        .task.run = waiter_back, .home = &w.home, .hash = *hash, .deadline_ms = clock_steady_ms() + FETCH_MS};
    waiter_init(&w);
    w.away = 1;
    replication_body_get(s->replication, &get);
    waiter_wait(&w);
    waiter_close(&w);
    bytes_unref(&get.body);
    if (get.status == 0 && get.part) { /* only the start of a large body came: wait for the background fetch */
        blob_missing_add(s->blobs, hash);
        for (int64_t until = clock_steady_ms() + LARGE_FETCH_MS;
             !blob_has(s->blobs, hash) && clock_steady_ms() < until;)
            usleep(POLL_US);
    }
    return get.status ? get.status : blob_record_read(s->blobs, hash, record_r);
}

static int cold(void *arg, const struct body_hash *hash, struct bytes **record_r, struct err_detail *e)
{
    struct services *s = arg;
    struct err_detail why = {""};
    int rc = s->cold->record(s->cold, hash, true, record_r, &why);
    if (rc == ERR_CORRUPT) /* one wrong response says little */
        rc = s->cold->record(s->cold, hash, false, record_r, &why);
    if (rc == 0 || rc == ERR_NOTFOUND || rc == ERR_CORRUPT)
        return rc;
    return err_set(e, ERR_UNAVAILABLE, "cannot read cold mail from the bucket: %s", why.text);
}

static int keys(void *arg, struct buf *out, struct err_detail *e)
{
    struct services *s = arg;
    const int rc = secret_key_await(s->replication, e);
    return rc ? rc : replication_keys(s->replication, out);
}

static bool may_prune(void *s)
{
    return !node_place_is_read(s);
}

static int64_t verify_period_ms(struct services *s)
{
    AUTO_VIEW v = nullptr;
    uint64_t days = setting_default_number(SETTING_BACKUP_VERIFY_DAYS);
    if (store_view_open(s->store, &v) == 0)
        days = setting_number(v, SETTING_BACKUP_VERIFY_DAYS, UINT16_MAX);
    return (int64_t)days * 24 * 3600 * 1000;
}

/* An Object Lock cannot be shortened, so during a clock jump the earlier of the two times counts. */
static int64_t earliest_ms(struct replication *r)
{
    const int64_t jump_ms = replication_clock_jump_ms(r);
    return replication_trusted_ms(r) + (jump_ms < 0 ? jump_ms : 0);
}

int backup_out(struct services *s, const struct backup_order *o, const struct backup_watch *w, struct backup_result *r,
               struct err_detail *e)
{
    /* Who was given up has another history by now: it goes into no folder of the cluster's. */
    struct replication_now now = {.cluster_id = ~s->given_up};
    char scratch[PATH_MAX];
    snprintf(scratch, sizeof scratch, "%s/backup.%s", o->data, o->scheduled ? "scheduled" : "manual");
    if (s->replication)
        replication_now(s->replication, &now);
    const struct backup_source source = {.store = s->store,
                                         .blobs = s->blobs,
                                         .cluster_id = now.cluster_id,
                                         .retention = o->retention,
                                         .may_prune = may_prune,
                                         .now_ms = earliest_ms(s->replication),
                                         .verify_ms = verify_period_ms(s),
                                         .verify_all = o->verify_all,
                                         .last_point = o->last_point,
                                         .chunked = o->place->bucket && s->replication,
                                         .lock_ms = o->lock_ms,
                                         .lock_compliance = o->lock_compliance,
                                         .reserve_bytes = o->reserve_bytes,
                                         .encrypt = o->encrypt,
                                         .full = o->full,
                                         .refer_to_cold =
                                             o->refer_to_cold || !s->cold, /* a fenced node cannot reach the bucket */
                                         .scratch = scratch,
                                         .owner = o->owner,
                                         .watch = *w,
                                         .arg = s,
                                         .hold = hold,
                                         .fetch = fetch,
                                         .cold = s->cold ? cold : NULL,
                                         .keys = o->no_keys || !s->replication ? NULL : keys};
    int rc = backup_write(o->place, &source, r, e);
    rmdir(scratch);
    return rc;
}

json_t *backup_result_json(const struct backup_result *r)
{
    json_t *result =
        json_pack("{s:s, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:b}", "point", r->name, "messages", (json_int_t)r->bodies,
                  "cold", (json_int_t)r->cold, "added", (json_int_t)r->added, "added_bytes", (json_int_t)r->added_bytes,
                  "state_bytes", (json_int_t)r->state_bytes, "lost", (json_int_t)r->lost, "removed",
                  (json_int_t)r->removed, "encrypted", r->encrypted);
    json_object_update_new(result,
                           json_pack("{s:I, s:I, s:I, s:I, s:I, s:b}", "points", (json_int_t)r->points,
                                     "metadata_bytes", (json_int_t)r->metadata_bytes, "verified_bytes",
                                     (json_int_t)r->verified_bytes, "damaged_files", (json_int_t)r->damaged_files,
                                     "damaged_points", (json_int_t)r->damaged_points, "points_vanished", r->vanished));
    return result;
}

void backup_result_notes(const struct backup_result *r, json_t *result)
{
    struct err_detail damage;
    json_auto_t *notes = json_array();
    if (backup_damage_text(r, &damage))
        json_array_append_new(notes,
                              json_sprintf("WARNING: %s. The new restore point does not depend on them. Find out "
                                           "what deletes or changes the backup.",
                                           damage.text));
    if (r->lost)
        admin_incomplete(result, json_sprintf("This backup is incomplete, and removed no restore point. No reachable "
                                              "node has the bodies of %llu messages; see mailctl status.",
                                              (unsigned long long)r->lost));
    if (r->governance_remains)
        json_array_append_new(notes,
                              json_string("WARNING: the server keeps older objects in governance mode. For a restore "
                                          "point that is wholly in compliance mode: mailctl backup run --full"));
    if (json_array_size(notes))
        json_object_set(result, "notes", notes);
}
