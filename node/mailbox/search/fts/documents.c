/* Shards, and the documents in their slots. */
#include "node/mailbox/search/fts/internal.h"

bool shard_load(struct fts *f, int64_t id, struct shard *s)
{
    sqlite3_stmt *row = FTS_SQL(f, "SELECT inverted, sliced, removed, bytes, finished FROM shards WHERE id = ?", id);

    *s = (struct shard){.id = id, .flags = SHARD_HAS_LINKS, .entries = s->entries};
    buf_truncate(&s->entries, 0);
    if (!fts_row(f, row))
        return false;
    s->inverted = (uint32_t)sqlite3_column_int(row, 0);
    s->sliced = (uint32_t)sqlite3_column_int(row, 1);
    s->removed = (uint32_t)sqlite3_column_int(row, 2);
    s->bytes = (uint32_t)sqlite3_column_int(row, 3);
    s->flags = (unsigned)sqlite3_column_int(row, 4);
    sqlite3_reset(row);
    fts_compressed_get(f, shard_blob(s, BLOB_ENTRIES), &s->entries);
    size_t count = buf_len(&s->entries) / 8;
    if (count > SHARD_SLOTS || s->inverted > count || s->sliced > count)
        fts_fail(f, ERR_CORRUPT);
    s->count = f->error ? 0 : (uint32_t)count;
    return !f->error;
}

void shard_save(struct fts *f)
{
    struct shard *s = &f->changed;

    block_save(f);
    if (!s->id)
        return;
    fts_row(f, FTS_SQL(f, "REPLACE INTO shards VALUES(?, ?, ?, ?, ?, ?)", s->id, s->inverted, s->sliced, s->removed,
                       s->bytes, s->flags));
    fts_compressed_put(f, shard_blob(s, BLOB_ENTRIES), buf_slice(&s->entries));
    s->id = 0;
}

struct shard *shard_change(struct fts *f, int64_t id)
{
    fts_write_begin(f);
    if (f->changed.id != id) {
        shard_save(f);
        shard_load(f, id, &f->changed);
    }
    return &f->changed;
}

/* Only the last shard is not full. */
static struct shard *shard_with_room(struct fts *f)
{
    if (f->changed.id && !shard_is_full(&f->changed))
        return &f->changed;
    shard_save(f);
    struct shard *s = shard_change(f, fts_number(f, fts_sql(f, "SELECT ifnull(max(id), 1) FROM shards", 0, NULL)));
    return shard_is_full(s) ? shard_change(f, s->id + 1) : s;
}

/* ---- documents ---- */

static int64_t place_find(struct fts *f, int64_t key)
{
    return fts_number(f, FTS_SQL(f, "SELECT place FROM places WHERE key = ?", key));
}

int fts_has(struct fts *f, uint64_t content, enum fts_part part)
{
    return place_find(f, fts_key(content, part)) ? 1 : f->error;
}

int fts_list(struct fts *f, enum fts_part part, uint64_t after, uint64_t *contents_r, int max)
{
    sqlite3_stmt *row = FTS_SQL(f, "SELECT key >> 1 FROM places WHERE key > ? AND key & 1 = ? ORDER BY key LIMIT ?",
                                fts_key(after, part), part, max);
    int n = 0;

    while (fts_row(f, row))
        contents_r[n++] = (uint64_t)sqlite3_column_int64(row, 0);
    return f->error ? f->error : n;
}

int fts_remove(struct fts *f, uint64_t content, enum fts_part part)
{
    fts_write_begin(f);
    int64_t key = fts_key(content, part), place = place_find(f, key);
    if (!place)
        return f->error;
    struct shard *s = shard_change(f, place / SHARD_SLOTS);
    uint32_t slot = (uint32_t)(place % SHARD_SLOTS);
    if (slot >= s->count || shard_entry(s, slot) >> ENTRY_FLAG_BITS != (uint64_t)key) {
        fts_fail(f, ERR_CORRUPT);
        return f->error;
    }
    put_le64(s->entries.base + (size_t)slot * 8, 0);
    s->removed += slot < s->inverted || slot < s->sliced || shard_is_full(s);
    fts_row(f, FTS_SQL(f, "DELETE FROM places WHERE key = ?", key));
    block_erase(f, place);
    fts_row(f, FTS_SQL(f, "DELETE FROM filters WHERE place = ?", place));
    return f->error;
}

int fts_add(struct fts *f, uint64_t content, enum fts_part part, struct slice document)
{
    struct fts_document d;

    if (!fts_document_read(document, &d))
        return ERR_INVALID;
    if (fts_remove(f, content, part))
        return f->error;
    struct shard *s = shard_with_room(f);
    int64_t key = fts_key(content, part), place = shard_place(s, s->count++);
    buf_put_u64(&s->entries, (uint64_t)key << ENTRY_FLAG_BITS | d.flags);
    s->bytes += (uint32_t)(d.noise.n + d.text.n);
    fts_row(f, FTS_SQL(f, "INSERT INTO places VALUES(?, ?)", key, place));
    block_append(f, place, d.text);
    if (d.noise.n)
        fts_run_with(f, FTS_SQL(f, "INSERT INTO filters VALUES(?, ?)", place), d.noise);
    return f->error;
}
