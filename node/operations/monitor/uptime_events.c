#include "node/operations/monitor/uptime_events.h"

#include "base/json.h"
#include "node/transfer/backup/records.h"
#include "node/operations/monitor/uptime_record.h"

#include <stdarg.h>

__attribute__((format(printf, 4, 5))) static void event_add(struct buf *series, int64_t time_ms,
                                                            enum uptime_event_kind kind, const char *format, ...)
{
    char text[2 * UPTIME_TEXT_MAX];
    va_list args;
    va_start(args, format);
    // NOLINTNEXTLINE(clang-analyzer-valist.Uninitialized): a false positive
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    uptime_series_add_event(series, time_ms / 1000, kind, text);
}

/* Only the leader records these, so that each is listed once. */
static void cluster_poll(struct uptime_events *seen, struct store_view *v, const struct replication_now *now,
                         int64_t now_ms, struct buf *series)
{
    struct store_member m;
    if (now->leader != seen->leader && store_member_get(v, now->leader, &m) == 0) {
        if (now->is_leader && seen->leader)
            event_add(series, now_ms, now->leads_by_transfer ? UPTIME_TRANSFER : UPTIME_FAILOVER,
                      "%.*s took over as leader from %s", (int)m.name.n, m.name.p, seen->leader_name);
        seen->leader = now->leader;
        (void)snprintf(seen->leader_name, sizeof seen->leader_name, "%.*s", (int)m.name.n, m.name.p);
    }
    if (now->is_leader && seen->format && seen->format != store_view_format(v))
        event_add(series, now_ms, UPTIME_UPGRADE, "the upgrade to data format %u was finalized", store_view_format(v));
    seen->format = store_view_format(v);
}

static void release_poll(struct uptime_events *seen, struct store_view *v, uint64_t self, int64_t now_ms,
                         struct buf *series)
{
    struct store_member m;
    if (strcmp(seen->release, MERLION_VERSION) == 0 || store_member_get(v, self, &m))
        return;
    if (seen->release[0])
        event_add(series, now_ms, UPTIME_UPGRADE, "%.*s changed from version %s to %s", (int)m.name.n, m.name.p,
                  seen->release, MERLION_VERSION);
    (void)snprintf(seen->release, sizeof seen->release, "%s", MERLION_VERSION);
}

/* All nodes record the same time and text, which merge into one event. */
static void drill_poll(struct uptime_events *seen, struct services *s, struct buf *series)
{
    json_t *drill = backup_record_get(s, BACKUP_DRILL);
    int64_t time_ms = json_get_int(drill, "time_ms");
    const char *error = json_get_string(drill, "error");
    if (time_ms > 0 && time_ms != seen->drill_ms)
        event_add(series, time_ms, UPTIME_DRILL, "a restore drill %s%s", error ? "failed: " : "passed",
                  error ? error : "");
    seen->drill_ms = time_ms;
    json_decref(drill);
}

void uptime_events_poll(struct uptime_events *seen, struct services *s, const struct replication_now *now,
                        struct buf *series)
{
    struct store_view *v;
    int64_t now_ms = replication_trusted_ms(s->replication);
    if (!now->clock_known || !now->level || store_view_open(s->store, &v))
        return;
    cluster_poll(seen, v, now, now_ms, series);
    release_poll(seen, v, now->id, now_ms, series);
    store_view_close(&v);
    drill_poll(seen, s, series);
}
