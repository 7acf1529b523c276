/* What an old server's replies to recipient probes mean, and a cache of them. The cache has a fixed size, with a table for each result,
 * so that a dictionary attack evicts no valid recipients. Times are steady milliseconds. One thread. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_CALLOUT_CACHE_H
#define NODE_OUTBOUND_QUEUE_DELIVER_CALLOUT_CACHE_H

#include "base/hash.h"
#include "protocol/smtp/client.h"

enum callout_result {
    CALLOUT_EXISTS,
    CALLOUT_UNKNOWN,
    CALLOUT_DEFERRED, /* no answer, or one that says nothing final about the recipient */
    CALLOUT_RETURNED, /* the client is the old server itself. Never cached */
    CALLOUT_RESULTS
};

enum {
    CALLOUT_EXISTS_MS = 24 * 3600 * 1000,
    CALLOUT_UNKNOWN_MS = 60 * 1000,
    CALLOUT_DEFERRED_MS = 5000,
    CALLOUT_CACHE_SLOTS = 16384, /* for each result */
};

struct callout_cache {
    struct callout_entry *entries; /* NULL until the first result. All zero is an empty cache */
};

enum callout_result callout_result_of(const struct smtp_client_recipient *r);

void callout_cache_put(struct callout_cache *c, const struct body_hash *key, enum callout_result result,
                       int64_t now_ms);
bool callout_cache_get(const struct callout_cache *c, const struct body_hash *key, int64_t now_ms,
                       enum callout_result *result_r);
void callout_cache_clear(struct callout_cache *c); /* also frees its memory */

#endif
