/* An LRU cache of ranges of packs, as they came from the bucket. Packs are immutable, so nothing in it goes stale. Any thread. */
#ifndef STORE_COLD_RANGE_CACHE_H
#define STORE_COLD_RANGE_CACHE_H

#include "base/list.h"
#include "base/mem.h"

#include <pthread.h>

struct range_cache {
    pthread_mutex_t lock;
    struct list ranges; /* the least recently used first */
    size_t n, bytes, bytes_max;
};
void range_cache_init(struct range_cache *c, size_t bytes_max);
void range_cache_close(struct range_cache *c);

/* A reference to a cached range that includes [offset, offset + length), and where that range begins; or NULL. */
struct bytes *range_cache_get(struct range_cache *c, uint64_t pack, uint64_t offset, uint64_t length, uint64_t *at_r);
/* Takes its own reference. A range of more than half the cache is not kept. */
void range_cache_put(struct range_cache *c, uint64_t pack, uint64_t offset, struct bytes *data);
void range_cache_forget(struct range_cache *c, uint64_t pack);
size_t range_cache_bytes(struct range_cache *c);

#endif
