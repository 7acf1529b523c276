/* A shard's posting lists in a compact file. Each step of inversion adds a segment for a range of slots, and a full shard's are merged
 * into one. A segment has its tokens in order, in chunks that each fill a page. The directory finds the run that has a token.
 *
 *   entry      varint (bytes of suffix << 4 | bytes shared with the previous token of the run) │ suffix │ protocol/fts/slot_list.h
 *   directory  for each run: offset 4 │ length 4 │ low slot 2 │ end slot 2 │ length 4, first token
 *
 * A token can have several entries in a segment (protocol/fts/vocabulary.h). */
#include "base/auto.h"
#include "base/varint.h"
#include "node/mailbox/search/fts/internal.h"

#include <stdlib.h>

enum {
    RUN_BYTES = 1024,
    SHARED_BITS = 4,
    SHARED_MAX = (1 << SHARED_BITS) - 1,
    MERGE_BYTES_MAX = 32 << 20, /* a merge is in memory; larger lists stay in segments */
    SEGMENTS_MAX = 64,
};

struct run {
    uint32_t at, n;
    struct fts_slot_range range; /* of its segment */
    struct slice token;
};

struct token {
    size_t n;
    uint8_t bytes[1 + WORD_MAX];
};

static struct slice token_text(const struct token *t)
{
    return slice_make(t->bytes, t->n);
}

/* As slice_cmp, which is slower for a few bytes. */
static inline int token_cmp(struct slice a, struct slice b)
{
    for (size_t i = 0; i < a.n && i < b.n; i++)
        if (a.p[i] != b.p[i])
            return a.p[i] - b.p[i];
    return (a.n > b.n) - (a.n < b.n);
}

static void token_set(struct token *t, struct slice text)
{
    t->n = text.n;
    memcpy(t->bytes, text.p, text.n);
}

/* ---- reading ---- */

void lists_open(struct fts *f, const struct shard *s, struct lists *l_r)
{
    struct buf runs = {0};

    *l_r = (struct lists){.f = f, .shard = s};
    fts_blob_get(f, shard_blob(s, BLOB_LIST_DIRECTORY), &l_r->directory);
    for (struct reader r = {.in = buf_slice(&l_r->directory)}; r.in.n > 0 && !f->error;) {
        struct run run = {.at = read_u32(&r)};
        run.n = read_u32(&r);
        run.range.low = read_u16(&r);
        run.range.end = read_u16(&r);
        run.token = read_bytes(&r, 1 + WORD_MAX);
        if (r.failed || run.n == 0 || run.range.low >= run.range.end || run.range.end > SHARD_SLOTS)
            fts_fail(f, ERR_CORRUPT);
        buf_append(&runs, &run, sizeof run);
    }
    l_r->runs = (struct run *)runs.base;
    l_r->n = f->error ? 0 : buf_len(&runs) / sizeof(struct run);
}

void lists_close(struct lists *l)
{
    buf_close(&l->directory);
    buf_close(&l->chunks);
    mem_free(l->runs);
}

/* The first run that is not before this token in the segment that starts at `low`. */
static size_t run_find(const struct lists *l, unsigned low, struct slice token)
{
    size_t from = 0;

    for (size_t end = l->n; from < end;) {
        const struct run *r = &l->runs[(from + end) / 2];
        if (r->range.low == low ? token_cmp(r->token, token) < 0 : r->range.low < low)
            from = (from + end) / 2 + 1;
        else
            end = (from + end) / 2;
    }
    return from;
}

static size_t segment_end(const struct lists *l, size_t run)
{
    return run_find(l, l->runs[run].range.low + 1U, SLICE_LITERAL(""));
}

struct cursor {
    struct reader in;
    struct fts_slot_range range;
    struct token token;
    struct slice list;
};

/* Before the first entry of the runs [first, last] of a segment, which are read into `chunks`. */
static struct cursor cursor_of(const struct lists *l, size_t first, size_t last, struct buf *chunks)
{
    size_t at = l->runs[first].at, n = l->runs[last].at + l->runs[last].n - at;
    return (struct cursor){.in.in = fts_chunks_get(l->f, shard_blob(l->shard, BLOB_LISTS), at, n, chunks),
                           .range = l->runs[first].range};
}

static inline bool cursor_next(struct fts *f, struct cursor *c)
{
    if (c->in.in.n == 0)
        return false;
    uint64_t head = read_varint(&c->in), shared = head & SHARED_MAX;
    struct slice suffix = read_exact(&c->in, head >> SHARED_BITS);
    c->list = fts_slot_list_take(&c->in);
    if (c->in.failed || shared > c->token.n || shared + suffix.n > sizeof c->token.bytes) {
        fts_fail(f, ERR_CORRUPT);
        return false;
    }
    for (size_t i = 0; i < suffix.n; i++)
        c->token.bytes[shared + i] = suffix.p[i];
    c->token.n = shared + suffix.n;
    return true;
}

static size_t cursor_slots(struct fts *f, const struct cursor *c, uint16_t *slots_r)
{
    size_t n = fts_slot_list_decode(c->list, c->range, slots_r);
    if (n == 0)
        fts_fail(f, ERR_CORRUPT);
    return n;
}

void lists_find(struct lists *l, struct slice token, bool is_prefix, struct slot_set *out)
{
    size_t compared = is_prefix ? token.n : SIZE_MAX;

    for (size_t first = 0, end; first < l->n; first = end) {
        size_t i = run_find(l, l->runs[first].range.low, token);
        end = segment_end(l, first);
        for (i -= i > first; i < end && token_cmp(slice_first(l->runs[i].token, compared), token) <= 0; i++) {
            struct cursor c = cursor_of(l, i, i, &l->chunks);
            for (int order = -1; order <= 0 && cursor_next(l->f, &c);) {
                order = token_cmp(slice_first(token_text(&c.token), compared), token);
                for (size_t n = order ? 0 : cursor_slots(l->f, &c, l->slots); n > 0; n--)
                    slot_set_add(out, l->slots[n - 1]);
            }
        }
    }
}

/* ---- writing a segment ---- */

struct writer {
    struct fts_slot_range range;
    size_t chunk; /* at which the segment starts */
    struct buf entries, directory;
    size_t run_at;
    struct token first, last; /* of the run */
};

static void run_end(struct writer *w)
{
    if (buf_len(&w->entries) == w->run_at)
        return;
    buf_put_u32(&w->directory, (uint32_t)(w->chunk * FTS_CHUNK_BYTES + w->run_at));
    buf_put_u32(&w->directory, (uint32_t)(buf_len(&w->entries) - w->run_at));
    buf_put_u16(&w->directory, w->range.low);
    buf_put_u16(&w->directory, w->range.end);
    buf_put_bytes(&w->directory, token_text(&w->first));
    w->run_at = buf_len(&w->entries);
    w->last.n = 0;
}

static void entry_write(struct writer *w, struct slice token, const uint16_t *slots, size_t n)
{
    size_t shared = 0;

    if (w->last.n == 0)
        token_set(&w->first, token);
    while (shared < SHARED_MAX && shared < token.n && shared < w->last.n && token.p[shared] == w->last.bytes[shared])
        shared++;
    buf_put_varint(&w->entries, (token.n - shared) << SHARED_BITS | shared);
    buf_append_slice(&w->entries, slice_from(token, shared));
    fts_slot_list_encode(slots, n, w->range, &w->entries);
    token_set(&w->last, token);
    if (buf_len(&w->entries) - w->run_at >= RUN_BYTES)
        run_end(w);
}

static void writer_finish(struct fts *f, const struct shard *s, struct writer *w)
{
    run_end(w);
    if (BLOB_LISTS + w->chunk + buf_len(&w->entries) / FTS_CHUNK_BYTES >= SHARD_BLOBS)
        fts_fail(f, ERR_IO); /* it takes four times SHARD_BYTES */
    fts_chunks_put(f, shard_blob(s, BLOB_LISTS + w->chunk), buf_slice(&w->entries));
    fts_blob_put(f, shard_blob(s, BLOB_LIST_DIRECTORY), buf_slice(&w->directory));
    buf_close(&w->entries);
    buf_close(&w->directory);
}

/* ---- new postings ---- */

struct posting {
    uint32_t number; /* of its token */
    uint16_t slot;
};

struct new_token {
    uint64_t key; /* its first bytes, for sorting */
    struct slice text;
    uint32_t number;
};

bool lists_draft_add(struct lists_draft *d, struct slice token, uint32_t slot)
{
    struct posting p = {.slot = (uint16_t)slot};

    if (!fts_vocabulary_number(&d->tokens, token, p.slot + 1, &p.number))
        return false;
    memcpy(buf_reserve(&d->postings, sizeof p), &p, sizeof p);
    buf_commit(&d->postings, sizeof p);
    return true;
}

static int new_token_cmp(const void *a, const void *b)
{
    const struct new_token *x = a, *y = b;
    return x->key != y->key ? (x->key > y->key) - (x->key < y->key) : token_cmp(x->text, y->text);
}

static struct new_token *tokens_sort(const struct fts_vocabulary *v)
{
    struct new_token *tokens = mem_alloc((v->n + 1) * sizeof *tokens);
    struct slice rest = buf_slice(&v->packed), text;

    for (uint32_t i = 0; fts_vocabulary_next(&rest, &text); i++) {
        uint8_t key[8] = {0};
        memcpy(key, text.p, slice_first(text, sizeof key).n);
        tokens[i] = (struct new_token){get_be64(key), text, i};
    }
    qsort(tokens, v->n, sizeof *tokens, new_token_cmp);
    return tokens;
}

/* A counting sort. The slots of token i start at starts[i]. */
static uint16_t *postings_sort(const struct buf *postings, size_t tokens, uint32_t *starts)
{
    const struct posting *p = (const struct posting *)postings->base;
    size_t n = buf_len(postings) / sizeof *p;
    uint16_t *slots = mem_alloc((n + 1) * sizeof *slots);

    for (size_t i = 0; i < n; i++)
        starts[p[i].number]++;
    for (size_t i = 1; i <= tokens; i++)
        starts[i] += starts[i - 1];
    while (n-- > 0)
        slots[--starts[p[n].number]] = p[n].slot;
    return slots;
}

static void draft_write(struct lists_draft *d, unsigned field, struct writer *w)
{
    AUTO_FREE uint32_t *starts = mem_zalloc((d->tokens.n + 1) * sizeof *starts);
    uint16_t *slots = postings_sort(&d->postings, d->tokens.n, starts);
    struct new_token *tokens = tokens_sort(&d->tokens);
    uint8_t text[1 + WORD_MAX] = {field_letter(field)};

    for (const struct new_token *t = tokens; t < tokens + d->tokens.n; t++) {
        memcpy(text + 1, t->text.p, t->text.n);
        entry_write(w, slice_make(text, 1 + t->text.n), slots + starts[t->number],
                    starts[t->number + 1] - starts[t->number]);
    }
    mem_free(tokens);
    mem_free(slots);
    fts_vocabulary_close(&d->tokens);
    buf_close(&d->postings);
}

void lists_drafts_save(struct fts *f, const struct shard *s, struct lists_draft drafts[FTS_FIELDS], uint32_t first_slot)
{
    struct writer w = {.range = {(uint16_t)first_slot, (uint16_t)s->inverted}};
    AUTO(lists) l;

    lists_open(f, s, &l);
    w.chunk = l.n ? (l.runs[l.n - 1].at + l.runs[l.n - 1].n - 1) / FTS_CHUNK_BYTES + 1 : 0;
    buf_append_slice(&w.directory, buf_slice(&l.directory));
    for (unsigned field = 0; field < FTS_FIELDS; field++)
        draft_write(&drafts[field], field, &w);
    writer_finish(f, s, &w);
}

/* ---- merging ---- */

/* The cursors are at their first entries, in the order of their ranges. */
static void cursors_merge(struct lists *l, struct cursor *cursors, size_t n, struct writer *w)
{
    while (n > 0 && !l->f->error) {
        struct token least;
        size_t slots = 0, left = 0;
        for (size_t i = 0; i < n; i++)
            if (i == 0 || token_cmp(token_text(&cursors[i].token), token_text(&least)) < 0)
                token_set(&least, token_text(&cursors[i].token));
        for (size_t i = 0; i < n; i++) {
            bool has_it = token_cmp(token_text(&cursors[i].token), token_text(&least)) == 0;
            slots += has_it ? cursor_slots(l->f, &cursors[i], l->slots + slots) : 0;
            if ((!has_it || cursor_next(l->f, &cursors[i])) && left++ < i)
                cursors[left - 1] = cursors[i];
        }
        n = left;
        if (slots > 0)
            entry_write(w, token_text(&least), l->slots, slots);
    }
}

void lists_merge(struct fts *f, const struct shard *s)
{
    struct cursor cursors[SEGMENTS_MAX];
    struct buf chunks[SEGMENTS_MAX] = {0};
    struct writer w = {0};
    AUTO(lists) l;
    size_t n = 0, run = 0;

    lists_open(f, s, &l);
    for (; run < l.n && n < SEGMENTS_MAX && l.runs[l.n - 1].at < MERGE_BYTES_MAX; run = segment_end(&l, run), n++) {
        cursors[n] = cursor_of(&l, run, segment_end(&l, run) - 1, &chunks[n]);
        if (!cursor_next(f, &cursors[n]) || cursors[n].range.low < w.range.end)
            fts_fail(f, ERR_CORRUPT);
        w.range.end = cursors[n].range.end;
    }
    if (n > 1 && run == l.n) {
        cursors_merge(&l, cursors, n, &w);
        fts_blobs_delete(f, shard_blob(s, BLOB_LISTS), shard_blob(s, SHARD_BLOBS));
        writer_finish(f, s, &w);
    }
    while (n > 0)
        buf_close(&chunks[--n]);
}
