/* Compaction of the blob log, with the caller's choice of how much garbage makes a segment worth copying. What may be removed
 * is the same as for blob_collect (store/bodies.h). The thread of blob_collect, unless stated otherwise. */
#ifndef STORE_COMPACTION_H
#define STORE_COMPACTION_H

#include "store/bodies.h"

enum { COMPACTION_USUAL_PERMILLE = 500, COMPACTION_HARDEST_PERMILLE = 30 };

struct compaction {
    /* As the arguments of blob_collect_tiered. */
    int64_t time_ms, linger_ms;
    bool (*is_live)(void *arg, const struct body_hash *hash);
    bool (*is_cold)(void *arg, const struct body_hash *hash);
    void *arg;
    /* Optional. Set by is_live when it keeps a body without knowing that it is live: the segment is then left as it is. */
    const bool *undecided;
    unsigned garbage_permille; /* segments with more garbage are copied; at most COMPACTION_USUAL_PERMILLE */
    uint64_t spare_bytes;      /* a segment is not copied if that would leave less free space; 0: no limit */
};

/* The garbage_permille for a file system of size_bytes: the usual one while a quarter of it is free above floor_bytes, and
 * then in proportion to what is left. Pure. */
unsigned compaction_permille(uint64_t free_bytes, uint64_t floor_bytes, uint64_t size_bytes);

/* Copies the live bodies out of one segment, and removes it. Returns its size; 0: no segment qualifies. At
 * COMPACTION_HARDEST_PERMILLE the segment that is being written qualifies too, because a full disk never completes it. */
uint64_t blob_compact(struct blob_log *b, const struct compaction *c);

/* A pass over all segments, oldest first, which removes all garbage that they had at its start. All zero at first. */
struct blob_sweep {
    uint32_t next, last;
    bool incomplete; /* a segment kept its garbage, for lack of space or because of an error */
    uint64_t freed;  /* sum of the sizes of the removed segments */
};
/* Handles one segment; garbage_permille is ignored. False: the pass is over. */
bool blob_sweep_step(struct blob_log *b, const struct compaction *c, struct blob_sweep *s);

/* Whether the disk is nearly full, as the collector's owner last judged it. Any thread; neither blocks. */
void blob_tight_set(struct blob_log *b, bool tight);
bool blob_is_tight(struct blob_log *b);

#endif
