#include "node/operations/monitor/disk_watch.h"

#include "replication/condition.h"

#include <stdbool.h>

enum { HOUR_MS = 3600 * 1000, SAMPLES_MIN = 6, DAYS_AHEAD = 3 };
constexpr double HORIZON_MS = 100LL * 365 * 24 * HOUR_MS;

static void trend_add(struct disk_trend *t, int64_t now_ms, uint64_t free)
{
    t->free = free;
    if (now_ms >= t->due_ms) {
        t->hourly[t->samples++ % DISK_WATCH_HOURS] = free;
        t->due_ms = now_ms + HOUR_MS;
    }
}

/* Since the oldest sample. A whole day evens out office hours and nightly backups. */
static uint64_t trend_loss(const struct disk_trend *t)
{
    const uint64_t oldest = t->hourly[t->samples < DISK_WATCH_HOURS ? 0 : t->samples % DISK_WATCH_HOURS];
    return oldest > t->free ? oldest - t->free : 0;
}

/* Without any space, the problem is disk-full. */
static bool trend_is_steep(const struct disk_trend *t)
{
    return t->samples >= SAMPLES_MIN && t->free > 0 && trend_loss(t) > t->free / DAYS_AHEAD;
}

static int64_t trend_left_ms(const struct disk_trend *t, int64_t now_ms)
{
    if (t->samples < 2 || trend_loss(t) == 0)
        return INT64_MAX;
    const int64_t hours = t->samples < DISK_WATCH_HOURS ? t->samples : DISK_WATCH_HOURS;
    const double left_ms = (double)(now_ms - t->due_ms + hours * HOUR_MS) * (double)t->free / (double)trend_loss(t);
    return left_ms < HORIZON_MS ? (int64_t)left_ms : INT64_MAX;
}

void disk_watch_tick(struct disk_watch *w, int64_t now_ms, uint64_t corrupt, uint64_t free_bytes,
                     struct conditions *out)
{
    if (corrupt > w->corrupt)
        w->corrupt_until_ms = now_ms + HOUR_MS;
    w->corrupt = corrupt;
    if (now_ms < w->corrupt_until_ms)
        condition_add(out, CONDITION_DISK_CORRUPT,
                      "it has read corrupt data from its disk in the last hour: check the disk");

    trend_add(&w->bytes, now_ms, free_bytes);
    if (trend_is_steep(&w->bytes))
        condition_add(out, CONDITION_DISK_FILLING,
                      "its disk will be full within %d days: free up space, or enlarge the disk", DAYS_AHEAD);
    else if (trend_is_steep(&w->inodes))
        condition_add(out, CONDITION_DISK_FILLING,
                      "its disk will be out of inodes within %d days: remove unrelated files, or enlarge the disk",
                      DAYS_AHEAD);
}

void disk_watch_inodes(struct disk_watch *w, int64_t now_ms, uint64_t free_inodes)
{
    if (free_inodes != UINT64_MAX)
        trend_add(&w->inodes, now_ms, free_inodes);
}

int64_t disk_watch_full_in_ms(const struct disk_watch *w, int64_t now_ms)
{
    const int64_t bytes_ms = trend_left_ms(&w->bytes, now_ms), inodes_ms = trend_left_ms(&w->inodes, now_ms);
    return bytes_ms < inodes_ms ? bytes_ms : inodes_ms;
}
