/* The text of documents. Consecutive slots are compressed together, which removes what messages repeat: header words, signatures
 * and quotations. A block has a length and a text for each slot; a removed document's is empty.
 *
 * A block is a Zstandard frame, or: 'D' │ checksum of the shard's dictionary 8 │ a frame that needs it. */
#include "base/hash.h"
#include "node/mailbox/search/fts/internal.h"

enum {
    BLOCK_BYTES = 128 << 10, /* a block ends when it has this many */
    REOPEN_BYTES = 32 << 10, /* a later transaction continues a smaller one */
    BLOCK_SLOTS = 256,       /* divides SHARD_SLOTS, so a block is in one shard */
    WITH_DICTIONARY = 'D',
    SAMPLE_BYTES = 2048, /* a dictionary consists of evenly spaced samples, which is nearly as good as training it */
    SAMPLES_MAX = 384,
    SAMPLE_DISTANCE_MIN = 48 * SAMPLE_BYTES,
    RECOMPRESS_BYTES_MAX = 24 << 20, /* compressed; recompression has them in memory twice */
};

static void block_put(struct fts *f, int64_t place, struct slice compressed)
{
    fts_run_with(f, FTS_SQL(f, "REPLACE INTO blocks VALUES(?, ?)", place), compressed);
}

void blocks_delete(struct fts *f, const struct shard *s)
{
    fts_row(f, FTS_SQL(f, "DELETE FROM blocks WHERE place >= ? AND place < ?", shard_place(s, 0),
                       shard_place(s, SHARD_SLOTS)));
    fts_blobs_delete(f, -s->id, 1 - s->id);
}

void block_save(struct fts *f)
{
    struct block *b = &f->block;
    AUTO_BUF out = {};

    if (!b->is_changed)
        return;
    fts_compress(f, buf_slice(&b->texts), &out);
    block_put(f, b->first, buf_slice(&out));
    b->is_changed = false;
}

static void block_start(struct fts *f, int64_t place)
{
    block_save(f);
    buf_truncate(&f->block.texts, 0);
    f->block.first = f->block.end = place;
}

static void block_decompress(struct fts *f, int64_t shard, struct slice compressed, struct buf *out)
{
    struct dictionary *d = &f->dictionaries[(uint64_t)shard % FTS_DICTIONARIES_MAX];
    struct reader r = {.in = compressed};

    if (read_u8(&r) != WITH_DICTIONARY) {
        fts_decompress(f, compressed, out);
        return;
    }
    uint64_t checksum = read_u64(&r);
    if (d->checksum != checksum) {
        buf_truncate(&d->text, 0);
        fts_compressed_get(f, -shard, &d->text);
        d->checksum = checksum64(buf_slice(&d->text));
    }
    if (d->checksum != checksum)
        fts_fail(f, ERR_CORRUPT);
    size_t n = buf_len(&d->text);
    fts_decompress_after(f, r.in, &d->text);
    buf_append_slice(out, slice_from(buf_slice(&d->text), n));
    buf_truncate(&d->text, n);
}

static void block_load(struct fts *f, int64_t place, struct slice compressed)
{
    struct block *b = &f->block;

    block_start(f, place);
    block_decompress(f, place / SHARD_SLOTS, compressed, &b->texts);
    b->decompressed += buf_len(&b->texts);
    struct reader r = {.in = buf_slice(&b->texts)};
    for (; r.in.n > 0 && !r.failed && b->end - b->first < BLOCK_SLOTS; b->end++)
        read_bytes(&r, FTS_DOCUMENT_MAX);
    if (r.failed || r.in.n > 0)
        fts_fail(f, ERR_CORRUPT);
}

/* Makes its block the current one. Empty: it was removed, or an error. */
static struct slice text_find(struct fts *f, int64_t place)
{
    struct block *b = &f->block;

    if (place < b->first || place >= b->end) {
        block_start(f, 0);
        sqlite3_stmt *row =
            FTS_SQL(f, "SELECT place, texts FROM blocks WHERE place <= ? ORDER BY place DESC LIMIT 1", place);
        while (fts_row(f, row))
            block_load(f, sqlite3_column_int64(row, 0), fts_column(row, 1));
    }
    struct reader r = {.in = buf_slice(&b->texts), .failed = f->error != 0};
    for (int64_t at = b->first; at < place && !r.failed; at++)
        read_bytes(&r, FTS_DOCUMENT_MAX);
    return read_bytes(&r, FTS_DOCUMENT_MAX);
}

struct slice block_text(struct fts *f, int64_t place, struct slice fields_r[FTS_FIELDS])
{
    struct slice text = text_find(f, place);

    if (text.n == 0 || fts_fields_read(text, fields_r))
        return text;
    fts_fail(f, ERR_CORRUPT);
    return slice_make(NULL, 0);
}

void block_append(struct fts *f, int64_t place, struct slice text)
{
    struct block *b = &f->block;

    if (place % BLOCK_SLOTS && b->end != place)
        text_find(f, place - 1);
    if (place % BLOCK_SLOTS == 0 || b->end != place ||
        buf_len(&b->texts) >= (b->is_changed ? BLOCK_BYTES : REOPEN_BYTES))
        block_start(f, place);
    buf_put_bytes(&b->texts, text);
    b->end++;
    b->is_changed = true;
}

void block_erase(struct fts *f, int64_t place)
{
    struct block *b = &f->block;
    struct slice text = text_find(f, place);

    if (text.n == 0) {
        fts_fail(f, ERR_CORRUPT);
        return;
    }
    size_t at = (size_t)(text.p - b->texts.base), left = buf_len(&b->texts) - text.n;
    put_le32(b->texts.base + at - 4, 0);
    memmove(b->texts.base + at, text.p + text.n, left - at);
    buf_truncate(&b->texts, left);
    b->is_changed = true;
}

/* ---- dictionaries ---- */

/* Loads the shard's block at *place, and moves that to the next one. */
static bool block_next(struct fts *f, const struct shard *s, int64_t *place)
{
    if (*place >= shard_place(s, s->count))
        return false;
    text_find(f, *place);
    if (f->block.first != *place || f->block.end <= *place)
        fts_fail(f, ERR_CORRUPT);
    *place = f->block.end;
    return !f->error;
}

static void dictionary_sample(struct fts *f, const struct shard *s, struct buf *out)
{
    size_t distance = s->bytes / SAMPLES_MAX > SAMPLE_DISTANCE_MIN ? s->bytes / SAMPLES_MAX : SAMPLE_DISTANCE_MIN;
    size_t at = distance / 2;

    buf_append_byte(out, 0); /* so that it cannot start with the magic number of a trained one */
    for (int64_t place = shard_place(s, 0); block_next(f, s, &place); at -= buf_len(&f->block.texts))
        for (; at < buf_len(&f->block.texts); at += distance)
            buf_append_slice(out, slice_first(slice_from(buf_slice(&f->block.texts), at), SAMPLE_BYTES));
}

bool blocks_suit_dictionary(struct fts *f, const struct shard *s)
{
    return fts_number(f, FTS_SQL(f, "SELECT sum(length(texts)) FROM blocks WHERE place >= ? AND place < ?",
                                 shard_place(s, 0), shard_place(s, SHARD_SLOTS))) <= RECOMPRESS_BYTES_MAX;
}

void blocks_recompress(struct fts *f, struct shard *s)
{
    AUTO_BUF text = {}, out = {}, rows = {};

    dictionary_sample(f, s, &text);
    uint64_t checksum = checksum64(buf_slice(&text));
    ZSTD_CCtx *compressor = fts_compressor_new(buf_slice(&text));
    for (int64_t place = shard_place(s, 0); block_next(f, s, &place); buf_truncate(&out, 0)) {
        buf_put_u8(&out, WITH_DICTIONARY);
        buf_put_u64(&out, checksum);
        fts_compress_with(compressor, buf_slice(&f->block.texts), &out);
        buf_put_u64(&rows, (uint64_t)f->block.first);
        buf_put_bytes(&rows, buf_slice(&out));
    }
    blocks_delete(f, s); /* rows that shrink in place would leave their pages half empty */
    for (struct reader r = {.in = buf_slice(&rows)}; r.in.n > 0;) {
        int64_t place = (int64_t)read_u64(&r);
        block_put(f, place, read_bytes(&r, SIZE_MAX));
    }
    fts_compressed_put(f, -s->id, buf_slice(&text));
    s->flags |= SHARD_HAS_DICTIONARY;
    ZSTD_freeCCtx(compressor);
}
