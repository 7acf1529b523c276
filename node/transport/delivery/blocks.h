/* Octets of a message in blocks, as it comes in (body_in.c), and rows of them. */
#ifndef NODE_DELIVERY_BLOCKS_H
#define NODE_DELIVERY_BLOCKS_H

#include "store/bodies.h"

struct block {
    struct block *next;
    size_t from, n;   /* from: octets at the front that are used up */
    uint8_t octets[]; /* BLOB_BLOCK from block_new; body_in.c allocates fewer for a small message */
};

struct blocks {
    struct block *first, **last;
    unsigned n;
};

struct block *block_new(void); /* empty; mem_free */
struct slice block_slice(const struct block *b);
size_t block_fill(struct block *to, struct slice octets); /* as many as fit; how many these were */

/* All zero is an empty row. */
void blocks_add(struct blocks *l, struct block *b);
struct block *blocks_take(struct blocks *l); /* the first one; NULL: none */
void blocks_join(struct blocks *to, struct blocks *from);
void blocks_free(struct blocks *l);

#endif
