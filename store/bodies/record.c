#include "store/bodies/record.h"

#include "base/buf.h"
#include "store/bodies/block.h"

/* ---- header ---- */

static bool lengths_possible(const struct record_header *h)
{
    if (h->size > BLOB_BODY_MAX)
        return false;
    uint64_t index = record_index_size(h), blocks = record_block_count(h);
    return h->payload >= index + blocks && h->payload <= index + h->size &&
           h->size <= (h->payload - index) * BLOCK_RATIO_MAX;
}

int record_header_parse(const uint8_t *in, struct record_header *h_r)
{
    if (get_le32(in) != RECORD_MAGIC)
        return ERR_CORRUPT;
    if (get_le32(in + 4) != (uint32_t)checksum64(slice_make(in + 8, RECORD_HEADER_SIZE - 8)))
        return ERR_CORRUPT;
    if (get_le32(in + 24) != RECORD_VERSION)
        return ERR_PROTOCOL;
    *h_r = (struct record_header){
        .until_ms = (int64_t)get_le64(in + 8),
        .checksum = get_le64(in + 16),
        .payload = get_le32(in + 28),
        .size = get_le64(in + 32),
    };
    memcpy(h_r->hash.b, in + 40, BODY_HASH_SIZE);
    return lengths_possible(h_r) ? 0 : ERR_PROTOCOL;
}

void record_header_write(const struct record_header *h, uint8_t *out)
{
    memset(out, 0, RECORD_HEADER_SIZE);
    put_le32(out, RECORD_MAGIC);
    put_le64(out + 8, (uint64_t)h->until_ms);
    put_le64(out + 16, h->checksum);
    put_le32(out + 24, RECORD_VERSION);
    put_le32(out + 28, h->payload);
    put_le64(out + 32, h->size);
    memcpy(out + 40, h->hash.b, BODY_HASH_SIZE);
    put_le32(out + 4, (uint32_t)checksum64(slice_make(out + 8, RECORD_HEADER_SIZE - 8)));
}

/* ---- index and blocks ---- */

static uint32_t entry_stored(struct slice index, uint32_t block)
{
    return get_le32(index.p + (size_t)block * RECORD_ENTRY_SIZE);
}

static uint32_t entry_check(struct slice index, uint32_t block)
{
    return get_le32(index.p + (size_t)block * RECORD_ENTRY_SIZE + 4);
}

static uint32_t block_octets(const struct record_header *h, uint32_t block)
{
    uint64_t left = h->size - (uint64_t)block * RECORD_BLOCK;
    return left < RECORD_BLOCK ? (uint32_t)left : RECORD_BLOCK;
}

int record_index_check(const struct record_header *h, struct slice index)
{
    if (index.n != record_index_size(h) || checksum64(index) != h->checksum)
        return ERR_CORRUPT;
    uint64_t stored = 0;
    for (uint32_t i = 0; i < record_block_count(h); i++) {
        uint32_t n = entry_stored(index, i);
        if (n > block_octets(h, i) || n < block_octets(h, i) / BLOCK_RATIO_MAX || n == 0)
            return ERR_CORRUPT;
        stored += n;
    }
    return stored + index.n == h->payload ? 0 : ERR_CORRUPT;
}

struct record_run record_run_of(const struct record_header *h, struct slice index, uint64_t from, uint64_t count)
{
    struct record_run run = {
        .first = (uint32_t)(from / RECORD_BLOCK),
        .last = (uint32_t)((from + count - 1) / RECORD_BLOCK),
        .at = RECORD_HEADER_SIZE,
    };
    for (uint32_t i = 0; i <= run.last; i++) {
        if (i < run.first)
            run.at += entry_stored(index, i);
        else
            run.stored += entry_stored(index, i);
        run.octets += i < run.first ? 0 : block_octets(h, i);
    }
    return run;
}

int record_run_unpack(const struct record_header *h, struct slice index, const struct record_run *run, struct slice in,
                      uint8_t *out)
{
    for (uint32_t i = run->first; i <= run->last; i++) {
        struct slice block = slice_first(in, entry_stored(index, i));
        if ((uint32_t)checksum64(block) != entry_check(index, i) || block_decode(block, out, block_octets(h, i)))
            return ERR_CORRUPT;
        in = slice_from(in, block.n);
        out += block_octets(h, i);
    }
    return 0;
}

/* ---- pieces ---- */

enum { PIECE_HEAD = 8 };

struct bytes *record_piece(const struct record_header *h, struct slice index, uint64_t from, struct record_run *run_r,
                           uint8_t **blocks_r)
{
    uint64_t left = h->size - from;
    *run_r = record_run_of(h, index, from, left < RECORD_PIECE ? left : RECORD_PIECE);
    uint32_t n = run_r->last - run_r->first + 1;
    size_t entries = (size_t)n * RECORD_ENTRY_SIZE;
    struct bytes *piece = bytes_new(PIECE_HEAD + entries + run_r->stored);
    put_le32(piece->p, n);
    put_le32(piece->p + 4, run_r->octets);
    memcpy(piece->p + PIECE_HEAD, index.p + (size_t)run_r->first * RECORD_ENTRY_SIZE, entries);
    *blocks_r = piece->p + PIECE_HEAD + entries;
    return piece;
}

struct bytes *record_piece_last(const struct record_header *h)
{
    struct bytes *piece = bytes_new(PIECE_HEAD + RECORD_HEADER_SIZE);
    memset(piece->p, 0, PIECE_HEAD);
    record_header_write(h, piece->p + PIECE_HEAD);
    return piece;
}

int record_piece_parse(struct slice piece, struct record_header *h_r, struct slice *index_r, struct slice *rest_r)
{
    struct reader r = {.in = piece};
    uint32_t n = read_u32(&r), octets = read_u32(&r);
    if (r.failed || octets > RECORD_PIECE)
        return ERR_PROTOCOL;
    *h_r = (struct record_header){.size = octets};
    *index_r = read_exact(&r, record_index_size(h_r));
    *rest_r = r.in;
    if (r.failed || n != record_block_count(h_r) || r.in.n > RECORD_PIECE)
        return ERR_PROTOCOL;
    h_r->payload = (uint32_t)(index_r->n + r.in.n);
    h_r->checksum = checksum64(*index_r);
    return octets ? record_index_check(h_r, *index_r) : 0;
}

/* ---- whole records ---- */

/* Room for n more bytes behind what is there. */
static uint8_t *record_reserve(struct blob_encoder *e, size_t n)
{
    size_t have = e->record ? e->record->n : RECORD_HEADER_SIZE;
    if (!e->record || have + n > e->room) {
        e->room = have + n + (e->record ? have : 0);
        e->record = mem_realloc(e->record, sizeof *e->record + e->room);
        e->record->n = have;
    }
    return e->record->p + have;
}

void blob_encode_block(struct blob_encoder *e, struct slice octets)
{
    ENSURE(octets.n > 0 && octets.n <= RECORD_BLOCK && e->size % RECORD_BLOCK == 0);
    uint8_t *out = record_reserve(e, block_encode_room(octets.n));
    struct slice stored = slice_make(out, block_encode(octets, out));
    buf_put_u32(&e->index, (uint32_t)stored.n);
    buf_put_u32(&e->index, (uint32_t)checksum64(stored));
    e->record->n += stored.n;
    e->size += octets.n;
}

struct bytes *blob_encode_end(struct blob_encoder *e, const struct body_hash *hash)
{
    ENSURE(e->size <= BLOB_BODY_MAX);
    struct slice index = buf_slice(&e->index);
    uint8_t *out = record_reserve(e, index.n);
    if (index.n)
        memcpy(out, index.p, index.n);
    struct bytes *record = mem_realloc(e->record, sizeof *record + e->record->n + index.n);
    record->n += index.n;
    atomic_init(&record->refs, 1);
    record_header_write(&(struct record_header){.checksum = checksum64(index),
                                                .payload = (uint32_t)(record->n - RECORD_HEADER_SIZE),
                                                .size = e->size,
                                                .hash = *hash},
                        record->p);
    e->record = NULL;
    blob_encode_drop(e);
    return record;
}

void blob_encode_drop(struct blob_encoder *e)
{
    mem_free(e->record);
    buf_close(&e->index);
    *e = (struct blob_encoder){0};
}

struct bytes *blob_encode(const struct body_hash *hash, struct slice body)
{
    struct blob_encoder e = {0};
    while (body.n) {
        struct slice octets = slice_first(body, RECORD_BLOCK);
        blob_encode_block(&e, octets);
        body = slice_from(body, octets.n);
    }
    return blob_encode_end(&e, hash);
}

void blob_record_keep(struct bytes *record, int64_t until_ms)
{
    struct record_header h;
    ENSURE(record_header_parse(record->p, &h) == 0);
    h.until_ms = until_ms;
    record_header_write(&h, record->p);
}

uint64_t blob_record_size(struct slice record)
{
    struct record_header h;
    return record.n >= RECORD_HEADER_SIZE && record_header_parse(record.p, &h) == 0 ? h.size : 0;
}

/* Header and index, not the blocks. */
static int open_record(struct slice record, struct record_header *h_r, struct slice *index_r)
{
    if (record.n < RECORD_HEADER_SIZE)
        return ERR_PROTOCOL;
    int err = record_header_parse(record.p, h_r);
    if (err)
        return err;
    if (record.n != record_length(h_r))
        return ERR_PROTOCOL;
    *index_r = slice_from(record, (size_t)record_index_at(h_r));
    return record_index_check(h_r, *index_r);
}

int blob_record_check(struct slice record, struct body_hash *hash_r, uint64_t *size_r)
{
    struct record_header h;
    struct slice index;
    int err = open_record(record, &h, &index);
    struct slice blocks = slice_from(record, RECORD_HEADER_SIZE);
    for (uint32_t i = 0; !err && i < record_block_count(&h); i++) {
        struct slice block = slice_first(blocks, entry_stored(index, i));
        blocks = slice_from(blocks, block.n);
        err = (uint32_t)checksum64(block) == entry_check(index, i) ? 0 : ERR_CORRUPT;
    }
    if (err)
        return err;
    *hash_r = h.hash;
    *size_r = h.size;
    return 0;
}

int blob_record_verify(struct slice record)
{
    struct record_header h;
    struct slice index;
    int err = open_record(record, &h, &index);
    struct slice blocks = slice_from(record, RECORD_HEADER_SIZE);
    struct body_hasher hasher = {0};
    uint8_t *unpacked = err ? NULL : mem_alloc(RECORD_BLOCK);
    for (uint32_t i = 0; !err && i < record_block_count(&h); i++) {
        struct slice block = slice_first(blocks, entry_stored(index, i));
        struct slice octets = slice_make(block.p, block_octets(&h, i));
        blocks = slice_from(blocks, block.n);
        if ((uint32_t)checksum64(block) != entry_check(index, i))
            err = ERR_CORRUPT;
        else if (block.n < octets.n) {
            err = block_decode(block, unpacked, (uint32_t)octets.n);
            octets.p = unpacked;
        }
        if (!err)
            body_hasher_feed(&hasher, octets);
    }
    mem_free(unpacked);
    if (!err) {
        struct body_hash hash = body_hasher_end(&hasher);
        err = body_hash_eq(&hash, &h.hash) ? 0 : ERR_CORRUPT;
    }
    body_hasher_drop(&hasher);
    return err;
}

int record_range(struct slice record, uint64_t from, uint64_t count, struct bytes **octets_r, uint64_t *size_r)
{
    struct record_header h;
    struct slice index;
    int err = open_record(record, &h, &index);
    if (err)
        return err;
    *size_r = h.size;
    if (from >= h.size || !count) {
        *octets_r = bytes_new(0);
        return 0;
    }
    struct record_run run = record_run_of(&h, index, from, count < h.size - from ? count : h.size - from);
    struct slice in = slice_make(record.p + run.at, run.stored);
    struct bytes *octets = bytes_new(run.octets);
    err = record_run_unpack(&h, index, &run, in, octets->p);
    if (err)
        bytes_unref(&octets);
    else
        *octets_r = octets;
    return err;
}

int blob_decode_block(struct slice record, uint64_t at, struct bytes **block_r)
{
    uint64_t size;
    return record_range(record, at, 1, block_r, &size);
}

int blob_decode(struct slice record, bool verify, struct bytes **body_r)
{
    uint64_t size;
    struct bytes *body;
    int err = record_range(record, 0, UINT64_MAX, &body, &size);
    if (err)
        return err;
    if (verify) {
        struct record_header h;
        struct body_hash hash = body_hash_of(bytes_slice(body));
        if (record_header_parse(record.p, &h) || !body_hash_eq(&hash, &h.hash)) {
            bytes_unref(&body);
            return ERR_CORRUPT;
        }
    }
    *body_r = body;
    return 0;
}
