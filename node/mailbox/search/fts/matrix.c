/* A shard's noise filters as a bit-sliced matrix: a filter is a column, so a probe reads only the rows of its bits. The matrix is
 * stored row after row, in chunks that each fill a page. BLOB_OWNERS has the slot of each column in 2 bytes, and both are padded to
 * multiples of 8 columns. The filters of new documents wait in the table `filters`. */
#include "node/mailbox/search/fts/internal.h"

enum { NO_OWNER = 0xffff, GROUP_OWNER_BYTES = 16 };

static uint32_t owner_of(const struct buf *owners, size_t column)
{
    return owners->base[2 * column] | (uint32_t)owners->base[2 * column + 1] << 8;
}

static sqlite3_stmt *waiting_filters(struct fts *f, const struct shard *s)
{
    return FTS_SQL(f, "SELECT place - ?1, bits FROM filters WHERE place >= ?1 AND place < ?2", shard_place(s, 0),
                   shard_place(s, SHARD_SLOTS));
}

/* ---- writing ---- */

/* Transposes 8 by 8 bits (Hacker's Delight, 7-3). */
static uint64_t transpose(uint64_t x)
{
    uint64_t t = (x ^ x >> 7) & 0x00aa00aa00aa00aaU;
    x ^= t ^ t << 7;
    t = (x ^ x >> 14) & 0x0000cccc0000ccccU;
    x ^= t ^ t << 14;
    t = (x ^ x >> 28) & 0x00000000f0f0f0f0U;
    return x ^ t ^ t << 28;
}

/* Copies 8 bytes that are `from_step` apart to 8 that are `to_step` apart, transposed. */
static void block_transpose(const uint8_t *from, size_t from_step, uint8_t *to, size_t to_step)
{
    uint64_t x = 0;

#pragma GCC unroll 8
    for (size_t i = 0; i < 8; i++)
        x |= (uint64_t)from[i * from_step] << 8 * i;
    x = transpose(x);
#pragma GCC unroll 8
    for (size_t i = 0; i < 8; i++)
        to[i * to_step] = (uint8_t)(x >> 8 * i);
}

struct columns {
    struct buf filters, owners;
};

static void columns_add(struct columns *c, uint32_t slot, struct slice filters)
{
    for (; filters.n >= FTS_FILTER_BYTES; filters = slice_from(filters, FTS_FILTER_BYTES)) {
        buf_append(&c->filters, filters.p, FTS_FILTER_BYTES);
        buf_put_u16(&c->owners, (uint16_t)slot);
    }
}

/* Those of the matrix whose documents still exist. */
static void columns_load(struct fts *f, const struct shard *s, struct columns *c)
{
    AUTO_BUF owners = {}, chunks = {};
    uint8_t group[8 * FTS_FILTER_BYTES];

    fts_blob_get(f, shard_blob(s, BLOB_OWNERS), &owners);
    size_t width = buf_len(&owners) / GROUP_OWNER_BYTES;
    const uint8_t *rows =
        width ? fts_chunks_get(f, shard_blob(s, BLOB_MATRIX), 0, width * FTS_FILTER_BITS, &chunks).p : NULL;
    for (size_t x = 0; rows && x < width; x++) {
        for (size_t i = 0; i < FTS_FILTER_BYTES; i++)
            block_transpose(rows + 8 * i * width + x, width, group + i, FTS_FILTER_BYTES);
        for (size_t i = 0; i < 8; i++)
            if (shard_entry(s, owner_of(&owners, 8 * x + i)))
                columns_add(c, owner_of(&owners, 8 * x + i),
                            slice_make(group + i * FTS_FILTER_BYTES, FTS_FILTER_BYTES));
    }
}

static void columns_save(struct fts *f, const struct shard *s, struct columns *c)
{
    static const uint8_t empty[FTS_FILTER_BYTES];

    while (buf_len(&c->owners) % GROUP_OWNER_BYTES)
        columns_add(c, NO_OWNER, slice_make(empty, sizeof empty));
    size_t width = buf_len(&c->owners) / GROUP_OWNER_BYTES, n = width * FTS_FILTER_BITS;
    uint8_t *rows = mem_alloc(n + 1);
    for (size_t x = 0; x < width; x++)
        for (size_t i = 0; i < FTS_FILTER_BYTES; i++)
            block_transpose(c->filters.base + 8 * x * FTS_FILTER_BYTES + i, FTS_FILTER_BYTES, rows + 8 * i * width + x,
                            width);
    fts_blobs_delete(f, shard_blob(s, BLOB_OWNERS), shard_blob(s, BLOB_LINKS_VOCABULARY));
    fts_blob_put(f, shard_blob(s, BLOB_OWNERS), buf_slice(&c->owners));
    fts_chunks_put(f, shard_blob(s, BLOB_MATRIX), slice_make(rows, n));
    mem_free(rows);
}

void matrix_rewrite(struct fts *f, struct shard *s)
{
    struct columns c = {0};

    columns_load(f, s, &c);
    for (sqlite3_stmt *row = waiting_filters(f, s); fts_row(f, row);)
        columns_add(&c, (uint32_t)sqlite3_column_int(row, 0), fts_column(row, 1));
    fts_row(f, FTS_SQL(f, "DELETE FROM filters WHERE place >= ? AND place < ?", shard_place(s, 0),
                       shard_place(s, SHARD_SLOTS)));
    columns_save(f, s, &c);
    s->sliced = s->count;
    buf_close(&c.filters);
    buf_close(&c.owners);
}

/* ---- searching ---- */

static void rows_probe(struct fts *f, const struct shard *s, const struct buf *owners, const struct fts_probe *p,
                       struct slot_set *set)
{
    size_t width = buf_len(owners) / GROUP_OWNER_BYTES;
    uint8_t *columns = memset(mem_alloc(width), 0xff, width), any = 1;
    AUTO_BUF chunks = {};

    for (unsigned i = 0; i < p->n && any; i++) {
        const uint8_t *row = fts_chunks_get(f, shard_blob(s, BLOB_MATRIX), p->bits[i] * width, width, &chunks).p;
        any = 0;
        for (size_t x = 0; row && x < width; x++)
            any |= columns[x] &= row[x];
    }
    for (size_t i = 0; any && i < 8 * width; i++)
        if (columns[i / 8] >> i % 8 & 1 && owner_of(owners, i) != NO_OWNER)
            slot_set_add(set, owner_of(owners, i));
    mem_free(columns);
}

void matrix_probe(struct fts *f, const struct shard *s, const struct fts_pieces *p,
                  struct slot_set sets[FTS_PIECES_MAX])
{
    struct buf owners = {0};

    fts_blob_get(f, shard_blob(s, BLOB_OWNERS), &owners);
    for (unsigned i = 0; i < p->n && buf_len(&owners) >= GROUP_OWNER_BYTES; i++)
        if (p->at[i].may_be_noise)
            rows_probe(f, s, &owners, &p->at[i].probe, &sets[i]);
    buf_close(&owners);
    for (sqlite3_stmt *row = waiting_filters(f, s); fts_row(f, row);)
        for (unsigned i = 0; i < p->n; i++)
            if (p->at[i].may_be_noise && fts_probe_matches(&p->at[i].probe, fts_column(row, 1)))
                slot_set_add(&sets[i], (uint64_t)sqlite3_column_int(row, 0));
}
