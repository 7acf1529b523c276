/* A search goes through the shards, and in each through the terms: it finds the candidates, and then scans the text of those that
 * are not certain. The index may change between steps, which is harmless because a slot never gets another document. */
#include "node/mailbox/search/fts/internal.h"

#include <stdlib.h>

enum { STEP_BYTES = 2 << 20 };
enum { DEFERRED = FTS_UNKNOWN + 1, DEFERRED_TRUNCATED }; /* in place of a verdict */

struct searched_shard {
    int64_t id;
    size_t verdicts_at;
    uint32_t count;
};

struct result {
    uint64_t entry; /* of struct shard */
    size_t verdicts_at;
};

struct fts_search {
    struct arena arena;
    struct fts_pattern *patterns;
    unsigned n;
    struct buf state, scratch[2];
    struct buf shards;   /* struct searched_shard */
    struct buf results;  /* struct result; sorted when the search is done */
    struct buf verdicts; /* a byte for each term of each slot */
    struct buf starts;   /* size_t: the first result in each range of entries, and then their number */
    unsigned range_bits;
    bool defers;
    enum { NEXT_SHARD, NEXT_TERM, SCAN, DONE } phase;

    struct shard shard;
    uint32_t count;     /* its slots when the search reached it */
    size_t verdicts_at; /* of its first slot */
    unsigned term;
    uint32_t slot;
    struct candidates candidates;
};

struct fts_search *fts_search_new(const struct fts_term *terms, unsigned n)
{
    struct fts_search *s = mem_zalloc(sizeof *s);

    s->n = n;
    s->patterns = arena_alloc(&s->arena, n * sizeof *s->patterns);
    for (unsigned i = 0; i < n; i++)
        fts_pattern_init(&s->patterns[i], &terms[i], &s->arena);
    return s;
}

void fts_search_defer(struct fts_search *s)
{
    s->defers = true;
}

size_t fts_search_bytes(const struct fts_search *s)
{
    return s->state.cap + s->scratch[0].cap + s->scratch[1].cap + s->results.cap + s->verdicts.cap + s->starts.cap;
}

void fts_search_free(struct fts_search **p)
{
    struct fts_search *s = PTR_TAKE(*p);
    if (!s)
        return;
    arena_close(&s->arena);
    buf_close(&s->state);
    buf_close(&s->scratch[0]);
    buf_close(&s->scratch[1]);
    buf_close(&s->shards);
    buf_close(&s->results);
    buf_close(&s->verdicts);
    buf_close(&s->starts);
    buf_close(&s->shard.entries);
    mem_free(s);
}

static size_t result_count(const struct fts_search *s)
{
    return buf_len(&s->results) / sizeof(struct result);
}

static const struct result *result_at(const struct fts_search *s, size_t i)
{
    return (const struct result *)s->results.base + i;
}

static int result_cmp(const void *a, const void *b)
{
    const struct result *x = a, *y = b;
    return (x->entry > y->entry) - (x->entry < y->entry);
}

static void results_sort(struct fts_search *s)
{
    size_t n = result_count(s), sorted = 1;

    while (sorted < n && result_at(s, sorted - 1)->entry <= result_at(s, sorted)->entry)
        sorted++;
    if (sorted < n)
        qsort(s->results.base, n, sizeof(struct result), result_cmp);
}

static uint64_t range_of(const struct fts_search *s, uint64_t entry)
{
    return (entry - result_at(s, 0)->entry) >> s->range_bits;
}

/* Every message of the account is looked up, so a binary search of all results would be the largest cost. */
static void starts_build(struct fts_search *s)
{
    size_t n = result_count(s), ranges = 0;

    while (n > 0 && range_of(s, result_at(s, n - 1)->entry) > n / 4 + 1)
        s->range_bits++;
    for (size_t i = 0; i < n; i++)
        for (; ranges <= range_of(s, result_at(s, i)->entry); ranges++)
            buf_append(&s->starts, &i, sizeof i);
    buf_append(&s->starts, &n, sizeof n);
}

/* ---- steps ---- */

static void shard_next(struct fts_search *s, struct fts *f)
{
    if (s->shard.id == 0)
        fts_state(f, &s->state);
    sqlite3_stmt *next =
        FTS_SQL(f, "SELECT min(id) FROM shards WHERE id > ? AND finished & ?", s->shard.id, SHARD_HAS_LINKS);
    if (!shard_load(f, fts_number(f, next), &s->shard)) {
        s->phase = DONE;
        return;
    }
    s->count = s->shard.count;
    s->verdicts_at = buf_len(&s->verdicts);
    size_t bytes = (size_t)s->count * s->n, n = 0;
    memset(buf_reserve(&s->verdicts, bytes), FTS_UNKNOWN, bytes);
    buf_commit(&s->verdicts, bytes);
    buf_append(&s->shards, &(struct searched_shard){s->shard.id, s->verdicts_at, s->count},
               sizeof(struct searched_shard));
    struct result *results = (struct result *)buf_reserve(&s->results, s->count * sizeof *results);
    for (uint32_t slot = 0; slot < s->count; slot++) {
        results[n] = (struct result){shard_entry(&s->shard, slot), s->verdicts_at + (size_t)slot * s->n};
        n += results[n].entry != 0;
    }
    buf_commit(&s->results, n * sizeof *results);
    s->term = 0;
    s->phase = NEXT_TERM;
}

static bool is_deferring(const struct fts_search *s)
{
    return s->defers && !s->patterns[s->term].hinting;
}

static void term_next(struct fts_search *s, struct fts *f)
{
    while (s->term < s->n && s->patterns[s->term].text.n == 0)
        s->term++;
    /* The first term is in the transaction of shard_next. */
    if (s->term == s->n || (s->term > 0 && !shard_load(f, s->shard.id, &s->shard))) {
        s->phase = NEXT_SHARD;
        return;
    }
    candidates_find(f, &s->shard, &s->patterns[s->term], is_deferring(s), &s->candidates);
    s->slot = 0;
    s->phase = SCAN;
}

static enum fts_verdict text_verdict(struct fts_search *s, struct fts *f, int64_t place, unsigned term,
                                     unsigned in_noise)
{
    struct slice fields[FTS_FIELDS];

    if (block_text(f, place, fields).n == 0)
        return FTS_UNKNOWN;
    return fts_pattern_verdict(&s->patterns[term], fields, in_noise, s->scratch);
}

static uint8_t verdict_stored(enum fts_verdict v, bool is_truncated)
{
    return (uint8_t)(is_truncated && v != FTS_YES ? FTS_UNKNOWN : v);
}

static uint8_t slot_verdict(struct fts_search *s, struct fts *f, bool is_truncated)
{
    unsigned in_noise = 0;

    if (slot_set_has(&s->candidates.certain, s->slot))
        return FTS_YES;
    if (!slot_set_has(&s->candidates.possible, s->slot))
        return verdict_stored(slot_set_has(&s->candidates.in_header, s->slot) ? FTS_READ_HEADER : FTS_NO, is_truncated);
    if (is_deferring(s))
        return is_truncated ? DEFERRED_TRUNCATED : DEFERRED;
    for (unsigned i = 0; i < FTS_PIECES_MAX; i++)
        in_noise |= (unsigned)slot_set_has(&s->candidates.noise[i], s->slot) << i;
    return verdict_stored(text_verdict(s, f, shard_place(&s->shard, s->slot), s->term, in_noise), is_truncated);
}

static void slots_scan(struct fts_search *s, struct fts *f)
{
    for (uint64_t before = f->block.decompressed; s->slot < s->count; s->slot++) {
        if (f->block.decompressed - before >= STEP_BYTES)
            return;
        uint64_t entry = shard_entry(&s->shard, s->slot);
        if (entry)
            s->verdicts.base[s->verdicts_at + (size_t)s->slot * s->n + s->term] =
                slot_verdict(s, f, entry & FTS_TRUNCATED);
    }
    s->phase = ++s->term < s->n ? NEXT_TERM : NEXT_SHARD;
}

int fts_search_step(struct fts_search *s, struct fts *f)
{
    fts_read_begin(f);
    if (s->phase == NEXT_SHARD)
        shard_next(s, f);
    if (s->phase == NEXT_TERM)
        term_next(s, f);
    if (s->phase == SCAN)
        slots_scan(s, f);
    if (fts_read_end(f)) {
        s->phase = DONE;
        buf_close(&s->results);
        buf_close(&s->state);
        return f->error;
    }
    if (s->phase == DONE && buf_len(&s->starts) == 0) {
        results_sort(s);
        starts_build(s);
    }
    return s->phase != DONE;
}

/* ---- results ---- */

static int64_t key_at(const struct fts_search *s, size_t i)
{
    return i < result_count(s) ? (int64_t)(result_at(s, i)->entry >> ENTRY_FLAG_BITS) : -1;
}

/* The first result with this key or a higher one. */
static size_t result_find(const struct fts_search *s, int64_t key)
{
    size_t n = result_count(s);
    uint64_t entry = (uint64_t)key << ENTRY_FLAG_BITS;

    if (s->phase != DONE || n == 0 || entry > result_at(s, n - 1)->entry)
        return n;
    if (entry < result_at(s, 0)->entry)
        return 0;
    const size_t *start = (const size_t *)s->starts.base + range_of(s, entry);
    size_t low = start[0];
    for (n = start[1] - low; n > 1; n -= n / 2)
        low += result_at(s, low + n / 2 - 1)->entry < entry ? n / 2 : 0;
    return low + (result_at(s, low)->entry < entry);
}

/* A document that was replaced during the search can have two results. */
enum fts_verdict fts_search_verdict(const struct fts_search *s, unsigned term, uint64_t content, enum fts_part part)
{
    size_t i = result_find(s, fts_key(content, FTS_MESSAGE));
    enum fts_verdict otherwise = FTS_UNKNOWN;

    for (; part == FTS_ATTACHED && key_at(s, i) == fts_key(content, FTS_MESSAGE); i++)
        otherwise = result_at(s, i)->entry & FTS_HAS_ATTACHMENTS ? FTS_UNKNOWN : FTS_NO;
    if (key_at(s, i) != fts_key(content, part))
        return otherwise;
    uint8_t v = s->verdicts.base[result_at(s, i)->verdicts_at + term];
    return v >= DEFERRED ? FTS_UNKNOWN : part == FTS_ATTACHED && v == FTS_READ_HEADER ? FTS_NO : (enum fts_verdict)v;
}

/* ---- deferred scans ---- */

/* The first document of the content with a deferred verdict, or NULL. */
static const struct result *deferred_find(const struct fts_search *s, uint64_t content)
{
    for (size_t i = result_find(s, fts_key(content, FTS_MESSAGE)); key_at(s, i) >> 1 == (int64_t)content; i++)
        for (unsigned term = 0; term < s->n; term++)
            if (s->verdicts.base[result_at(s, i)->verdicts_at + term] >= DEFERRED)
                return result_at(s, i);
    return NULL;
}

bool fts_search_is_deferred(const struct fts_search *s, uint64_t content)
{
    return deferred_find(s, content) != NULL;
}

static void slot_verify(struct fts_search *s, struct fts *f, const struct searched_shard *shard, int64_t slot)
{
    uint8_t *verdicts = s->verdicts.base + shard->verdicts_at + (size_t)slot * s->n;

    for (unsigned term = 0; term < s->n; term++)
        if (verdicts[term] >= DEFERRED)
            verdicts[term] = verdict_stored(text_verdict(s, f, shard->id * SHARD_SLOTS + slot, term, 0),
                                            verdicts[term] == DEFERRED_TRUNCATED);
}

int fts_search_verify(struct fts_search *s, struct fts *f, uint64_t content)
{
    fts_read_begin(f);
    for (const struct result *r; (r = deferred_find(s, content));) {
        const struct searched_shard *shard = (const struct searched_shard *)s->shards.base;
        while (shard->verdicts_at + (size_t)shard->count * s->n <= r->verdicts_at)
            shard++;
        slot_verify(s, f, shard, (int64_t)((r->verdicts_at - shard->verdicts_at) / s->n));
        int64_t first = f->block.first - shard->id * SHARD_SLOTS, end = f->block.end - shard->id * SHARD_SLOTS;
        for (int64_t slot = first; slot >= 0 && slot < end && slot < shard->count; slot++)
            slot_verify(s, f, shard, slot);
    }
    return fts_read_end(f);
}

struct slice fts_search_state(const struct fts_search *s)
{
    return buf_slice(&s->state);
}
