/* Any bytes as a blob record, as a piece of one, and as a body: what passes decodes or is found damaged; a body comes back. */
#include "base/buf.h"
#include "base/mem.h"
#include "store/bodies/block.h"
#include "store/bodies/record.h"
#include "tests/fuzz/fuzz.h"

/* A record around these bytes, so that damage reaches the index and the decompressor. */
static void wrapped(struct slice in)
{
    struct fuzz_dice dice = fuzz_dice_take(&in);
    struct record_header h = {.size = fuzz_roll(&dice, 4) ? fuzz_roll(&dice, 300000) : in.n, .hash = body_hash_of(in)};
    struct buf record = {0}, index = {0};
    struct slice left = in;
    for (uint32_t n = record_block_count(&h); n > 0; n--) {
        struct slice block = slice_first(left, n == 1 || !left.n ? left.n : 1 + fuzz_roll(&dice, (uint32_t)left.n));
        left = slice_from(left, block.n);
        buf_put_u32(&index, (uint32_t)block.n);
        buf_put_u32(&index, (uint32_t)checksum64(block));
    }
    h.payload = (uint32_t)(in.n + buf_len(&index));
    h.checksum = checksum64(buf_slice(&index));
    record_header_write(&h, buf_reserve(&record, RECORD_HEADER_SIZE));
    buf_commit(&record, RECORD_HEADER_SIZE);
    buf_append_slice(&record, in);
    buf_append_slice(&record, buf_slice(&index));
    struct bytes *body = NULL;
    if (blob_decode(buf_slice(&record), fuzz_roll(&dice, 2), &body) == 0)
        ENSURE(body->n == h.size);
    bytes_unref(&body);
    struct buf piece = {0};
    buf_put_u32(&piece, record_block_count(&h));
    buf_put_u32(&piece, (uint32_t)h.size);
    buf_append_slice(&piece, buf_slice(&index));
    buf_append_slice(&piece, in);
    if (blob_piece_unpack(buf_slice(&piece), &body) == 0)
        ENSURE(body->n == h.size);
    bytes_unref(&body);
    buf_close(&piece);
    buf_close(&record);
    buf_close(&index);
}

/* All of them are the body, and the last one its header. */
static void in_pieces(struct slice record, struct slice body)
{
    struct record_header h, again;
    struct slice none, head;
    ENSURE(record_header_parse(record.p, &h) == 0);
    struct slice index = slice_from(record, (size_t)record_index_at(&h));
    struct bytes *piece, *octets;
    while (body.n > 0) {
        struct record_run run;
        uint8_t *blocks;
        piece = record_piece(&h, index, h.size - body.n, &run, &blocks);
        memcpy(blocks, record.p + run.at, run.stored);
        ENSURE(blob_piece_unpack(bytes_slice(piece), &octets) == 0 && octets->n > 0);
        ENSURE(slice_eq(bytes_slice(octets), slice_first(body, octets->n)));
        body = slice_from(body, octets->n);
        bytes_unref(&octets);
        bytes_unref(&piece);
    }
    piece = record_piece_last(&h);
    ENSURE(record_piece_parse(bytes_slice(piece), &again, &none, &head) == 0 && again.size == 0);
    ENSURE(slice_eq(head, slice_first(record, RECORD_HEADER_SIZE)));
    bytes_unref(&piece);
}

/* Any range is what the body has there. */
static void ranged(struct slice record, struct slice body)
{
    struct fuzz_dice dice = fuzz_dice_take(&(struct slice){body.p, body.n});
    uint64_t from = fuzz_roll(&dice, (uint32_t)body.n + 2), size;
    struct bytes *octets;
    ENSURE(record_range(record, from, 1 + fuzz_roll(&dice, 200000), &octets, &size) == 0 && size == body.n);
    struct slice want = from < size ? slice_from(body, from / RECORD_BLOCK * RECORD_BLOCK) : slice_make(NULL, 0);
    ENSURE(slice_eq(bytes_slice(octets), slice_first(want, octets->n)));
    ENSURE(from >= size || from / RECORD_BLOCK * RECORD_BLOCK + octets->n > from);
    bytes_unref(&octets);
}

/* Two bytes of length, and a stored block of any form. */
static void block_any(struct slice in)
{
    struct reader r = {.in = in};
    size_t n = (size_t)read_u16(&r) + 1;
    uint8_t *out = mem_alloc(n);
    int rc = block_decode(r.in, out, n);
    ENSURE(rc == 0 || rc == ERR_CORRUPT);
    mem_free(out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct slice in = slice_make(data, n);
    struct bytes *body = NULL;
    struct body_hash hash;
    uint64_t size;
    bool whole = blob_record_check(in, &hash, &size) == 0 && blob_decode(in, true, &body) == 0;
    ENSURE(whole == (blob_record_verify(in) == 0) && (!whole || body->n == size));
    bytes_unref(&body);
    if (blob_piece_unpack(in, &body) == 0)
        ENSURE(body->n <= RECORD_PIECE);
    bytes_unref(&body);
    wrapped(in);
    block_any(in);
    hash = body_hash_of(in);
    struct bytes *record = blob_encode(&hash, in);
    ENSURE(blob_record_check(bytes_slice(record), &hash, &size) == 0 && size == n);
    ENSURE(blob_decode(bytes_slice(record), true, &body) == 0 && slice_eq(bytes_slice(body), in));
    in_pieces(bytes_slice(record), in);
    ranged(bytes_slice(record), in);
    bytes_unref(&body);
    bytes_unref(&record);
    return 0;
}
