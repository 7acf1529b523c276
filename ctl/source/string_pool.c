#include "ctl/source/string_pool.h"

uint32_t string_pool_add(struct string_pool *p, struct slice text)
{
    uint32_t *number = hash_table_get(&p->numbers, text);
    if (number)
        return *number;
    number = arena_alloc(&p->arena, sizeof *number);
    *number = p->n;
    hash_table_put(&p->numbers, text, number);
    ARRAY_GROW(p->text, p->n, p->cap, 16);
    p->text[p->n] = slice_make(arena_str(&p->arena, text), text.n);
    return p->n++;
}

void string_pool_close(struct string_pool *p)
{
    hash_table_close(&p->numbers, NULL);
    mem_free(p->text);
    arena_close(&p->arena);
    *p = (struct string_pool){0};
}
