/* Early warnings about the disk of the message bodies: corrupt data, and free space that runs out. Pure; starts zeroed. */
#ifndef NODE_MONITOR_DISK_WATCH_H
#define NODE_MONITOR_DISK_WATCH_H

#include "replication/problems.h"

#include <stdint.h>

enum { DISK_WATCH_HOURS = 24 };

struct disk_watch {
    uint64_t corrupt;
    int64_t corrupt_until_ms, sample_due_ms;
    uint64_t free_bytes[DISK_WATCH_HOURS]; /* a ring of hourly samples */
    unsigned samples;
};

/* now_ms: steady. corrupt: bodies found corrupt since the start. free_bytes: what new mail may use. */
void disk_watch_tick(struct disk_watch *w, int64_t now_ms, uint64_t corrupt, uint64_t free_bytes,
                     struct member_problems *out);

#endif
