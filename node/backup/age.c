#include "node/backup/age.h"

#include "node/cluster/writes.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

static const char setting[] = "backup.last"; /* milliseconds since the epoch, in decimal */

int backup_age_reset(struct services *s, struct err_detail *e)
{
    struct waiter w;
    char now[24];
    snprintf(now, sizeof now, "%" PRId64, replication_trusted_ms(s->replication));
    waiter_init(&w);
    int rc = write_setting(s, &w, setting, slice_str(now), e);
    waiter_close(&w);
    return rc;
}

bool backup_time_is_future(int64_t time_ms, int64_t now_ms)
{
    enum { SKEW_MS = 60 * 1000 };
    return time_ms > now_ms + SKEW_MS;
}

int64_t backup_age_ms(const struct services *s)
{
    struct store_view *v;
    struct slice value;
    uint64_t last_ms;
    if (store_view_open(s->store, &v) != 0)
        return -1;
    bool known = store_setting_get(v, slice_str(setting), &value) == 0 && slice_u64(value, INT64_MAX, &last_ms) == 0;
    store_view_close(&v);
    int64_t now_ms = replication_trusted_ms(s->replication);
    if (!known || backup_time_is_future((int64_t)last_ms, now_ms))
        return -1;
    int64_t age = now_ms - (int64_t)last_ms;
    return age > 0 ? age : 0;
}

bool backup_is_missing(const struct services *s)
{
    struct store_view *v;
    struct store_stats stats;
    struct slice value;
    store_stats(s->store, &stats);
    if (stats.messages == 0 || store_view_open(s->store, &v) != 0)
        return false;
    const bool missing = store_setting_get(v, slice_str(setting), &value) == ERR_NOTFOUND;
    store_view_close(&v);
    return missing;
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
