/* When the blob log is swept (store/compaction.h), which bounds how long purged mail stays in it. Times are state times in ms.
 * DIR/node/swept has the start of the last complete sweep, as {"begun_ms": N}. The garbage collector's thread; it blocks. */
#ifndef NODE_MAINTENANCE_SWEEP_SCHEDULE_H
#define NODE_MAINTENANCE_SWEEP_SCHEDULE_H

#include <stdbool.h>
#include <stdint.h>

struct sweep_schedule {
    const char *data_dir; /* the rest is zero at first */
    int64_t due_ms;
    int64_t begun_ms; /* of the sweep under way */
};

/* True from when a sweep should begin until sweep_schedule_end. */
bool sweep_schedule_due(struct sweep_schedule *s, int64_t time_ms);
/* An incomplete one is repeated soon. */
void sweep_schedule_end(struct sweep_schedule *s, int64_t time_ms, bool complete);

#endif
