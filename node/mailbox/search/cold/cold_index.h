/* The cold index: the header and the preview of each cold message (cold_entry.h), so that message lists need no bucket. Local to the
 * node, in DIR/cold-index, and keyed by body hash, so it follows a message between mailboxes.
 *
 * It is filled before the node drops its copy of a body, from the other nodes (cold_index_sync.h), and from bodies that are read from
 * the bucket. It is only a cache: what it lacks is read from the bucket. Nothing is on disk without tiering.
 *
 * Any thread, but not an event loop: all functions may wait for the disk. Each accepts a NULL index. */
#ifndef NODE_SEARCH_COLD_COLD_INDEX_H
#define NODE_SEARCH_COLD_COLD_INDEX_H

#include "node/core/runtime/metrics.h"
#include "node/core/runtime/services.h"
#include "node/mailbox/search/cold/cold_entry.h"

struct cold_index;
/* reserve: bytes that the disk must keep free for mail. */
struct cold_index *cold_index_open(struct services *s, const char *data, uint64_t reserve, struct metrics *m);
void cold_index_close(struct cold_index **x);

/* False: there is none, and *e_r is empty. */
bool cold_index_get(struct cold_index *x, const struct body_hash *hash, struct cold_entry *e_r);
/* Does nothing if the index has the entry, or if the header is empty or a length exceeds its limit. */
void cold_index_put(struct cold_index *x, const struct body_hash *hash, struct slice header, struct slice preview);
bool cold_index_has(struct cold_index *x, const struct body_hash *hash);

/* Adds the missing entry of a cold message, made from `front` (the first bytes of the body; may be empty) and the blob log.
 * Does nothing for other bodies. */
void cold_index_add(struct cold_index *x, const struct body_hash *hash, struct slice front);
/* Waits until little is left to be written. Call it between many additions, or some are dropped. */
void cold_index_throttle(struct cold_index *x);
/* The error of a write that has failed since the last call, or ERR_IO if the index cannot be opened. Never waits. */
int cold_index_failure_take(struct cold_index *x);

/* Frees some of the space of messages that are purged or hot again. Returns the bytes freed. One thread at a time. */
uint64_t cold_index_collect(struct cold_index *x);
/* Evicts some of the oldest entries if the index leaves too little space for mail.
 * Returns the bytes freed. Cheap when there is space. The thread of cold_index_collect. */
uint64_t cold_index_trim(struct cold_index *x);

/* Shrinking rewrites the log's index (store/index_rewrite.h has the results). watch may be NULL.
 * One thread at a time, which need not be that of cold_index_collect. */
bool cold_index_shrink_is_due(struct cold_index *x);
int cold_index_shrink(struct cold_index *x, const struct store_watch *watch, struct err_detail *e);

/* The email id up to which the index was completed. One thread at a time. */
uint64_t cold_index_synced(struct cold_index *x);
void cold_index_synced_set(struct cold_index *x, uint64_t email_id);

#endif
