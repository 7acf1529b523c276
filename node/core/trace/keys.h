/* A set of keys (note.h): a hash table that only grows. One thread. */
#ifndef NODE_TRACE_KEYS_H
#define NODE_TRACE_KEYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct keys {
    uint64_t *slots; /* 0: free */
    size_t n, cap;   /* cap: a power of two */
};
void keys_close(struct keys *k);             /* all zero is an empty one */
bool keys_add(struct keys *k, uint64_t key); /* false: it was there */
bool keys_has(const struct keys *k, uint64_t key);
/* The next key from slot *at on; false: that were all. */
bool keys_next(const struct keys *k, size_t *at, uint64_t *key_r);

#endif
