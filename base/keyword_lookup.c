#include "base/keyword_lookup.h"

static struct slice fold(uint8_t *to, struct slice name)
{
    for (size_t i = 0; i < name.n; i++)
        to[i] = name.p[i] >= 'A' && name.p[i] <= 'Z' ? (uint8_t)(name.p[i] | 0x20) : name.p[i];
    return slice_make(to, name.n);
}

/* The first position in l->order that is not before this name and slot. Equal names are sorted by slot. */
static unsigned position(const struct keyword_lookup *l, struct slice folded, unsigned slot)
{
    unsigned low = 0, high = l->n;
    while (low < high) {
        unsigned middle = (low + high) / 2, other = l->order[middle];
        int order = slice_cmp(l->name[other], folded);
        if (order < 0 || (order == 0 && other < slot))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void grow(struct keyword_lookup *l)
{
    const struct keyword_lookup old = *l;
    l->capacity = old.capacity ? 4 * old.capacity : 16;
    l->name = arena_alloc(l->arena, l->capacity * sizeof *l->name);
    l->order = arena_alloc(l->arena, l->capacity * sizeof *l->order);
    if (old.n == 0)
        return;
    memcpy(l->name, old.name, old.n * sizeof *l->name);
    memcpy(l->order, old.order, old.n * sizeof *l->order);
}

void keyword_lookup_init(struct keyword_lookup *l, struct arena *arena, const struct keyword_table *t)
{
    *l = (struct keyword_lookup){.arena = arena};
    for (unsigned slot = 0; slot < t->n; slot++)
        keyword_lookup_put(l, slot, keyword_table_name(t, slot));
}

unsigned keyword_lookup_find(const struct keyword_lookup *l, struct slice name)
{
    uint8_t text[UINT8_MAX];
    if (name.n > sizeof text)
        return KEYWORDS_MAX;
    struct slice folded = fold(text, name);
    unsigned at = position(l, folded, 0);
    return at < l->n && slice_eq(l->name[l->order[at]], folded) ? l->order[at] : KEYWORDS_MAX;
}

void keyword_lookup_put(struct keyword_lookup *l, unsigned slot, struct slice name)
{
    if (slot < l->n) {
        unsigned was = position(l, l->name[slot], slot);
        l->n--;
        memmove(l->order + was, l->order + was + 1, (l->n - was) * sizeof *l->order);
    } else if (l->n == l->capacity) {
        grow(l);
    }
    l->name[slot] = fold(arena_alloc(l->arena, name.n), name);
    unsigned at = position(l, l->name[slot], slot);
    memmove(l->order + at + 1, l->order + at, (l->n - at) * sizeof *l->order);
    l->order[at] = (uint16_t)slot;
    l->n++;
}
