#include "node/core/backup/bucket_state.h"

#include "base/json.h"
#include "node/core/backup/age.h"
#include "node/core/cluster/writes.h"
#include "node/core/settings/settings.h"
#include "store/ownership.h"
#include "store/tiering.h"

#include <stdio.h>

enum {
    MINUTE_MS = 60 * 1000,
    HOUR_MS = 3600 * 1000,
    RETRY_MS = 10 * 60 * 1000,
    DEAD_MS = 6 * BACKUP_HEARTBEAT_MS,
    CHANGES_MAX = 10,
};

static struct slice value_of(struct store_view *v, const char *name)
{
    struct slice value;
    return store_setting_get(v, slice_str(name), &value) == 0 ? value : (struct slice){0};
}

static json_t *json_of(struct store_view *v, const char *name)
{
    const struct slice text = value_of(v, name);
    return text.n ? json_loadb((const char *)text.p, text.n, 0, NULL) : NULL;
}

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
    uint64_t known;
    return pairings && (slice_u64(value_of(v, BACKUP_PAIRINGS), UINT64_MAX, &known) || known != pairings);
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
    if (value_of(v, BACKUP_RIVAL).n)
        st->paused = "another cluster has written to the backup, or it was rolled back";
    else if (!slice_eq(value_of(v, BACKUP_RENEWAL), buf_slice(&st->renewal)))
        st->paused = "this cluster was restored or recovered";
    st->damaged = value_of(v, BACKUP_DAMAGED).n > 0;
    st->result = json_of(v, BACKUP_RESULT);
    st->failure = json_of(v, BACKUP_FAILURE);
    st->alive = json_of(v, BACKUP_ALIVE);
    if (st->paused || llabs(now_ms - time_of(st->alive)) > DEAD_MS) {
        json_decref(st->alive);
        st->alive = NULL;
    }
    st->next_ms = next_of(v, st, now_ms);
}

int bucket_state_read(const struct services *s, struct bucket_state *st_r, struct err_detail *e)
{
    struct store_view *v;
    *st_r = (struct bucket_state){0};
    const int rc = store_view_open(s->store, &v);
    if (rc)
        return err_set(e, rc, "cannot read the metadata store: %s", err_text(rc));
    buf_append_slice(&st_r->bucket, value_of(v, BACKUP_BUCKET));
    buf_append_slice(&st_r->writers, value_of(v, BACKUP_WRITERS));
    buf_append_slice(&st_r->run, value_of(v, BACKUP_RUN));
    buf_append_slice(&st_r->renewal, value_of(v, "renewed.time"));
    policy_read(v, st_r);
    st_r->holds_packs = value_of(v, TIERING_BACKUP_HOLD).n > 0;
    if (buf_len(&st_r->bucket))
        progress_read(v, st_r, replication_trusted_ms(s->replication));
    store_view_close(&v);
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
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__Settings op = MERLION__SETTINGS__INIT;
    Merlion__Setting settings[CHANGES_MAX];
    Merlion__Setting *list[CHANGES_MAX];
    ENSURE(n <= CHANGES_MAX);
    for (size_t i = 0; i < n; i++) {
        merlion__setting__init(&settings[i]);
        settings[i].name = (char *)changes[i].name;
        settings[i].value = (ProtobufCBinaryData){changes[i].value.n, (uint8_t *)changes[i].value.p};
        list[i] = &settings[i];
    }
    op.n_set = n;
    op.set = list;
    command.op_case = MERLION__COMMAND__OP_SETTINGS;
    command.settings = &op;
    return write_command_within(s, 0, &command, e);
}
