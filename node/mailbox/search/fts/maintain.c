/* Decides what a shard needs next. New documents wait for a batch, because inverting a few costs more than scanning them. */
#include "node/mailbox/search/fts/internal.h"

/* Small postings and vocabularies are as large as their text, so an account's first ones wait longer. */
enum { INVERT_BATCH = 512, FIRST_BATCH = 1024, SLICE_BATCH = 2048 };

enum step { STEP_NONE, STEP_DROP, STEP_INVERT, STEP_SLICE, STEP_RECOMPRESS, STEP_MERGE };

static enum step step_due(struct fts *f, const struct shard *s)
{
    bool is_full = shard_is_full(s), waits = !f->inverts_early && s->id == 1 && s->inverted == 0;

    if (shard_has_fts5_table(s))
        return STEP_DROP;
    if (s->count - s->inverted >= (is_full ? 1 : waits ? FIRST_BATCH : INVERT_BATCH))
        return STEP_INVERT;
    if (s->count - s->sliced >= (is_full ? 1 : SLICE_BATCH))
        return STEP_SLICE;
    if (is_full && !(s->flags & SHARD_HAS_DICTIONARY) && blocks_suit_dictionary(f, s))
        return STEP_RECOMPRESS;
    return is_full ? STEP_MERGE : STEP_NONE;
}

static bool shard_advance(struct fts *f)
{
    int64_t id = fts_number(f, FTS_SQL(f, "SELECT min(id) FROM shards WHERE NOT finished & ?", SHARD_FINISHED));
    struct shard peek = {0};
    enum step step = shard_load(f, id, &peek) ? step_due(f, &peek) : STEP_NONE;

    buf_close(&peek.entries);
    if (step == STEP_NONE)
        return false;
    struct shard *s = shard_change(f, id);
    if (step == STEP_DROP)
        postings_drop(f, s);
    else if (step == STEP_INVERT)
        postings_extend(f, s);
    else if (step == STEP_SLICE)
        matrix_rewrite(f, s);
    else if (step == STEP_RECOMPRESS)
        blocks_recompress(f, s);
    else
        lists_merge(f, s);
    s->flags |= step == STEP_MERGE ? SHARD_FINISHED : 0;
    return true;
}

static int64_t shard_to_purge(struct fts *f, enum fts_work work)
{
    shard_save(f);
    return fts_number(f, FTS_SQL(f,
                                 "SELECT min(id) FROM shards WHERE removed AND (? OR 4 * removed >= inverted) OR "
                                 "inverted AND NOT finished & ?",
                                 work == FTS_PURGE, SHARD_HAS_LISTS));
}

/* The last shard stays, so that its id is not used again. */
static bool shard_is_needed(struct fts *f, const struct shard *s)
{
    for (uint32_t slot = 0; slot < s->count; slot++)
        if (shard_entry(s, slot))
            return true;
    return !fts_number(f, FTS_SQL(f, "SELECT id FROM shards WHERE id > ?", s->id));
}

static void shard_delete(struct fts *f, struct shard *s)
{
    fts_blobs_delete(f, shard_blob(s, 0), shard_blob(s, SHARD_BLOBS));
    fts_row(f, FTS_SQL(f, "DELETE FROM shards WHERE id = ?", s->id));
    blocks_delete(f, s);
    s->id = 0;
}

static bool shard_purge(struct fts *f, enum fts_work work)
{
    int64_t id = shard_to_purge(f, work);
    if (!id)
        return false;
    struct shard *s = shard_change(f, id);
    postings_drop(f, s);
    s->removed = 0;
    if (!shard_is_needed(f, s)) {
        shard_delete(f, s);
        return true;
    }
    if (s->sliced)
        matrix_rewrite(f, s);
    if (s->flags & SHARD_HAS_DICTIONARY) /* in this transaction, after which nothing says that a purge is due */
        blocks_recompress(f, s);
    return true;
}

int fts_needs_purge(struct fts *f)
{
    return shard_to_purge(f, FTS_PURGE) ? 1 : f->error;
}

static int64_t outdated_find(struct fts *f)
{
    return fts_number(f, FTS_SQL(f, "SELECT min(id) FROM shards WHERE NOT finished & ?", SHARD_HAS_LINKS));
}

int fts_has_outdated(struct fts *f)
{
    return outdated_find(f) ? 1 : f->error;
}

/* Its id may be used again, because no search has entered such a shard. */
int fts_discard_outdated(struct fts *f)
{
    for (int64_t id; (id = outdated_find(f)) != 0; fts_commit(f)) {
        struct shard *s = shard_change(f, id);
        fts_row(f, FTS_SQL(f, "DELETE FROM places WHERE place / ? = ?", SHARD_SLOTS, id));
        fts_row(f, FTS_SQL(f, "DELETE FROM filters WHERE place / ? = ?", SHARD_SLOTS, id));
        postings_drop(f, s);
        shard_delete(f, s);
    }
    return f->error;
}

int fts_maintain(struct fts *f, enum fts_work work)
{
    fts_write_begin(f);
    shard_save(f);
    /* In this order, a purge leaves only one shard at a time to be scanned. */
    bool has_worked = shard_advance(f) || (work != FTS_INVERT && shard_purge(f, work));
    return fts_commit(f) ? f->error : has_worked;
}
