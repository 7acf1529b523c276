/* A set of short names, each for a time: at most 2 million in 32 MiB, and little memory while there are few. One that
 * finds no room takes the place of the one that ends soonest. Any thread. Times are seconds of any clock that goes on. */
#ifndef NODE_RUNTIME_KNOWN_TABLE_H
#define NODE_RUNTIME_KNOWN_TABLE_H

#include "base/buf.h"

enum { KNOWN_NAME_N = 12, KNOWN_PARTS = 256, KNOWN_PART_MAX = 8192 };

struct known_table;

struct known_table *known_table_new(void);
void known_table_free(struct known_table **t);
/* Until when it is there; 0: it is not. */
uint32_t known_table_get(struct known_table *t, const uint8_t name[KNOWN_NAME_N], uint32_t now);
/* Adds it, or makes it last longer. */
void known_table_put(struct known_table *t, const uint8_t name[KNOWN_NAME_N], uint32_t until, uint32_t now);
/* All of a part (0 to KNOWN_PARTS - 1), for another node: {name, u32 seconds left} each. */
void known_table_write(struct known_table *t, unsigned part, uint32_t now, struct buf *out);

#endif
