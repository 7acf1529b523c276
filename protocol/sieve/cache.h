/* An LRU cache of compiled scripts, by their version in the metadata store. A version never names another text, so entries need
 * no invalidation. Any thread. */
#ifndef SIEVE_CACHE_H
#define SIEVE_CACHE_H

#include "base/lru.h"
#include "protocol/sieve/sieve.h"

/* The owner calls lru_close, and may use lru_get and lru_add for keys of its own. lru_weight is the memory in use, in bytes. */
void sieve_cache_init(struct lru *c, size_t bytes_max);
/* A new reference, or NULL. */
struct sieve_script *sieve_cache_get(struct lru *c, uint64_t version);
/* Takes its own reference, unless the version is cached already or the script alone exceeds the limit. */
void sieve_cache_put(struct lru *c, uint64_t version, struct sieve_script *script);

#endif
