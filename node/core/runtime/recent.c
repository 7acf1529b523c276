#include "node/core/runtime/recent.h"

#include "base/lru.h"

enum {
    OCTETS_MIN = 128 * 1024, /* of pieces and parts */
    WEIGHT_MIN = 1024,       /* octets that an entry counts for */
};

struct recent {
    struct lru lru;
};

struct recent *recent_new(size_t octets_max)
{
    struct recent *r = mem_alloc(sizeof *r);
    struct lru_config config = {.values = &lru_bytes, .weight_max = octets_max};
    random_bytes(&config.salt, sizeof config.salt);
    lru_init(&r->lru, config);
    return r;
}

void recent_free(struct recent **r)
{
    if (*r)
        lru_close(&(*r)->lru);
    mem_free(PTR_TAKE(*r));
}

size_t recent_bytes(struct recent *r)
{
    return lru_weight(&r->lru);
}

struct bytes *recent_get(struct recent *r, const struct body_hash *hash, enum recent_kind kind, uint64_t at,
                         uint64_t *from_r)
{
    return lru_get(&r->lru, (struct lru_key){*hash, kind, at, at}, from_r);
}

void recent_put(struct recent *r, const struct body_hash *hash, enum recent_kind kind, uint64_t at,
                struct bytes *octets)
{
    struct lru_key key = {*hash, kind, at, at};
    /* A body may have many parts, which share a bucket: so they count for much. */
    size_t least = kind == RECENT_PART ? OCTETS_MIN : WEIGHT_MIN;
    if (kind != RECENT_OCTETS) {
        lru_set(&r->lru, key, octets, octets->n > least ? octets->n : least);
    } else if (octets->n >= OCTETS_MIN) {
        struct bytes *overlapping = lru_get(&r->lru, key, NULL);
        key.last = at + octets->n - 1;
        if (!overlapping)
            lru_add(&r->lru, key, octets, octets->n);
        bytes_unref(&overlapping);
    }
}
