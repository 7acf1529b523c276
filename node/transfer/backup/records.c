#include "node/transfer/backup/records.h"

#include "base/json.h"
#include "base/log.h"
#include "node/core/backup/age.h"
#include "node/core/backup/bucket_state.h"
#include "node/core/cluster/setting.h"
#include "node/core/settings/settings.h"
#include "replication/condition.h"

#include <math.h>

enum { DIRECTORIES_MAX = 16, DAMAGE_REPORTED_MS = 7 * 24 * 3600 * 1000 };
/* Directory backups are scheduled outside the server. A series has no gap of GAP_MAX_MS, and counts as scheduled once it spans
 * SERIES_MIN_MS, which takes three nightly runs. */
enum { GAP_MAX_MS = 36 * 3600 * 1000, SERIES_MIN_MS = 40 * 3600 * 1000 };

/* ---- any record ---- */

json_t *backup_record_get(const struct services *s, const char *name)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(s->store, &v) != 0)
        return NULL;
    return setting_record(v, name, NULL, NULL);
}

int backup_record_set(struct services *s, const char *name, const json_t *record, struct err_detail *e)
{
    if (!s->replication)
        return err_set(e, ERR_UNAVAILABLE, "this node is not a member of a cluster");
    char *text = record ? json_dumps(record, JSON_COMPACT) : NULL;
    const int rc = bucket_state_write(s, &(struct bucket_change){name, slice_str(text)}, 1, e);
    free(text);
    return rc;
}

/* ---- directories ---- */

static bool is_about(const json_t *record, const struct backup_destination *d)
{
    return slice_eq(json_get_slice(record, "node"), slice_str(d->node)) &&
           (!d->folder || slice_eq(json_get_slice(record, "folder"), slice_str(d->folder)));
}

/* The size of the array if there is none. */
static size_t directory_index(const json_t *all, const struct backup_destination *d)
{
    size_t i = 0;
    while (i < json_array_size(all) && !is_about(json_array_get(all, i), d))
        i++;
    return i;
}

json_t *backup_directory_get(const struct services *s, const struct backup_destination *d)
{
    json_auto_t *all = backup_record_get(s, BACKUP_DIRECTORIES);
    return json_incref(json_array_get(all, directory_index(all, d)));
}

static int64_t series_start_ms(const json_t *previous, const char *key, int64_t now_ms)
{
    const int64_t last_ms = json_get_int(previous, "time_ms");
    const bool continues = now_ms - last_ms < GAP_MAX_MS && !backup_time_is_future(last_ms, now_ms);
    return continues && json_object_get(previous, key) ? json_get_int(previous, key) : now_ms;
}

static bool series_has_stopped(const json_t *newest, int64_t now_ms)
{
    const int64_t last_ms = json_get_int(newest, "time_ms");
    return last_ms - json_get_int(newest, "series_ms") >= SERIES_MIN_MS && now_ms - last_ms >= GAP_MAX_MS;
}

int64_t backup_directory_overdue_hours(const struct services *s)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(s->store, &v) != 0)
        return 0;
    const int64_t hours = (int64_t)setting_number(v, SETTING_BACKUP_EVERY_HOURS, UINT16_MAX);
    return hours > 24 ? hours * 3 / 2 : 0;
}

static bool is_daily(const struct services *s, const json_t *entry)
{
    const int64_t daily_ms = json_get_int(entry, "daily_ms");
    return daily_ms && json_get_int(entry, "time_ms") - daily_ms >= SERIES_MIN_MS &&
           !series_has_stopped(entry, replication_trusted_ms(s->replication));
}

json_t *backup_directories_regular(const struct services *s)
{
    json_t *all = backup_record_get(s, BACKUP_DIRECTORIES), *daily = json_array();
    for (size_t i = 0; i < json_array_size(all); i++)
        if (is_daily(s, json_array_get(all, i)))
            json_array_append(daily, json_array_get(all, i));
    if (json_array_size(daily) == 0)
        json_array_extend(daily, all);
    json_decref(all);
    return daily;
}

json_t *backup_directory_unpaired(const struct services *s, uint64_t member)
{
    const uint64_t pairings = backup_start_read(s).pairings;
    json_t *all = pairings ? backup_record_get(s, BACKUP_DIRECTORIES) : NULL, *found = NULL;
    for (size_t i = 0; !found && i < json_array_size(all); i++) {
        json_t *entry = json_array_get(all, i);
        if (json_get_u64(entry, "member") == member && is_daily(s, entry) &&
            json_get_u64(entry, "pairings") != pairings)
            found = json_incref(entry);
    }
    json_decref(all);
    return found;
}

static int directory_record(struct services *s, const struct backup_destination *d, const char *point, json_t *details,
                            struct err_detail *e)
{
    json_auto_t *all = backup_record_get(s, BACKUP_DIRECTORIES);
    struct replication_now now;
    replication_now(s->replication, &now);
    if (!all)
        all = json_array();
    const json_int_t time_ms = replication_trusted_ms(s->replication);
    const json_int_t series_ms = series_start_ms(json_array_get(all, 0), "series_ms", time_ms);
    const json_int_t daily_ms = series_start_ms(json_array_get(all, directory_index(all, d)), "daily_ms", time_ms);
    json_t *entry = json_pack("{s:s, s:s, s:s, s:I, s:I, s:I}", "node", d->node, "folder", d->folder, "point", point,
                              "member", (json_int_t)now.id, "time_ms", time_ms, "series_ms", series_ms);
    if (json_object_update(entry, details) == 0)
        json_object_set_new(entry, "daily_ms", json_integer(daily_ms));
    json_array_remove(all, directory_index(all, d));
    json_array_insert_new(all, 0, entry);
    json_array_remove(all, DIRECTORIES_MAX);
    return backup_record_set(s, BACKUP_DIRECTORIES, all, e);
}

/* ---- damage ---- */

bool backup_damage_text(const struct backup_result *r, struct err_detail *text_r)
{
    text_r->text[0] = 0;
    if (r->damaged_files)
        err_set(text_r, 0,
                "%sfiles were missing or corrupt: %llu, such as %s. Older restore points that this affects: %u",
                r->vanished ? "restore points were gone, and " : "", (unsigned long long)r->damaged_files,
                r->first_damaged, r->damaged_points);
    else if (r->vanished)
        err_set(text_r, 0, "restore points were gone: the backup had been deleted or rolled back");
    return text_r->text[0] != 0;
}

static const char *damage_name(const struct backup_destination *d)
{
    return d->folder ? BACKUP_DIRECTORY_DAMAGE : BACKUP_BUCKET_DAMAGE;
}

static int damage_clear(struct services *s, const struct backup_destination *d, struct err_detail *e)
{
    json_auto_t *record = backup_record_get(s, damage_name(d));
    return record && (!d->folder || is_about(record, d)) ? backup_record_set(s, damage_name(d), NULL, e) : 0;
}

static int damage_record(struct services *s, const struct backup_destination *d, const char *text, struct err_detail *e)
{
    json_auto_t *record =
        json_pack("{s:I, s:s, s:s?, s:s}", "time_ms", (json_int_t)replication_trusted_ms(s->replication), "node",
                  d->node, "folder", d->folder, "text", text);
    return backup_record_set(s, damage_name(d), record, e);
}

void backup_run_record(struct services *s, const struct backup_destination *d, const struct backup_result *r, bool full,
                       json_t *details)
{
    struct err_detail damage;
    struct err_detail why = {""};
    const bool damaged = backup_damage_text(r, &damage);
    if (damaged)
        log_event(LOG_ERROR, "backup was damaged", LOG_S("folder", d->folder ? d->folder : ""),
                  LOG_S("why", damage.text));
    if (!s->replication)
        return;
    int rc = full ? damage_clear(s, d, &why) : damaged ? damage_record(s, d, damage.text, &why) : 0;
    if (rc == 0 && d->folder)
        rc = directory_record(s, d, r->name, details, &why);
    if (rc)
        log_event(LOG_WARN, "backup not recorded", LOG_S("point", r->name), LOG_S("why", why.text));
}

int backup_directory_flag_set(struct services *s, const struct backup_destination *d, const char *flag, bool value,
                              struct err_detail *e)
{
    json_auto_t *all = backup_record_get(s, BACKUP_DIRECTORIES);
    json_t *entry = json_array_get(all, directory_index(all, d));
    int rc = entry ? 0 : ERR_NOTFOUND;
    if (entry && json_get_bool(entry, flag) != value) {
        json_object_set_new(entry, flag, json_boolean(value));
        rc = backup_record_set(s, BACKUP_DIRECTORIES, all, e);
    }
    return rc;
}

/* A directory that is not on record is a copy, which no run will repair. */
static int directory_suspect(struct services *s, const struct backup_destination *d, bool suspect, struct err_detail *e)
{
    const int rc = backup_directory_flag_set(s, d, "suspect", suspect, e);
    if (rc == 0 && suspect)
        return damage_record(s, d, "a drill or a verification found files missing or corrupt", e);
    return rc == ERR_NOTFOUND ? 0 : rc;
}

static int bucket_suspect(struct services *s, bool suspect, struct err_detail *e)
{
    struct bucket_state st;
    int rc = bucket_state_read(s, &st, e);
    if (rc == 0 && st.damaged != suspect)
        rc = bucket_state_write(s, &(struct bucket_change){BACKUP_DAMAGED, slice_str(suspect ? "1" : "")}, 1, e);
    bucket_state_close(&st);
    return rc;
}

int backup_check_record(struct services *s, const struct backup_destination *d, bool damaged, bool by_operator,
                        struct err_detail *e)
{
    const int rc = d->folder ? directory_suspect(s, d, damaged, e) : bucket_suspect(s, damaged, e);
    return rc || damaged || !by_operator ? rc : damage_clear(s, d, e);
}

static int64_t age_of(const struct services *s, int64_t time_ms)
{
    const int64_t age_ms = replication_trusted_ms(s->replication) - time_ms;
    return age_ms > 0 ? age_ms : 0;
}

json_t *backup_damage_get(const struct services *s, const char *name)
{
    json_t *record = backup_record_get(s, name);
    if (record && age_of(s, json_get_int(record, "time_ms")) < DAMAGE_REPORTED_MS)
        return record;
    json_decref(record);
    return NULL;
}

/* ---- problems ---- */

struct member_search {
    const json_t *record;
    bool found;
};

/* A replacement may have the name of the old node, but not its id. */
static bool member_match(void *arg, const struct store_member *m)
{
    struct member_search *search = arg;
    const uint64_t id = json_get_u64(search->record, "member");
    search->found = id ? id == m->id : slice_eq(m->name, json_get_slice(search->record, "node"));
    return !search->found;
}

bool backup_node_is_member(const struct services *s, const json_t *record)
{
    AUTO_VIEW v = nullptr;
    struct member_search search = {.record = record};
    if (store_view_open(s->store, &v) != 0)
        return true;
    store_member_each(v, member_match, &search);
    return search.found;
}

void backup_records_problems(const struct services *s, bool has_bucket, struct conditions *out)
{
    json_auto_t *drill = backup_record_get(s, BACKUP_DRILL);
    json_auto_t *damage = backup_damage_get(s, BACKUP_DIRECTORY_DAMAGE);
    json_auto_t *directories = backup_record_get(s, BACKUP_DIRECTORIES);
    const json_t *last = json_array_get(directories, 0), *newest = has_bucket ? NULL : last;
    const char *folder = json_get_string(drill, "folder");
    const int64_t overdue_ms = backup_directory_overdue_hours(s) * 3600 * 1000;
    if (json_get_string(drill, "error") && (folder ? backup_node_is_member(s, drill) : has_bucket))
        condition_add(out, CONDITION_BACKUP_DRILL_FAILED,
                      "the last restore drill failed (%s on %s): see mailctl backup status",
                      folder ? folder : "the bucket", json_get_text(drill, "node"));
    else if (damage && backup_node_is_member(s, damage))
        condition_add(out, CONDITION_BACKUP_DIRECTORY_DAMAGED, "the backup directory on %s was damaged: %s",
                      json_get_string(damage, "node"), json_get_text(damage, "folder"));
    /* A later complete backup to the bucket ends this report too. */
    if (json_get_int(last, "lost") && (uint64_t)backup_age_ms(s) >= (uint64_t)age_of(s, json_get_int(last, "time_ms")))
        condition_add(out, CONDITION_BACKUP_FAILING, "message bodies that the last backup on %s lacks: %lld",
                      json_get_text(last, "node"), json_get_int(last, "lost"));
    if (newest && !backup_node_is_member(s, newest))
        condition_add(out, CONDITION_BACKUP_NODE_REMOVED, "the newest backup is on %s, which was removed or replaced",
                      json_get_string(newest, "node"));
    else if (newest && (overdue_ms ? backup_age_ms(s) >= overdue_ms
                                   : series_has_stopped(newest, replication_trusted_ms(s->replication))))
        condition_add(out, CONDITION_BACKUP_STALE, "the %s backups on %s have stopped",
                      overdue_ms ? "regular" : "daily", json_get_string(newest, "node"));
}

/* ---- the summary ---- */

/* A new reference to a text, or NULL. */
static json_t *damage_of(const struct services *s)
{
    json_auto_t *bucket = backup_damage_get(s, BACKUP_BUCKET_DAMAGE);
    json_auto_t *directory = backup_damage_get(s, BACKUP_DIRECTORY_DAMAGE);
    json_t *text = NULL;
    if (bucket)
        text = json_sprintf("in the bucket, %s", json_get_string(bucket, "text"));
    else if (directory)
        text = json_sprintf("in %s on %s, %s", json_get_string(directory, "folder"), json_get_string(directory, "node"),
                            json_get_string(directory, "text"));
    return text;
}

void backup_summary_add(const struct services *s, json_t *result)
{
    json_auto_t *drill = backup_record_get(s, BACKUP_DRILL);
    const int64_t passed_ms = json_get_int(drill, "passed_ms");
    const int64_t age_ms = backup_age_ms(s);
    json_object_update_new(result, json_pack("{s:o?, s:o?, s:s?, s:o?}", "backup_age_ms",
                                             age_ms < 0 ? NULL : json_integer(age_ms), "drill_age_ms",
                                             passed_ms ? json_integer(age_of(s, passed_ms)) : NULL, "drill_error",
                                             json_get_string(drill, "error"), "backup_damage", damage_of(s)));
}

static double drill_age_seconds(void *s)
{
    json_auto_t *drill = backup_record_get(s, BACKUP_DRILL);
    const int64_t passed_ms = json_get_int(drill, "passed_ms");
    return passed_ms ? (double)age_of(s, passed_ms) / 1000 : (double)INFINITY;
}

static double drill_failed(void *s)
{
    json_auto_t *drill = backup_record_get(s, BACKUP_DRILL);
    const bool failed = json_get_string(drill, "error") != NULL;
    return failed;
}

static double damage_found(void *s)
{
    json_auto_t *text = damage_of(s);
    const bool found = text != NULL;
    return found;
}

void backup_records_metrics(struct metrics *m, struct services *s)
{
    metrics_gauge(m, "merlion_backup_drill_age_seconds",
                  "Time since a restore drill last passed; +Inf if none is recorded", NULL, drill_age_seconds, s);
    metrics_gauge(m, "merlion_backup_drill_failed", "1 if the last restore drill failed", NULL, drill_failed, s);
    metrics_gauge(m, "merlion_backup_damage_found",
                  "1 if a backup has found files or restore points missing or corrupt in the last 7 days", NULL,
                  damage_found, s);
}
