/* Early warnings about the disk of the message bodies: corrupt data, and free bytes or inodes that run out. Pure; starts zeroed. */
#ifndef NODE_MONITOR_DISK_WATCH_H
#define NODE_MONITOR_DISK_WATCH_H

#include "replication/condition_list.h"

#include <stdint.h>

enum { DISK_WATCH_HOURS = 24 };

struct disk_trend {
    uint64_t free, hourly[DISK_WATCH_HOURS]; /* now, and a ring of samples */
    unsigned samples;
    int64_t due_ms;
};

struct disk_watch {
    uint64_t corrupt;
    int64_t corrupt_until_ms;
    struct disk_trend bytes, inodes;
};

/* now_ms: steady. corrupt: cases of corruption since the start. free_bytes: what new mail may use. */
void disk_watch_tick(struct disk_watch *w, int64_t now_ms, uint64_t corrupt, uint64_t free_bytes,
                     struct conditions *out);
/* free_inodes: UINT64_MAX if the file system has no count. */
void disk_watch_inodes(struct disk_watch *w, int64_t now_ms, uint64_t free_inodes);
/* The time until the first of the two runs out, at the rate of the last day. INT64_MAX: not in sight, or not known yet. */
int64_t disk_watch_full_in_ms(const struct disk_watch *w, int64_t now_ms);

#endif
