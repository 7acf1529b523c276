#include "node/transport/delivery/blocks.h"

#include "base/mem.h"

struct block *block_new(void)
{
    struct block *b = mem_alloc(sizeof *b + BLOB_BLOCK);
    b->next = NULL;
    b->from = b->n = 0;
    return b;
}

void blocks_add(struct blocks *l, struct block *b)
{
    if (!l->first)
        l->last = &l->first;
    *l->last = b;
    l->last = &b->next;
    l->n++;
}

struct block *blocks_take(struct blocks *l)
{
    struct block *b = l->first;
    if (!b)
        return NULL;
    l->first = b->next;
    l->n--;
    b->next = NULL;
    return b;
}

void blocks_free(struct blocks *l)
{
    for (struct block *b; (b = blocks_take(l)) != NULL;)
        mem_free(b);
}

struct slice block_slice(const struct block *b)
{
    return slice_make(b->octets + b->from, b->n - b->from);
}

void blocks_join(struct blocks *to, struct blocks *from)
{
    for (struct block *b; (b = blocks_take(from)) != NULL;)
        blocks_add(to, b);
}

size_t block_fill(struct block *to, struct slice octets)
{
    octets = slice_first(octets, BLOB_BLOCK - to->n);
    if (octets.n > 0)
        memcpy(to->octets + to->n, octets.p, octets.n);
    to->n += octets.n;
    return octets.n;
}
