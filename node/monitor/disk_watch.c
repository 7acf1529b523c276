#include "node/monitor/disk_watch.h"

enum { HOUR_MS = 3600 * 1000, SAMPLES_MIN = 6, DAYS_AHEAD = 3 };

void disk_watch_tick(struct disk_watch *w, int64_t now_ms, uint64_t corrupt, uint64_t free_bytes,
                     struct member_problems *out)
{
    if (corrupt > w->corrupt)
        w->corrupt_until_ms = now_ms + HOUR_MS;
    w->corrupt = corrupt;
    if (now_ms < w->corrupt_until_ms)
        member_problems_add(out, "disk-corrupt",
                            "it has read corrupt mail from its disk in the last hour: check the disk");

    if (now_ms >= w->sample_due_ms) {
        w->free_bytes[w->samples++ % DISK_WATCH_HOURS] = free_bytes;
        w->sample_due_ms = now_ms + HOUR_MS;
    }
    /* A whole day evens out office hours and nightly backups. Without any space, the problem is disk-full. */
    const uint64_t oldest = w->free_bytes[w->samples < DISK_WATCH_HOURS ? 0 : w->samples % DISK_WATCH_HOURS];
    if (w->samples >= SAMPLES_MIN && free_bytes > 0 && oldest > free_bytes + free_bytes / DAYS_AHEAD)
        member_problems_add(out, "disk-filling",
                            "its disk will be full within %d days: free up space, or enlarge the disk", DAYS_AHEAD);
}
