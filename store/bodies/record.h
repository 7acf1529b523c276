/* A body's record, as it lies in a segment and travels between nodes: a chain of blocks, each packed by itself, so that a
 * range of the message costs the blocks that it touches. All numbers little-endian.
 *
 *    0  u32  magic "MBLR"
 *    4  u32  check: low half of XXH3 of bytes 8 to 71
 *    8  i64  kept until the state's time is past this (store/bodies.h), ms
 *   16  u64  checksum: XXH3 of the index
 *   24  u8   version, 2
 *   25  ...  zeros
 *   28  u32  payload bytes: blocks and index
 *   32  u64  body bytes
 *   40  ...  SHA-256 of the body
 *   72  ...  blocks: each 64 KiB of the body, the last one the rest, in one of the forms of block.h
 *       ...  index: for each block u32 its length here, u32 low half of XXH3 of what is here
 *       ...  in a segment, zeros up to a multiple of 8
 *
 * The header vouches for the index, the index for each block. Damage to a block leaves the body's name, the other blocks and
 * the place of the next record trustworthy, and a record is kept for longer by making 72 bytes anew. */
#ifndef STORE_BODIES_RECORD_H
#define STORE_BODIES_RECORD_H

#include "store/bodies.h"

enum {
    RECORD_HEADER_SIZE = 72,
    RECORD_ALIGN = 8,
    RECORD_MAGIC = 0x524c424d,
    RECORD_VERSION = 2,
    RECORD_BLOCK = BLOB_BLOCK, /* octets of the body */
    RECORD_ENTRY_SIZE = 8,     /* of the index */
};

struct record_header {
    int64_t until_ms;
    uint64_t checksum;
    uint32_t payload;
    uint64_t size;
    struct body_hash hash;
};

/* Any RECORD_HEADER_SIZE bytes: 0, or ERR_CORRUPT, or ERR_PROTOCOL for a whole header that makes no sense or is of a
 * version unknown here. After 0 the lengths are within their limits. */
int record_header_parse(const uint8_t *in, struct record_header *h_r);
void record_header_write(const struct record_header *h, uint8_t *out);

static inline uint32_t record_block_count(const struct record_header *h)
{
    return (uint32_t)((h->size + RECORD_BLOCK - 1) / RECORD_BLOCK);
}
static inline uint32_t record_index_size(const struct record_header *h)
{
    return record_block_count(h) * RECORD_ENTRY_SIZE;
}
/* Where the index begins, from the record's beginning. */
static inline uint64_t record_index_at(const struct record_header *h)
{
    return RECORD_HEADER_SIZE + (uint64_t)h->payload - record_index_size(h);
}
static inline uint64_t record_length(const struct record_header *h)
{
    return RECORD_HEADER_SIZE + (uint64_t)h->payload;
}
static inline uint64_t record_padded(uint64_t length)
{
    return (length + (RECORD_ALIGN - 1)) & ~(uint64_t)(RECORD_ALIGN - 1);
}

/* Blocks first to last, as they lie there. */
struct record_run {
    uint32_t first, last;
    uint64_t at; /* from the record's beginning */
    uint32_t stored, octets;
};
/* Is this the header's index? Its lengths may be believed then. ERR_CORRUPT. */
int record_index_check(const struct record_header *h, struct slice index);
/* The blocks that hold [from, from + count) of the body. The range is in the body, and not empty. */
struct record_run record_run_of(const struct record_header *h, struct slice index, uint64_t from, uint64_t count);
/* Checks and unpacks them: run->octets bytes to out. in: run->stored bytes. ERR_CORRUPT. */
int record_run_unpack(const struct record_header *h, struct slice index, const struct record_run *run, struct slice in,
                      uint8_t *out);
/* Blocks on their way to another node: u32 how many, u32 octets of the body in them, their part of the index, the blocks. Behind
 * the last ones comes the header: two u32 of 0, and its bytes. */
enum { RECORD_PIECE = 4 * RECORD_BLOCK }; /* octets in one, at most */
/* From a block of the body on. The caller fills in run_r->stored bytes at *blocks_r, as they lie there. */
struct bytes *record_piece(const struct record_header *h, struct slice index, uint64_t from, struct record_run *run_r,
                           uint8_t **blocks_r);
struct bytes *record_piece_last(const struct record_header *h);
/* h_r->size: octets, 0 when *rest_r is the header. Else it is the blocks, whose lengths may be believed. */
int record_piece_parse(struct slice piece, struct record_header *h_r, struct slice *index_r, struct slice *rest_r);

/* The blocks of a whole record that hold [from, from + count) of the body, as far as it goes: the octets begin where
 * `from` is rounded down to a block. */
int record_range(struct slice record, uint64_t from, uint64_t count, struct bytes **octets_r, uint64_t *size_r);

#endif
