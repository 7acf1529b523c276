/* The pairs and triples of adjacent words (fts_pair) in a shard, so that a phrase of common words is not sought in all the text. Each
 * group of 32 slots has a Bloom filter. The 16 filters of a unit are stored by bit, and the bits of a pair lie in one page.
 *
 * A sparse unit is smaller: a complete one is folded into the first half of its chunks, and the chunks of an
 * incomplete one are compressed. */
#include "node/mailbox/search/fts/internal.h"

enum {
    GROUP_SLOTS = 32,
    UNIT_SLOTS = 16 * GROUP_SLOTS,
    UNIT_CHUNKS = 32,
    UNIT_BYTES = UNIT_CHUNKS * FTS_CHUNK_BYTES,
    PAIR_BITS = 2,
    FOLD_PERCENT = 22, /* of the bits are set; a folded unit is then a little fuller than one of ordinary mail */
};

/* Where in its chunk the 16 filters have the i-th bit of a pair. */
static size_t row_of(uint64_t pair, unsigned i)
{
    return 2 * ((pair >> 16 * (i + 1) & 0xffff) * (FTS_CHUNK_BYTES / 2) >> 16);
}

static int64_t chunk_blob(const struct shard *s, size_t unit, size_t chunk)
{
    return shard_blob(s, BLOB_PAIRS + unit * UNIT_CHUNKS + chunk);
}

/* Appends it, if it exists. */
static void chunk_get(struct fts *f, int64_t id, struct buf *out)
{
    size_t at = buf_len(out);

    fts_blob_get(f, id, out);
    if (buf_len(out) == at || buf_len(out) == at + FTS_CHUNK_BYTES)
        return;
    buf_truncate(out, at);
    fts_compressed_get(f, id, out);
}

static void unit_fold(struct buf *unit)
{
    size_t bits = 0;

    for (size_t at = 0; at < UNIT_BYTES; at += 8)
        bits += (size_t)__builtin_popcountll(get_le64(unit->base + at));
    if (100 * bits > (size_t)FOLD_PERCENT * 8 * UNIT_BYTES)
        return;
    for (size_t at = 0; at < UNIT_BYTES / 2; at++)
        unit->base[at] |= unit->base[UNIT_BYTES / 2 + at];
    buf_truncate(unit, UNIT_BYTES / 2);
}

void pairs_save(struct fts *f, const struct shard *s, struct pairs *p)
{
    size_t unit = p->slot / UNIT_SLOTS;
    bool is_complete = s->inverted / UNIT_SLOTS > unit;
    AUTO_BUF compressed = {};

    if (buf_len(&p->unit) == 0)
        return;
    if (is_complete)
        unit_fold(&p->unit);
    fts_blobs_delete(f, chunk_blob(s, unit, 0), chunk_blob(s, unit + 1, 0));
    for (size_t i = 0; i < buf_len(&p->unit) / FTS_CHUNK_BYTES; i++) {
        struct slice chunk = slice_make(p->unit.base + i * FTS_CHUNK_BYTES, FTS_CHUNK_BYTES);
        buf_truncate(&compressed, 0);
        if (!is_complete)
            fts_compress(f, chunk, &compressed);
        bool shares_page = buf_len(&compressed) > 0 && buf_len(&compressed) < FTS_CHUNK_BYTES / 2;
        fts_blob_put(f, chunk_blob(s, unit, i), shares_page ? buf_slice(&compressed) : chunk);
    }
    buf_close(&p->unit);
}

void pairs_enter(struct fts *f, const struct shard *s, struct pairs *p, uint32_t slot)
{
    if (p->slot / UNIT_SLOTS != slot / UNIT_SLOTS)
        pairs_save(f, s, p);
    p->slot = slot;
    if (buf_len(&p->unit) > 0)
        return;
    for (size_t i = 0; i < UNIT_CHUNKS; i++)
        chunk_get(f, chunk_blob(s, slot / UNIT_SLOTS, i), &p->unit);
    if (buf_len(&p->unit) == UNIT_BYTES)
        return;
    if (buf_len(&p->unit) > 0)
        fts_fail(f, ERR_CORRUPT);
    buf_truncate(&p->unit, 0);
    memset(buf_reserve(&p->unit, UNIT_BYTES), 0, UNIT_BYTES);
    buf_commit(&p->unit, UNIT_BYTES);
}

void pairs_add(struct pairs *p, uint64_t pair)
{
    unsigned group = p->slot % UNIT_SLOTS / GROUP_SLOTS;
    uint8_t *chunk = p->unit.base + pair % UNIT_CHUNKS * FTS_CHUNK_BYTES + group / 8;

    for (unsigned i = 0; i < PAIR_BITS; i++)
        chunk[row_of(pair, i)] |= (uint8_t)(1U << group % 8);
}

/* The groups of a unit that may have the pair, a bit each. */
static unsigned groups_with(struct fts *f, const struct shard *s, size_t unit, uint64_t pair, struct buf *chunk)
{
    unsigned groups = UINT16_MAX;

    buf_truncate(chunk, 0);
    chunk_get(f, chunk_blob(s, unit, pair % UNIT_CHUNKS), chunk);
    if (buf_len(chunk) == 0)
        chunk_get(f, chunk_blob(s, unit, pair % (UNIT_CHUNKS / 2)), chunk);
    for (unsigned i = 0; i < PAIR_BITS && buf_len(chunk) == FTS_CHUNK_BYTES; i++)
        groups &= chunk->base[row_of(pair, i)] | (unsigned)chunk->base[row_of(pair, i) + 1] << 8;
    return groups;
}

void pairs_filter(struct fts *f, const struct shard *s, const struct fts_pattern *p, struct slot_set *set)
{
    AUTO_BUF chunk = {};

    for (size_t unit = 0; unit * UNIT_SLOTS < s->inverted; unit++) {
        uint64_t *words = set->words + unit * UNIT_SLOTS / 64;
        unsigned groups = 0;
        for (unsigned g = 0; g < UNIT_SLOTS / GROUP_SLOTS; g++)
            groups |= (unsigned)((uint32_t)(words[g / 2] >> g % 2 * GROUP_SLOTS) != 0) << g;
        for (unsigned i = 0; i < p->pair_n && groups; i++)
            groups &= groups_with(f, s, unit, p->pairs[i], &chunk);
        for (unsigned g = 0; g < UNIT_SLOTS / GROUP_SLOTS; g++)
            words[g / 2] &= groups >> g & 1 ? UINT64_MAX : ~((uint64_t)UINT32_MAX << g % 2 * GROUP_SLOTS);
    }
}
