#include "node/core/backup/age.h"

#include "node/core/backup/bucket_state.h"
#include "node/core/cluster/setting.h"
#include "node/core/settings/settings.h"
#include "store/modseq.h"
#include "store/ownership.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

static const char setting[] = BACKUP_LAST_SETTING;
static const char modseq_setting[] = "backup.modseq"; /* backup_start.modseq of that backup, in decimal */

struct backup_start backup_start_read(const struct services *s)
{
    struct backup_start start = {0};
    AUTO_VIEW v = nullptr;
    if (store_view_open(s->store, &v))
        return start;
    start = (struct backup_start){store_modseq_at(v, store_view_index(v)), store_pairings_checksum(v)};
    return start;
}

int backup_age_reset(struct services *s, const struct backup_start *start, struct err_detail *e)
{
    char now[24], modseq[24];
    snprintf(now, sizeof now, "%" PRId64, replication_trusted_ms(s->replication));
    snprintf(modseq, sizeof modseq, "%" PRIu64, start->modseq);
    const struct bucket_change changes[] = {{setting, slice_str(now)}, {modseq_setting, slice_str(modseq)}};
    return bucket_state_write(s, changes, start->modseq ? 2 : 1, e);
}

static bool number_get(struct store_view *v, const char *name, uint64_t *n_r)
{
    return slice_u64(setting_get(v, name), INT64_MAX, n_r) == 0;
}

bool backup_is_in_use(struct store_view *v)
{
    return number_get(v, setting, &(uint64_t){0}) || setting_get(v, BACKUP_BUCKET).n > 0;
}

/* A record from before format 6 says only when the backup ended, although it may have begun before the change. */
bool backup_has_change(struct store_view *v, uint64_t modseq, int64_t time_ms)
{
    uint64_t n;
    if (setting_number(v, SETTING_ALERT_NO_BACKUP_S, UINT32_MAX) == 0)
        return true;
    return number_get(v, modseq_setting, &n) ? n >= modseq : number_get(v, setting, &n) && (int64_t)n >= time_ms;
}

bool backup_time_is_future(int64_t time_ms, int64_t now_ms)
{
    enum { SKEW_MS = 60 * 1000 };
    return time_ms > now_ms + SKEW_MS;
}

int64_t backup_age_ms(const struct services *s)
{
    struct store_view *v;
    uint64_t last_ms;
    if (store_view_open(s->store, &v) != 0)
        return -1;
    bool known = number_get(v, setting, &last_ms);
    store_view_close(&v);
    int64_t now_ms = replication_trusted_ms(s->replication);
    if (!known || backup_time_is_future((int64_t)last_ms, now_ms))
        return -1;
    int64_t age = now_ms - (int64_t)last_ms;
    return age > 0 ? age : 0;
}

static double age_seconds(void *arg)
{
    int64_t ms = backup_age_ms(arg);
    return ms < 0 ? (double)INFINITY : (double)ms / 1000;
}

void backup_age_metrics(struct metrics *m, struct services *s)
{
    metrics_gauge(m, "merlion_backup_age_seconds",
                  "Time since the last successful backup on any node; +Inf if none is recorded", NULL, age_seconds, s);
}
