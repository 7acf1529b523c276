/* Background upkeep of one node: frees the space of bodies that nobody refers to any more. A thread of its own, so that
 * it never stands before a client's work. */
#ifndef NODE_MAINTENANCE_JANITOR_H
#define NODE_MAINTENANCE_JANITOR_H

#include "node/core/background/job.h"

struct checker;
struct janitor;

/* data_dir must outlive it. disk_reserve: the free bytes below which the node refuses mail. */
struct janitor *janitor_new(struct services *s, const struct checker *checker, const char *data_dir,
                            uint64_t disk_reserve);
extern const struct background_calls janitor_job;
/* Two numbers of blob_stats as of the last round, for a thread that must not wait for a stalled disk. False: none yet. */
bool janitor_disk_get(struct janitor *j, uint64_t *corrupt_r, uint64_t *free_bytes_r);

#endif
