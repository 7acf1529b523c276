#include "node/core/trace/keys.h"

#include "base/mem.h"

enum { CAP_FIRST = 16 };

/* The slot that has it, or is for it. Keys are hashes already. */
static size_t slot_of(const struct keys *k, uint64_t key)
{
    size_t at = (size_t)key & (k->cap - 1);
    while (k->slots[at] && k->slots[at] != key)
        at = (at + 1) & (k->cap - 1);
    return at;
}

static void grow(struct keys *k)
{
    struct keys old = *k;
    k->cap = old.cap ? 2 * old.cap : CAP_FIRST;
    k->slots = mem_zalloc(k->cap * sizeof *k->slots);
    for (size_t i = 0; i < old.cap; i++)
        if (old.slots[i])
            k->slots[slot_of(k, old.slots[i])] = old.slots[i];
    mem_free(old.slots);
}

void keys_close(struct keys *k)
{
    mem_free(k->slots);
    *k = (struct keys){0};
}

bool keys_has(const struct keys *k, uint64_t key)
{
    key = key ? key : 1;
    return k->n > 0 && k->slots[slot_of(k, key)] == key;
}

bool keys_add(struct keys *k, uint64_t key)
{
    key = key ? key : 1;
    if (2 * k->n >= k->cap)
        grow(k);
    size_t at = slot_of(k, key);
    if (k->slots[at])
        return false;
    k->slots[at] = key;
    k->n++;
    return true;
}

bool keys_next(const struct keys *k, size_t *at, uint64_t *key_r)
{
    for (; *at < k->cap; ++*at)
        if (k->slots[*at]) {
            *key_r = k->slots[(*at)++];
            return true;
        }
    return false;
}
