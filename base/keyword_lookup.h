/* A sorted index from keyword names to slots, for commands that resolve many names. It ignores ASCII case. A search takes
 * logarithmic time whichever names a client chooses. Belongs to the thread of its arena. */
#ifndef BASE_KEYWORD_LOOKUP_H
#define BASE_KEYWORD_LOOKUP_H

#include "base/keywords.h"
#include "base/mem.h"

/* With only `arena` set: empty. Valid until the arena is reset. */
struct keyword_lookup {
    struct arena *arena;
    struct slice *name; /* by slot; copies in lower case */
    uint16_t *order;    /* the slots, sorted by name */
    unsigned n, capacity;
};

/* Indexes the names of a table, which need not outlive the call. */
void keyword_lookup_init(struct keyword_lookup *l, struct arena *arena, const struct keyword_table *t);
/* The same result as keyword_table_find. */
unsigned keyword_lookup_find(const struct keyword_lookup *l, struct slice name);
/* Replaces the name in a slot, or appends it if slot is l->n. slot < KEYWORDS_MAX, and the name has at most 255 bytes. */
void keyword_lookup_put(struct keyword_lookup *l, unsigned slot, struct slice name);

#endif
