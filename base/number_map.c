#include "base/number_map.h"

#include "base/hash.h"
#include "base/mem.h"

enum { FIRST_BITS = 7 };

struct number_map_slot {
    uint64_t key, value;
};

/* The slot that has the key, or the empty one that it would get. */
static struct number_map_slot *slot_find(const struct number_map *m, uint64_t key)
{
    uint64_t mixed = key * m->factor, mask = ((uint64_t)1 << m->bits) - 1;
    uint64_t at = (mixed ^ mixed >> 32) * 0x9e3779b97f4a7c15 >> (64 - m->bits);
    while (m->slots[at].key != 0 && m->slots[at].key != key)
        at = (at + 1) & mask;
    return &m->slots[at];
}

static void grow(struct number_map *m)
{
    struct number_map old = *m;
    if (!old.slots)
        random_bytes(&m->factor, sizeof m->factor);
    m->factor |= 1;
    m->bits = old.slots ? old.bits + 1 : FIRST_BITS;
    m->slots = mem_zalloc(sizeof *m->slots << m->bits);
    for (size_t i = 0; old.slots && i < (size_t)1 << old.bits; i++)
        if (old.slots[i].key != 0)
            *slot_find(m, old.slots[i].key) = old.slots[i];
    mem_free(old.slots);
}

bool number_map_get(const struct number_map *m, uint64_t key, uint64_t *value_r)
{
    const struct number_map_slot *slot = m->slots ? slot_find(m, key) : NULL;
    if (!slot || slot->key == 0)
        return false;
    if (value_r)
        *value_r = slot->value;
    return true;
}

bool number_map_add(struct number_map *m, uint64_t key, uint64_t value)
{
    if (!m->slots || 2 * m->n >= (size_t)1 << m->bits)
        grow(m);
    struct number_map_slot *slot = slot_find(m, key);
    if (slot->key != 0)
        return false;
    *slot = (struct number_map_slot){key, value};
    m->n++;
    return true;
}

void number_map_close(struct number_map *m)
{
    mem_free(m->slots);
    *m = (struct number_map){0};
}
