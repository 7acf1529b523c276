/* A body that this node's blob log does not have: from the bucket if it is cold, otherwise from a peer. Any thread. */
#ifndef NODE_RUNTIME_BODY_SOURCE_H
#define NODE_RUNTIME_BODY_SOURCE_H

#include "node/core/runtime/services.h"
#include "protocol/read_hint.h"

/* Provided by node/mailbox/objectstore/tiering.h, so that readers of bodies do not depend on that module. */
struct cold_source {
    /* As body_source_get, for a cold body. ERR_NOTFOUND: it is not cold. */
    void (*get)(struct cold_source *c, struct body_get *g, uint64_t account, uint64_t count);
    /* As body_source_prefetch. */
    void (*prefetch)(struct cold_source *c, const struct body_get *g, uint64_t account, uint64_t count,
                     const struct read_hint *hint);
    /* As cold_record_read. Blocks. */
    int (*record)(struct cold_source *c, const struct body_hash *hash, bool bulk, struct bytes **record_r,
                  struct err_detail *e);
};

bool body_is_cold(struct services *s, const struct body_hash *hash);

/* As replication_body_get. Of a cold body it gives the blocks that hold [g->from, g->from + count), with g->part set
 * unless they are the whole body; nothing is stored locally, and every failure of the bucket is ERR_UNAVAILABLE.
 * Accounts take turns at the bucket; 0 is the node itself. */
void body_source_get(struct services *s, struct body_get *g, uint64_t account, uint64_t count);
/* The same for the node itself, on a thread that may wait. The caller sets hash, from and deadline_ms. */
int body_source_wait(struct services *s, struct body_get *g, uint64_t count, struct blob_range *range_r);
/* Call it just before body_source_get, with the same arguments. If that will send a request to the bucket, the bodies that the hint
 * predicts are requested too, within the account's share. Does not wait, and is done with the hint when it returns. */
void body_source_prefetch(struct services *s, const struct body_get *g, uint64_t account, uint64_t count,
                          const struct read_hint *hint);

#endif
