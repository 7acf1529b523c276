#include "node/core/backup/bucket_state.h"

#include "base/json.h"
#include "node/core/backup/age.h"
#include "node/core/cluster/setting.h"
#include "node/core/cluster/writes.h"
#include "node/core/settings/settings.h"
#include "store/ownership.h"
#include "store/setting_read.h"
#include "store/tiering.h"

enum {
    MINUTE_MS = 60 * 1000,
    HOUR_MS = 3600 * 1000,
    RETRY_MS = 10 * 60 * 1000,
    DEAD_MS = 6 * BACKUP_HEARTBEAT_MS,
};

static int64_t time_of(const json_t *record)
{
    return json_get_int(record, "time_ms");
}

/* The first time after last_ms that is a whole number of intervals away from first_ms. */
static int64_t time_after(int64_t last_ms, int64_t every_ms, int64_t first_ms)
{
    return last_ms < first_ms ? first_ms : first_ms + ((last_ms - first_ms) / every_ms + 1) * every_ms;
}

/* A restore knows of a pairing only if some restore point has it. */
static bool lacks_pairing(struct store_view *v)
{
    const uint64_t pairings = store_pairings_checksum(v);
    return pairings && store_setting_u64(v, BACKUP_PAIRINGS, UINT64_MAX) != pairings;
}

static int64_t next_of(struct store_view *v, const struct bucket_state *st, int64_t now_ms)
{
    const struct backup_retention *r = &st->retention;
    const int64_t often_ms = (int64_t)setting_number(v, SETTING_BACKUP_EVERY_MINUTES, UINT16_MAX) * MINUTE_MS;
    if (setting_number(v, SETTING_BACKUP_EVERY_HOURS, UINT16_MAX) == 0 || st->paused)
        return 0;
    if (backup_time_is_future(time_of(st->failure ? st->failure : st->result), now_ms))
        return now_ms;
    if (st->failure)
        return time_of(st->failure) + RETRY_MS;
    if (!st->result || st->damaged || lacks_pairing(v))
        return now_ms;
    const int64_t regular_ms = time_after(time_of(st->result), r->interval_ms, r->start_ms);
    const int64_t further_ms = often_ms ? time_after(time_of(st->result), often_ms, r->start_ms) : regular_ms;
    return further_ms < regular_ms ? further_ms : regular_ms;
}

/* While the schedule is off, thinning goes by the default interval. */
static void policy_read(struct store_view *v, struct bucket_state *st)
{
    const uint64_t hours = setting_number(v, SETTING_BACKUP_EVERY_HOURS, UINT16_MAX);
    st->retention = (struct backup_retention){
        .keep = (unsigned)setting_number(v, SETTING_BACKUP_KEEP, UINT16_MAX),
        .frequent = setting_number(v, SETTING_BACKUP_EVERY_MINUTES, UINT16_MAX) != 0,
        .interval_ms = (int64_t)(hours ? hours : setting_default_number(SETTING_BACKUP_EVERY_HOURS)) * HOUR_MS,
        .start_ms = (int64_t)setting_number(v, SETTING_BACKUP_HOUR_UTC, 23) * HOUR_MS};
    st->lock_ms = (int64_t)setting_number(v, SETTING_BACKUP_LOCK_DAYS, UINT16_MAX) * 24 * HOUR_MS;
    st->lock_compliance = setting_equals(v, SETTING_BACKUP_LOCK_MODE, "compliance");
    st->refer_to_cold = setting_equals(v, SETTING_BACKUP_COLD_MAIL, "refer");
}

static void progress_read(struct store_view *v, struct bucket_state *st, int64_t now_ms)
{
    if (setting_get(v, BACKUP_RIVAL).n)
        st->paused = "another cluster has written to the backup, or it was rolled back";
    else if (!slice_eq(setting_get(v, BACKUP_RENEWAL), buf_slice(&st->renewal)))
        st->paused = "this cluster was restored or recovered";
    st->damaged = setting_get(v, BACKUP_DAMAGED).n > 0;
    st->result = setting_record(v, BACKUP_RESULT, NULL, NULL);
    st->failure = setting_record(v, BACKUP_FAILURE, NULL, NULL);
    st->alive = setting_record(v, BACKUP_ALIVE, NULL, NULL);
    if (st->paused || llabs(now_ms - time_of(st->alive)) > DEAD_MS)
        json_decref(PTR_TAKE(st->alive));
    st->next_ms = next_of(v, st, now_ms);
}

int bucket_state_read(const struct services *s, struct bucket_state *st_r, struct err_detail *e)
{
    AUTO_VIEW v = nullptr;
    *st_r = (struct bucket_state){0};
    const int rc = store_view_open(s->store, &v);
    if (rc)
        return err_set(e, rc, "cannot read the metadata store: %s", err_text(rc));
    buf_append_slice(&st_r->bucket, setting_get(v, BACKUP_BUCKET));
    buf_append_slice(&st_r->writers, setting_get(v, BACKUP_WRITERS));
    buf_append_slice(&st_r->run, setting_get(v, BACKUP_RUN));
    buf_append_slice(&st_r->renewal, setting_get(v, "renewed.time"));
    policy_read(v, st_r);
    st_r->holds_packs = setting_get(v, TIERING_BACKUP_HOLD).n > 0;
    if (buf_len(&st_r->bucket))
        progress_read(v, st_r, replication_trusted_ms(s->replication));
    return 0;
}

void bucket_state_close(struct bucket_state *st)
{
    buf_close(&st->bucket);
    buf_close(&st->writers);
    buf_close(&st->run);
    buf_close(&st->renewal);
    json_decref(st->alive);
    json_decref(st->result);
    json_decref(st->failure);
    *st = (struct bucket_state){0};
}

const char *bucket_state_name(const struct bucket_state *st)
{
    if (buf_len(&st->bucket) == 0)
        return "off";
    const bool is_failing = st->failure || st->damaged || json_get_int(st->result, "lost");
    return st->paused ? "paused" : st->alive ? "running" : is_failing ? "failing" : "idle";
}

int bucket_state_write(struct services *s, const struct bucket_change *changes, size_t n, struct err_detail *e)
{
    struct setting_command set;
    setting_command(&set, changes[0].name, changes[0].value);
    for (size_t i = 1; i < n; i++)
        setting_command_add(&set, changes[i].name, changes[i].value);
    return write_command_within(s, 0, &set.command, e);
}
