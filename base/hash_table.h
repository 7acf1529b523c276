/* A hash table from byte strings to pointers, over uthash. Its hash function has a random key, so keys may be hostile. Iteration
 * follows the order of insertion. One thread at a time. */
#ifndef BASE_HASH_TABLE_H
#define BASE_HASH_TABLE_H

#include "base/slice.h"

/* All zero is an empty one, which holds no memory. */
struct hash_table {
    struct hash_table_entry *entries;
};

void *hash_table_get(const struct hash_table *t, struct slice key); /* NULL: none */
/* Copies the key, or replaces the value of an existing one. The value is not NULL, and stays the caller's. */
void hash_table_put(struct hash_table *t, struct slice key, void *value);
void hash_table_remove(struct hash_table *t, struct slice key); /* the key may be absent */
/* Removes all entries. value_free, if not NULL, gets each value. */
void hash_table_close(struct hash_table *t, void (*value_free)(void *value));

struct hash_table_cursor {
    const struct hash_table_entry *next;
};
/* While a cursor is in use, the only change allowed to the table is to remove entries that it has returned. */
struct hash_table_cursor hash_table_begin(const struct hash_table *t);
void *hash_table_next(struct hash_table_cursor *c); /* the next value; NULL: that was all */

#endif
