#include "node/transfer/backup/schedule.h"

#include "base/json.h"
#include "base/log.h"
#include "node/core/backup/age.h"
#include "node/transfer/backup/bucket_run.h"
#include "node/core/backup/bucket_state.h"
#include "node/transfer/backup/directory_run.h"
#include "node/transfer/backup/drill.h"
#include "node/transfer/backup/encryption.h"
#include "node/core/settings/settings.h"
#include "replication/condition.h"

/* The pauses are for an outcome that could not be recorded. */
enum { PAUSE_MS = 5000, DIRECTORY_PAUSE_MS = 600 * 1000, DRILL_PAUSE_MS = 3600 * 1000, DAY_MS = 24 * 3600 * 1000 };

/* A backup or a drill on its thread, as one run of a background job. */
struct run {
    struct job job;
    struct background_job *owner;
    struct backup_progress seen;
    int status;
};

struct backup_schedule {
    struct services *services;
    struct jobs *jobs; /* its own, so that a long backup keeps no operator from restoring mail */
    struct run backup;
    struct bucket_order order;
    json_t *directory; /* the record of the directory that `backup` backs up to */

    struct jobs *drill_jobs; /* and a long drill delays no backup */
    struct run drill_run;
    struct drill_order drill;
    json_t *drilled; /* the record of the directory that is being drilled */
    int64_t drilled_ms;
};

static void work(struct job *j)
{
    struct backup_schedule *b = container_of(j, struct backup_schedule, backup.job);
    json_auto_t *result;
    b->backup.status = bucket_run(b->services, &b->order, j, &result, &b->backup.owner->error);
}

static void tick(struct job *j)
{
    struct run *r = container_of(j, struct run, job);
    const struct backup_progress now = job_progress(j);
    if (now.what != r->seen.what || now.bodies != r->seen.bodies || now.bytes != r->seen.bytes)
        background_progress(r->owner);
    r->seen = now;
}

static int run_start(struct jobs *jobs, struct run *r, struct background_job *owner, void (*run_work)(struct job *j),
                     void (*run_done)(struct job *j))
{
    *r = (struct run){.job = {.work = run_work, .tick = tick, .done = run_done}, .owner = owner};
    job_start(jobs, &r->job);
    return BACKGROUND_PENDING;
}

static void done(struct job *j)
{
    struct run *r = container_of(j, struct run, job);
    r->owner->rest_ms = PAUSE_MS;
    background_finish(r->owner, r->status);
}

/* With the options of the last run. It removes no restore point: that is left to the timer's --keep. */
static void directory_work(struct job *j)
{
    struct backup_schedule *b = container_of(j, struct backup_schedule, backup.job);
    const struct backup_destination d = {b->order.node, json_get_string(b->directory, "folder")};
    AUTO(node_place) place;
    struct backup_result r;
    struct err_detail *e = &b->backup.owner->error;
    bool is_recorded = false;
    struct backup_order o = {.place = &place.place,
                             .data = b->order.data,
                             .reserve_bytes = 2 * b->drill.scratch.reserve_bytes,
                             .no_keys = json_get_bool(b->directory, "no_keys"),
                             .scheduled = true};
    node_place_directory(b->services, d.folder, &j->watch, &place);
    b->backup.status = directory_run(b->services, &d, &o, j, &r, &is_recorded, e);
    if (b->backup.status)
        log_event(LOG_WARN, "backup after pairing failed", LOG_S("folder", d.folder), LOG_S("why", e->text));
    b->backup.owner->rest_ms = is_recorded ? PAUSE_MS : DIRECTORY_PAUSE_MS;
}

static void directory_done(struct job *j)
{
    struct backup_schedule *b = container_of(j, struct backup_schedule, backup.job);
    json_decref(b->directory);
    background_finish(b->backup.owner, b->backup.status);
}

/* A restore knows of a pairing only if some restore point has it. A directory that was used once is left alone. */
static int directory_tick(struct background_job *job)
{
    struct backup_schedule *b = job->state;
    if (jobs_busy(b->jobs) || !(b->directory = backup_directory_unpaired(b->services, job->now.id)))
        return BACKGROUND_IDLE;
    return run_start(b->jobs, &b->backup, job, directory_work, directory_done);
}

static void drill_work(struct job *j)
{
    struct backup_schedule *b = container_of(j, struct backup_schedule, drill_run.job);
    AUTO(node_place) place;
    struct err_detail *e = &b->drill_run.owner->error;
    json_auto_t *result = NULL;
    int rc = node_place_open(b->services, b->drill.destination.folder, &j->stop, &j->watch, &place, e);
    if (rc == 0)
        rc = drill_run(b->services, &b->drill, &place, j, &result, e);
    else
        drill_failure_record(b->services, &b->drill, e->text);
    b->drill_run.status = rc;
}

static void drill_done(struct job *j)
{
    struct backup_schedule *b = container_of(j, struct backup_schedule, drill_run.job);
    json_decref(PTR_TAKE(b->drilled));
    background_finish(b->drill_run.owner, b->drill_run.status);
}

/* A failed drill is repeated after a day. */
static bool drill_is_due(const struct services *s, int64_t now_ms)
{
    struct store_view *v;
    if (store_view_open(s->store, &v) != 0)
        return false;
    const int64_t days = (int64_t)setting_number(v, SETTING_BACKUP_DRILL_DAYS, UINT16_MAX);
    store_view_close(&v);
    json_auto_t *last = days ? backup_record_get(s, BACKUP_DRILL) : NULL;
    const int64_t last_ms = json_get_int(last, "time_ms");
    const int64_t due_ms = last_ms + (json_get_string(last, "error") ? 1 : days) * DAY_MS;
    return days && (now_ms >= due_ms || backup_time_is_future(last_ms, now_ms));
}

static int drill_tick(struct background_job *job)
{
    struct backup_schedule *b = job->state;
    const int64_t now_ms = replication_trusted_ms(b->services->replication);
    AUTO(bucket_state) st = {};
    if (llabs(now_ms - b->drilled_ms) < DRILL_PAUSE_MS || !drill_is_due(b->services, now_ms))
        return BACKGROUND_IDLE;
    bool ours = bucket_state_read(b->services, &st, NULL) == 0 && job->now.is_leader && st.result;
    if (buf_len(&st.bucket) == 0) {
        json_auto_t *all = backup_record_get(b->services, BACKUP_DIRECTORIES);
        ours = slice_eq(json_get_slice(json_array_get(all, 0), "node"), slice_str(b->order.node));
        b->drilled = ours ? json_incref(json_array_get(all, 0)) : NULL;
    }
    if (!ours)
        return BACKGROUND_IDLE;
    b->drilled_ms = now_ms;
    b->drill.destination.folder = json_get_string(b->drilled, "folder");
    return run_start(b->drill_jobs, &b->drill_run, job, drill_work, drill_done);
}

struct backup_schedule *backup_schedule_new(struct services *s, struct loop *loop, const char *node, const char *data,
                                            uint64_t reserve_bytes)
{
    struct backup_schedule *b = mem_zalloc(sizeof *b);
    b->services = s;
    b->jobs = jobs_new(loop);
    b->order = (struct bucket_order){.node = node, .data = data, .reserve_bytes = 2 * reserve_bytes, .scheduled = true};
    b->drill_jobs = jobs_new(loop);
    b->drill = (struct drill_order){.destination.node = node, .scratch = {data, reserve_bytes, SCRATCH_SCHEDULE}};
    return b;
}

/* A drill needs a backup in the bucket, or without one in a directory. */
static bool has_nothing_to_drill(const struct services *s, const struct bucket_state *st)
{
    if (buf_len(&st->bucket))
        return !st->result && !st->next_ms && !st->paused && !st->alive;
    json_auto_t *directories = backup_record_get(s, BACKUP_DIRECTORIES);
    return json_array_size(directories) == 0;
}

static const char *obstacle_of(const struct services *s, const struct bucket_state *st)
{
    struct store_view *v;
    struct slice value;
    if (store_view_open(s->store, &v) != 0)
        return NULL;
    const bool minutes = setting_number(v, SETTING_BACKUP_EVERY_MINUTES, UINT16_MAX) > 0;
    const bool hours = setting_number(v, SETTING_BACKUP_EVERY_HOURS, UINT16_MAX) > 0;
    const bool drills = setting_number(v, SETTING_BACKUP_DRILL_DAYS, UINT16_MAX) > 0;
    const bool hours_are_set = store_setting_get(v, slice_str(setting_name(SETTING_BACKUP_EVERY_HOURS)), &value) == 0;
    store_view_close(&v);
    const bool is_for_directory = backup_directory_overdue_hours(s) && !has_nothing_to_drill(s, st);
    if (buf_len(&st->bucket) == 0 && (minutes || (hours && hours_are_set && !is_for_directory)))
        return "scheduled backups cannot run without a bucket: run mailctl backup set, or clear "
               "backup.every_minutes and backup.every_hours with mailctl settings set NAME ''";
    if (minutes && !hours)
        return "backups every few minutes do not run while backup.every_hours is 0: raise that setting, or set "
               "backup.every_minutes to 0";
    if (drills && has_nothing_to_drill(s, st))
        return "scheduled restore drills cannot run without a backup: back up to a bucket or a directory, or set "
               "backup.drill_days to 0";
    return NULL;
}

const char *backup_schedule_obstacle(const struct services *s)
{
    AUTO(bucket_state) st = {};
    return bucket_state_read(s, &st, NULL) == 0 ? obstacle_of(s, &st) : NULL;
}

static void problems_add(const struct services *s, const struct bucket_state *st, struct conditions *problems)
{
    const char *error = json_get_string(st->failure, "error");
    const json_int_t lost = json_get_int(st->result, "lost");
    if (st->paused)
        condition_add(problems, CONDITION_BACKUP_PAUSED, "backups to the bucket are paused: %s", st->paused);
    else if (error)
        condition_add(problems, CONDITION_BACKUP_FAILING, "the last backup to the bucket failed: %s", error);
    else if (lost)
        condition_add(problems, CONDITION_BACKUP_FAILING, "message bodies that the last backup lacks: %lld",
                      (long long)lost);
    const char *obstacle = obstacle_of(s, st);
    if (obstacle)
        condition_add(problems, CONDITION_BACKUP_SCHEDULE_BLOCKED, "%s", obstacle);
    json_auto_t *damage = buf_len(&st->bucket) && !st->paused ? backup_damage_get(s, BACKUP_BUCKET_DAMAGE) : NULL;
    if (st->damaged && !st->paused)
        condition_add(problems, CONDITION_BACKUP_DAMAGED, "the backup in the bucket is damaged");
    else if (damage)
        condition_add(problems, CONDITION_BACKUP_DAMAGED, "in the backup bucket, %s", json_get_string(damage, "text"));
    if (backup_key_is_unexported(s, buf_len(&st->bucket) && !st->paused))
        condition_add(problems, CONDITION_BACKUP_KEY_NOT_EXPORTED, "the newest storage key is not saved");
    backup_records_problems(s, buf_len(&st->bucket) > 0, problems);
}

void backup_schedule_problems(const struct services *s, struct conditions *problems)
{
    AUTO(bucket_state) st = {};
    if (bucket_state_read(s, &st, NULL) == 0)
        problems_add(s, &st, problems);
}

static int bucket_tick(struct background_job *job)
{
    struct backup_schedule *b = job->state;
    AUTO(bucket_state) st = {};
    (void)bucket_state_read(b->services, &st, NULL);
    const bool due = st.next_ms && !st.alive && st.next_ms <= replication_trusted_ms(b->services->replication);
    if (json_get_string(st.failure, "error")) /* also on an earlier leader */
        err_set(&job->work_error, 0, "the last backup failed: %s", json_get_text(st.failure, "error"));
    else if (json_get_int(st.result, "lost"))
        err_set(&job->work_error, 0, "the last backup lacks mail: see mailctl backup status");
    return due && !jobs_busy(b->jobs) ? run_start(b->jobs, &b->backup, job, work, done) : BACKGROUND_IDLE;
}

static void schedule_stop(struct background_job *job)
{
    struct backup_schedule *b = job->state;
    jobs_stop(b->jobs);
    jobs_stop(b->drill_jobs);
}

static void schedule_close(struct background_job *job)
{
    struct backup_schedule *b = job->state;
    jobs_free(&b->jobs);
    jobs_free(&b->drill_jobs);
    mem_free(b);
}

const struct background_calls bucket_backup_job = {.run = bucket_tick, .stop = schedule_stop, .close = schedule_close};
const struct background_calls pairing_backup_job = {.run = directory_tick};
const struct background_calls restore_drill_job = {.run = drill_tick};
