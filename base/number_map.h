/* A hash table from numbers to numbers that only grows. Its hash function is random, so keys may be hostile. One thread at a time. */
#ifndef BASE_NUMBER_MAP_H
#define BASE_NUMBER_MAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { NUMBER_MAP_KEY_BYTES = 64 }; /* the most memory that a key takes, on average */

/* All zero is an empty one. */
struct number_map {
    struct number_map_slot *slots;
    size_t n;
    unsigned bits;
    uint64_t factor;
};

/* Keys are not 0. value_r may be NULL. */
bool number_map_get(const struct number_map *m, uint64_t key, uint64_t *value_r);
/* False: the key was there already, and keeps its value. */
bool number_map_add(struct number_map *m, uint64_t key, uint64_t value);
void number_map_close(struct number_map *m);

#endif
