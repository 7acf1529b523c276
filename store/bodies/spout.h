/* Bytes on their way to the end of a segment, gathered into few writes. Large records go around the page cache:
 *
 *   ──┬── page ──┬── page ──┬── page ──┬── page ──┬──
 *     │ was ░░░░░│▓▓▓▓▓▓▓▓▓▓│▓▓▓▓▓▓▓▓▓▓│░░░░      │      ░ through the cache, ▓ directly
 *
 * The cache is for the many small bodies, and fresh pages for a large one cost the kernel more than writing it
 * (docs/internals/storage.md). No page goes both ways, so whoever reads what was there before sees nothing stale. Nothing is
 * durable before the file is synced. One thread. */
#ifndef STORE_BODIES_SPOUT_H
#define STORE_BODIES_SPOUT_H

#include "base/slice.h"

struct spout {
    int fd, direct;
    uint8_t *memory, *stage; /* stage: aligned, in memory */
    uint64_t at;             /* where its first byte belongs in the file */
    size_t from, to;         /* what of it is to be written */
    int status;              /* the first failure; nothing is written after it */
};

void spout_init(struct spout *s);
void spout_close(struct spout *s);
/* direct: the same file opened with O_DIRECT, or -1. Both stay the caller's. */
void spout_begin(struct spout *s, int fd, int direct, uint64_t at);
void spout_add(struct spout *s, struct slice bytes);
/* All of it was written, or ERR_NOSPACE, ERR_IO. */
int spout_end(struct spout *s);

#endif
