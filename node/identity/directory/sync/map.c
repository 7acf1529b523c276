#include "node/identity/directory/sync/map.h"

#include "base/hash.h"
#include "base/mem.h"

struct sync_map_cell {
    struct slice key;
    void *value;
};

static struct sync_map_cell *cell_find(const struct sync_map *m, struct slice key)
{
    size_t at = checksum64(key) & (m->capacity - 1);
    while (m->cells[at].value && !slice_eq(m->cells[at].key, key))
        at = (at + 1) & (m->capacity - 1);
    return &m->cells[at];
}

static void grow(struct sync_map *m)
{
    struct sync_map old = *m;
    m->capacity = old.capacity ? 2 * old.capacity : 64;
    m->cells = mem_zalloc(m->capacity * sizeof *m->cells);
    for (size_t i = 0; i < old.capacity; i++)
        if (old.cells[i].value)
            *cell_find(m, old.cells[i].key) = old.cells[i];
    mem_free(old.cells);
}

void *sync_map_get(const struct sync_map *m, struct slice key)
{
    return m->n ? cell_find(m, key)->value : NULL;
}

void sync_map_put(struct sync_map *m, struct slice key, void *value)
{
    if (2 * m->n >= m->capacity)
        grow(m);
    struct sync_map_cell *cell = cell_find(m, key);
    m->n += cell->value == NULL;
    *cell = (struct sync_map_cell){key, value};
}

void sync_map_close(struct sync_map *m)
{
    mem_free(m->cells);
    *m = (struct sync_map){0};
}
