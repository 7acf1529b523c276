/* The job that converts the setting queue.sources of 0.8.0 to pools, once the upgrade is finalized (node/core/settings/pools.h). */
#ifndef NODE_OUTBOUND_QUEUE_POOL_MIGRATION_H
#define NODE_OUTBOUND_QUEUE_POOL_MIGRATION_H

#include "node/core/background/job.h"

[[nodiscard]] int pool_migration_run(struct background_job *job); /* on the leader; blocks */

#endif
