/* IMAP keywords (RFC 9051 2.3.2). A mailbox has a table of names, and a message has a set of slots in that table. Pure. */
#ifndef BASE_KEYWORDS_H
#define BASE_KEYWORDS_H

#include "base/slice.h"

enum { KEYWORDS_MAX = 1024, KEYWORD_WORDS = KEYWORDS_MAX / 64, KEYWORD_STRIDE = 16 };

/* All zero: empty. */
struct keyword_set {
    uint64_t word[KEYWORD_WORDS];
};

static inline void keyword_set_add(struct keyword_set *s, unsigned slot)
{
    s->word[slot / 64] |= (uint64_t)1 << slot % 64;
}
/* False for KEYWORDS_MAX, which stands for no slot. */
static inline bool keyword_set_has(const struct keyword_set *s, unsigned slot)
{
    return slot < KEYWORDS_MAX && s->word[slot / 64] >> slot % 64 & 1;
}
static inline bool keyword_set_eq(const struct keyword_set *a, const struct keyword_set *b)
{
    return memcmp(a->word, b->word, sizeof a->word) == 0;
}
void keyword_set_union(struct keyword_set *s, const struct keyword_set *other);
void keyword_set_subtract(struct keyword_set *s, const struct keyword_set *other);
unsigned keyword_set_count(const struct keyword_set *s);
/* The first slot of the set at or after `from`, or KEYWORDS_MAX. */
unsigned keyword_set_next(const struct keyword_set *s, unsigned from);
#define KEYWORD_SET_EACH(slot, set)                                                                                    \
    for (unsigned slot = keyword_set_next(set, 0); (slot) < KEYWORDS_MAX; (slot) = keyword_set_next(set, (slot) + 1))

/* An index over names that are stored elsewhere, so that reading a table allocates nothing. All zero: empty. */
struct keyword_table {
    struct slice packed; /* n × (length u8, name); borrowed */
    unsigned n;
    uint32_t offset[KEYWORDS_MAX / KEYWORD_STRIDE]; /* of every KEYWORD_STRIDE-th name */
};

/* False if a name is truncated, or there are more than KEYWORDS_MAX. */
bool keyword_table_init(struct keyword_table *t, struct slice packed);
/* slot < t->n. Points into t->packed. */
struct slice keyword_table_name(const struct keyword_table *t, unsigned slot);
/* Ignores ASCII case. KEYWORDS_MAX: the table has no such name. Linear: for many names use base/keyword_lookup.h. */
unsigned keyword_table_find(const struct keyword_table *t, struct slice name);

#endif
