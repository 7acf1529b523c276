#include "node/frontend/jmap/sorter.h"

enum { STEP = 4096 }; /* records that are merged between two yields */

static struct slice key_of(const struct jmap_sorter *s, uint32_t i)
{
    const uint8_t *ends = s->ends.base;
    size_t from = i > 0 ? get_be64(ends + 8 * (size_t)(i - 1)) : 0;
    return slice_from(slice_first(buf_slice(&s->keys), get_be64(ends + 8 * (size_t)i)), from);
}

static int key_cmp(const void *arg, uint32_t a, uint32_t b)
{
    return slice_cmp(key_of(arg, a), key_of(arg, b));
}

/* A buffer grows by doubling. */
bool jmap_sorter_add(struct jmap_call *c, struct jmap_sorter *s, size_t extra)
{
    put_be64(buf_reserve(&s->ends, 8), buf_len(&s->keys));
    buf_commit(&s->ends, 8);
    return jmap_reserve(c, 2 * (key_of(s, s->n++).n + 8 + extra) + MERGE_OCTETS);
}

const uint32_t *jmap_sorter_run(struct jmap_call *c, struct jmap_sorter *s)
{
    merge_begin(&s->merge, s->n, key_cmp, s);
    while (jmap_yield(c))
        if (!merge_step(&s->merge, STEP))
            return s->merge.sorted;
    return NULL;
}

void jmap_sorter_close(struct jmap_sorter *s)
{
    buf_close(&s->keys);
    buf_close(&s->ends);
    merge_close(&s->merge);
}
