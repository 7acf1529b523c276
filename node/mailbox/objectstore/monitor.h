/* The health of object storage as metrics and problems, and the upkeep of its sealed secrets. Main loop, unless a function
 * says otherwise. */
#ifndef NODE_OBJECTSTORE_MONITOR_H
#define NODE_OBJECTSTORE_MONITOR_H

#include "node/core/background/job.h"
#include "node/core/runtime/metrics.h"
#include "store/tiering.h"

struct storage_monitor;
/* Registers the metrics. s->storage and s->tiering may be set later. */
struct storage_monitor *storage_monitor_new(struct services *s, struct metrics *metrics);
void storage_monitor_free(struct storage_monitor **m); /* after the loop has ended; NULL is fine */
void storage_monitor_problems(struct storage_monitor *m, bool is_leader, struct conditions *problems);
/* Seals the secret key and the storage keys again after `mailctl cluster renew`. It blocks. */
extern const struct background_calls storage_reseal_job;

/* The following: any thread. */

/* Calls `each`, unless it is NULL, with every pack that the scrub found missing or damaged and that still holds mail.
 * Returns their number. */
uint64_t storage_damaged_each(struct store_view *v, void (*each)(void *arg, const struct store_pack *p), void *arg);
/* When the scrub last completed a pass, in ms since the epoch; 0: never. */
int64_t storage_scrub_completed_ms(struct store_view *v);
/* Bytes of the bodies that are on the nodes' disks. */
uint64_t storage_hot_bytes(struct store *s, const struct store_tiering *t);

#endif
