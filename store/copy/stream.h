/* The form in which a whole state travels. Numbers little-endian.
 *
 *   header   "MLX" version u8, index, term, digest lo, hi u64 × 4, format u32, time ms u64, checksum u64 of all before
 *   block    n u32 (1 … STREAM_BLOCK_MAX), checksum u64 of the payload, payload of n bytes: records
 *   record   table u8, key length u16, value length u32, key, value       in the order of store/tables/place.h
 *   trailer  0 u32, number of records u64, digest lo, hi u64 × 2, checksum u64 of all before
 *
 * A record lies in one block. The position record is not sent: the header has what is in it. */
#ifndef STORE_COPY_STREAM_H
#define STORE_COPY_STREAM_H

#include "store/store.h"
#include "store/tables/schema.h"

enum {
    STREAM_VERSION = 3,
    STREAM_HEADER = 4 + 4 * 8 + 4 + 8 + 8,
    STREAM_BLOCK_HEAD = 4 + 8,
    STREAM_TRAILER = 4 + 8 + 2 * 8 + 8,
    STREAM_RECORD_HEAD = 1 + 2 + 4,
    STREAM_BLOCK = 64 * 1024, /* a block is closed when it has grown past this */
    STREAM_VALUE_MAX = (1 << 28) + (1 << 16),
    STREAM_BLOCK_MAX = STREAM_VALUE_MAX + STREAM_BLOCK + STREAM_RECORD_HEAD + KEY_MAX,
};

/* Instead of store_export_next: appends the header, or else the next block. Blocks are about 12 KiB, and end after records that
 * are chosen by their keys. Two exports of nearly the same state therefore consist of nearly the same chunks. */
int store_export_chunk(struct store_export *x, struct buf *out, bool *done_r);

#endif
