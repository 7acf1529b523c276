/* The indexer: a low-priority background job that keeps the full-text index of each account up to date (docs/internals/search.md). No search
 * waits for it: what is not indexed yet is read. It gives up its disk space before mail lacks any. */
#ifndef NODE_SEARCH_INDEXER_H
#define NODE_SEARCH_INDEXER_H

#include "node/core/background/job.h"
#include "node/core/runtime/metrics.h"
#include "node/mailbox/search/index_peers.h"

/* Fewer new messages of an account wait for more: a search reads them in some milliseconds. */
enum { INDEX_BATCH = 64 };

/* Main thread. reserve: bytes that the disk must keep free for mail. Returns NULL, which the next two functions accept, if the index is off. */
struct indexer;
struct indexer *indexer_open(struct services *s, struct index_peers *peers, uint64_t reserve, struct metrics *m);
extern const struct background_calls indexer_job;
/* It works only while the store is up to date. An older state would make it remove the documents of new mail. */
void indexer_set_ready(struct indexer *i, bool is_ready);
/* The accounts whose index cannot be written, or was corrupt and is not complete again. */
uint64_t indexer_failing(const struct indexer *i);

/* For tests: an indexer without a job, and all the work that is due at now_ms. */
struct indexer *indexer_new(struct services *s, uint64_t reserve, struct metrics *m);
void indexer_run(struct indexer *i, int64_t now_ms);
void indexer_free(struct indexer **i);

#endif
