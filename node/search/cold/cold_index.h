/* The cold index: the header and the search index entry (protocol/mime/grams.h) of each cold message, so that message lists and
 * searches need no bucket. Local to the node, in DIR/cold-index, and keyed by body hash, so it follows a message between mailboxes.
 *
 * It is filled before the node drops its copy of a body, from the other nodes (cold_index_sync.h), and from bodies that are read from
 * the bucket. The indexer adds the search index entries of hot mail too, so that each is computed once.
 * It is only a cache: what it lacks is read from the bucket. Nothing is on disk without tiering.
 *
 * Any thread, but not an event loop: all functions may wait for the disk. Each accepts a NULL index. */
#ifndef NODE_SEARCH_COLD_COLD_INDEX_H
#define NODE_SEARCH_COLD_COLD_INDEX_H

#include "node/runtime/metrics.h"
#include "node/runtime/services.h"

enum cold_item { COLD_HEADER, COLD_GRAMS, COLD_ITEMS };
enum { COLD_HEADER_MAX = BLOB_BLOCK }; /* of a longer header, only this much is kept */

struct cold_index;
/* reserve: bytes that the disk must keep free for mail. */
struct cold_index *cold_index_open(struct services *s, const char *data, uint64_t reserve, struct metrics *m);
void cold_index_close(struct cold_index **x);

/* A reference, or NULL. The UID in a COLD_GRAMS entry is 0. */
struct bytes *cold_index_get(struct cold_index *x, const struct body_hash *hash, enum cold_item item);
/* The same for the preview (protocol/mime/preview.h). Only a node that had the body has it, and only if it is not empty. */
struct bytes *cold_index_preview(struct cold_index *x, const struct body_hash *hash);
void cold_index_put(struct cold_index *x, const struct body_hash *hash, enum cold_item item, struct slice value);
bool cold_index_is_complete(struct cold_index *x, const struct body_hash *hash);

/* Adds what is missing of a cold message, as far as `front` (the first bytes of the body; may be empty) and the blob log have it.
 * Does nothing for other bodies. */
void cold_index_add(struct cold_index *x, const struct body_hash *hash, struct slice front);
/* Waits until little is left to be written. Call it between many additions, or some are dropped. */
void cold_index_throttle(struct cold_index *x);

/* Frees some of the space of messages that are no longer cold. Returns the bytes freed. One thread at a time. */
uint64_t cold_index_collect(struct cold_index *x);
/* Evicts some of the oldest items if the index leaves too little space for mail: search index entries first, then headers.
 * Returns the bytes freed. Cheap when there is space. The thread of cold_index_collect. */
uint64_t cold_index_trim(struct cold_index *x);

/* The email id up to which the other nodes have been asked. One thread at a time. */
uint64_t cold_index_synced(struct cold_index *x);
void cold_index_synced_set(struct cold_index *x, uint64_t email_id);

#endif
