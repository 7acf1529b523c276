/* Makes the index of texts (node/search/texts): a thread of its own, behind all other work, goes through all mailboxes, adds what came since, and
 * starts again after a rest. Nobody waits for it: what is not in the index yet is read by searches. It gives its disk space back
 * before mail lacks any. */
#ifndef NODE_SEARCH_INDEXER_H
#define NODE_SEARCH_INDEXER_H

#include "node/runtime/metrics.h"
#include "node/runtime/services.h"

/* Fewer new messages than that of a mailbox wait for others: reading them takes some milliseconds. */
enum { INDEX_LEAST = 64 };

struct indexer;
/* reserve: octets that the disk must keep free for mail. NULL when services have no index. */
struct indexer *indexer_start(struct services *s, uint64_t reserve, struct metrics *m);
void indexer_stop(struct indexer **i); /* NULL is fine */

/* One round, as the thread does it. For tests. */
struct indexer *indexer_new(struct services *s, uint64_t reserve, struct metrics *m);
void indexer_round(struct indexer *i);
void indexer_free(struct indexer **i);

#endif
