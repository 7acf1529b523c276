/* Copies what the cold index lacks from the other nodes, so that a new node need not read the bucket to list cold mail.
 * Main thread; the work is done on the low-priority pool. */
#ifndef NODE_SEARCH_COLD_COLD_INDEX_SYNC_H
#define NODE_SEARCH_COLD_COLD_INDEX_SYNC_H

#include "node/core/background/job.h"
#include "node/core/cluster/questions.h"

struct cold_index_sync;
/* Also answers the other nodes. */
struct cold_index_sync *cold_index_sync_new(struct services *s, struct questions *questions);
int cold_index_sync_run(struct background_job *job);   /* one batch */
void cold_index_sync_free(struct cold_index_sync **y); /* after the loop has ended */

#endif
