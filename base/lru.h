/* An LRU cache of reference-counted values, bounded by their weight and their number. Any thread.
 *
 * A key is a name and a range of positions. A lookup finds an entry of that name whose range includes the one asked for, so that
 * pieces of a file can be cached. For a plain map, leave the range zero. */
#ifndef BASE_LRU_H
#define BASE_LRU_H

#include "base/hash.h"
#include "base/list.h"

#include <pthread.h>

enum { LRU_ENTRY_BYTES = 104 }; /* the most memory that an entry takes, without its value */

struct lru_key {
    struct body_hash name; /* only its first 8 bytes choose the hash chain */
    unsigned kind;         /* a further part of the name */
    uint64_t first, last;  /* inclusive */
};

/* The callbacks run under the cache's lock. */
struct lru_values {
    void *(*ref)(void *value);
    void (*unref)(void *value);
};
extern const struct lru_values lru_bytes; /* for struct bytes */

struct lru_config {
    const struct lru_values *values;
    size_t weight_max;
    size_t count_max; /* 0: no limit */
    uint64_t salt;    /* random if outsiders can choose names, so that they cannot fill one chain */
};

struct lru {
    struct lru_config config;
    pthread_mutex_t lock; /* of the rest */
    struct list by_use;   /* least recently used first */
    struct lru_entry **chains;
    size_t weight, count;
};

void lru_init(struct lru *c, struct lru_config config);
void lru_close(struct lru *c);

/* A name made of two numbers, with the range from `first` to `last`. */
struct lru_key lru_key_of(uint64_t number, uint64_t qualifier, uint64_t first, uint64_t last);

/* A new reference to the most recently used match, or NULL. first_r, if not NULL, gets the start of that entry's range. */
void *lru_get(struct lru *c, struct lru_key key, uint64_t *first_r);
/* Takes its own reference and evicts other entries as needed, unless the key has a match already or the weight alone exceeds
 * the limit. */
void lru_add(struct lru *c, struct lru_key key, void *value, size_t weight);
/* The same, but replaces a match. */
void lru_set(struct lru *c, struct lru_key key, void *value, size_t weight);
/* Removes every entry of that name whose range overlaps the key's. */
void lru_remove(struct lru *c, struct lru_key key);
size_t lru_weight(struct lru *c);

#endif
