/* Repacking: rewrites the metadata store in key order while the node serves. That fills its pages and leaves out the free ones
 * (docs/internals/storage.md#repacking). No record changes, so each node decides for itself, and every release reads the result. */
#ifndef STORE_REPACK_H
#define STORE_REPACK_H

#include "store/store.h"

/* Bytes of the store's file. */
struct store_space {
    uint64_t file;
    uint64_t leaves;  /* its leaf pages that are in use */
    uint64_t records; /* what those hold; estimated from a sample */
    uint64_t others;  /* its other pages that are in use */
};
/* Reads a few hundred page headers. Any thread. */
int store_space_get(struct store *s, struct store_space *space_r);

struct store_repack_order {
    size_t step_bytes; /* of records that are copied from one view */
    /* Called between steps and while it waits, with no view open, so it may rest. Its arguments are records. */
    struct store_watch watch;
};
/* Blocks until the new file is in use. One thread at a time, not the applier's. After an error the store is as it was, and the copy
 * is removed. ERR_STALE: a snapshot has replaced the store, or it changes faster than the copy follows. ERR_CANCELED: by the watch. */
int store_repack(struct store *s, const struct store_repack_order *o, struct err_detail *e);

/* The applier thread's part: it calls store_repack_serve outside a batch whenever store_repack_waits. An error is fatal, because
 * it is not known which file the next start will find. */
bool store_repack_waits(const struct store *s);
int store_repack_serve(struct store *s, struct err_detail *e);

#endif
