/* Interned strings, numbered from 0 in the order of their first use. One thread. All zero is an empty pool. */
#ifndef CTL_SOURCE_STRING_POOL_H
#define CTL_SOURCE_STRING_POOL_H

#include "base/buf.h"
#include "base/hash_table.h"
#include "base/mem.h"

struct string_pool {
    struct hash_table numbers; /* by text */
    struct slice *text;        /* by number; valid until the pool is closed, and followed by a NUL */
    uint32_t n, cap;
    struct arena arena;
};

/* The number of this string, which is copied if it is new. */
uint32_t string_pool_add(struct string_pool *p, struct slice text);
void string_pool_close(struct string_pool *p);

#endif
