/* A hash table from strings to pointers. Keys are borrowed. All zero is an empty one. One thread. */
#ifndef NODE_DIRECTORY_SYNC_MAP_H
#define NODE_DIRECTORY_SYNC_MAP_H

#include "base/slice.h"

struct sync_map {
    struct sync_map_cell *cells;
    size_t n, capacity;
};

void *sync_map_get(const struct sync_map *m, struct slice key);       /* NULL: none */
void sync_map_put(struct sync_map *m, struct slice key, void *value); /* value is not NULL */
void sync_map_close(struct sync_map *m);

#endif
