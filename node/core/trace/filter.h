/* The end of a slot: which keys its notes have (a Bloom filter), and from when they are. As it is on disk, but for times and
 * checksum little-endian. Pure. */
#ifndef NODE_TRACE_FILTER_H
#define NODE_TRACE_FILTER_H

#include "base/slice.h"
#include "node/core/trace/files.h"

enum { FILTER_HEAD = 32, FILTER_BITS = 8 * (SLOT_FILTER - FILTER_HEAD) };

struct filter {
    uint8_t b[SLOT_FILTER]; /* mark 8, checksum 8, first ms 8, last ms 8, bits */
};
void filter_add(struct filter *f, uint64_t key);
void filter_end(struct filter *f, int64_t first_ms, int64_t last_ms);
bool filter_is_whole(const struct filter *f);
/* Perhaps. A filter of version 1 has no domain keys: it says yes to note_key_by_domain, so that its slot is read. */
bool filter_has(const struct filter *f, uint64_t key);
void filter_times(const struct filter *f, int64_t *first_r, int64_t *last_r);

#endif
