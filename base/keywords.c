#include "base/keywords.h"

void keyword_set_union(struct keyword_set *s, const struct keyword_set *other)
{
    for (unsigned i = 0; i < KEYWORD_WORDS; i++)
        s->word[i] |= other->word[i];
}

void keyword_set_subtract(struct keyword_set *s, const struct keyword_set *other)
{
    for (unsigned i = 0; i < KEYWORD_WORDS; i++)
        s->word[i] &= ~other->word[i];
}

/* Has no branch in its loop, so it is much faster than a search. Most sets are empty. */
static bool is_empty(const struct keyword_set *s)
{
    uint64_t any = 0;
    for (unsigned i = 0; i < KEYWORD_WORDS; i++)
        any |= s->word[i];
    return any == 0;
}

unsigned keyword_set_count(const struct keyword_set *s)
{
    unsigned n = 0;
    if (is_empty(s))
        return 0;
    for (unsigned i = 0; i < KEYWORD_WORDS; i++)
        if (s->word[i])
            n += (unsigned)__builtin_popcountll(s->word[i]);
    return n;
}

unsigned keyword_set_next(const struct keyword_set *s, unsigned from)
{
    if (from == 0 && is_empty(s))
        return KEYWORDS_MAX;
    for (; from < KEYWORDS_MAX; from = (from / 64 + 1) * 64) {
        uint64_t rest = s->word[from / 64] >> from % 64;
        if (rest)
            return from + (unsigned)__builtin_ctzll(rest);
    }
    return KEYWORDS_MAX;
}

bool keyword_table_init(struct keyword_table *t, struct slice packed)
{
    t->packed = packed;
    t->n = 0;
    for (size_t at = 0; at < packed.n; at += 1u + packed.p[at], t->n++) {
        if (t->n == KEYWORDS_MAX || packed.p[at] >= packed.n - at)
            return false;
        if (t->n % KEYWORD_STRIDE == 0)
            t->offset[t->n / KEYWORD_STRIDE] = (uint32_t)at;
    }
    return true;
}

struct slice keyword_table_name(const struct keyword_table *t, unsigned slot)
{
    const uint8_t *p = t->packed.p + t->offset[slot / KEYWORD_STRIDE];
    for (unsigned i = slot % KEYWORD_STRIDE; i > 0; i--)
        p += 1 + *p;
    return slice_make(p + 1, *p);
}

unsigned keyword_table_find(const struct keyword_table *t, struct slice name)
{
    const uint8_t *p = t->packed.p;
    for (unsigned slot = 0; slot < t->n; slot++, p += 1 + *p)
        if (*p == name.n && slice_ieq(slice_make(p + 1, *p), name))
            return slot;
    return KEYWORDS_MAX;
}
