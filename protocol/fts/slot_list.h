/* A posting list: ascending slots within a known range, in binary interpolative coding (Moffat and Stuiver). Pure.
 *
 *   one slot   varint ((slot - low) << 1 | 1)
 *   more       varint (bytes << 1) │ width of the count in 4 bits, the count, and the slots; lowest bit first */
#ifndef FTS_SLOT_LIST_H
#define FTS_SLOT_LIST_H

#include "base/varint.h"

enum { FTS_SLOTS_MAX = 8192 };

struct fts_slot_range {
    uint16_t low, end; /* low < end <= FTS_SLOTS_MAX */
};

/* Appends a list of at least one slot. */
void fts_slot_list_encode(const uint16_t *slots, size_t n, struct fts_slot_range range, struct buf *out);
/* Takes a list off `r` without decoding it. */
static inline struct slice fts_slot_list_take(struct reader *r)
{
    struct slice all = r->in;
    uint64_t head = read_varint(r);

    read_exact(r, head & 1 ? 0 : head >> 1);
    return slice_first(all, all.n - r->in.n);
}

/* Returns the number of slots, for which the range bounds the room needed. Accepts any input; 0: it is malformed. */
size_t fts_slot_list_decode(struct slice list, struct fts_slot_range range, uint16_t *slots_r);

#endif
