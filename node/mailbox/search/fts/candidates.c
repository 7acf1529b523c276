/* Finds the documents of a shard that can match a term, by expanding its pieces over the vocabularies and looking up their postings. */
#include "node/mailbox/search/fts/internal.h"

enum { LOOKUP_COST = 8 };  /* in documents that can be scanned in the same time */
enum { LOOKUPS_MIN = 16 }; /* scattered documents cost a block each */
enum { GRAMS_MAX = 8 };    /* that are looked up for a piece */

struct finder {
    struct fts *f;
    const struct shard *shard;
    const struct fts_pattern *pattern;
    const struct fts_pieces *pieces; /* being looked up */
    struct candidates *result;
    struct lists lists;
    struct buf query, vocabulary;
    bool is_probed;
};

static size_t set_count(const struct slot_set *s)
{
    size_t n = 0;
    for (unsigned i = 0; i < SLOT_SET_WORDS; i++)
        n += (size_t)__builtin_popcountll(s->words[i]);
    return n;
}

static void set_unite(struct slot_set *s, const struct slot_set *other)
{
    for (unsigned i = 0; i < SLOT_SET_WORDS; i++)
        s->words[i] |= other->words[i];
}

static void set_intersect(struct slot_set *s, const struct slot_set *other)
{
    for (unsigned i = 0; i < SLOT_SET_WORDS; i++)
        s->words[i] &= other->words[i];
}

static void set_add_range(struct slot_set *s, uint32_t from, uint32_t end)
{
    for (uint32_t slot = from; slot < end; slot++)
        slot_set_add(s, slot);
}

static void token_find(struct finder *x, unsigned field, struct slice token, bool is_prefix, struct slot_set *out)
{
    buf_truncate(&x->query, 0);
    buf_append_byte(&x->query, field_letter(field));
    buf_append_slice(&x->query, token);
    lists_find(&x->lists, buf_slice(&x->query), is_prefix, out);
}

/* Adds the documents with a token that contains the piece. False: that takes more than `limit` lookups, and nothing is added. */
static bool piece_expand(struct finder *x, unsigned field, const struct fts_piece *piece, size_t limit,
                         struct slot_set *out)
{
    struct slice word;
    size_t n = 0;

    if (piece->kind == FTS_BIGRAM || piece->kind == FTS_SIGN) {
        token_find(x, field, piece->text, piece->kind == FTS_SIGN, out);
        return true;
    }
    buf_truncate(&x->vocabulary, 0);
    fts_compressed_get(x->f, shard_vocabulary(x->shard, field), &x->vocabulary);
    for (struct slice rest = buf_slice(&x->vocabulary); fts_vocabulary_find(&rest, piece->anchored, &word);)
        if (++n > limit)
            return false;
    for (struct slice rest = buf_slice(&x->vocabulary); n > 0 && fts_vocabulary_find(&rest, piece->anchored, &word);
         n--)
        token_find(x, field, word, false, out);
    return true;
}

/* Adds the documents that have all grams of the text, or a gram that begins with it. */
static void grams_find(struct finder *x, unsigned field, const char *mark, size_t length, struct slice text,
                       struct slot_set *out)
{
    struct slot_set all;
    uint8_t token[1 + DIGITS_GRAM] = {(uint8_t)mark[0]};
    size_t n = text.n < length ? text.n : length;

    memset(&all, 0xff, sizeof all);
    for (size_t at = 0; at + n <= text.n && at < GRAMS_MAX && set_count(&all) > 0; at++) {
        struct slot_set found = {0};
        memcpy(token + 1, text.p + at, n);
        token_find(x, field, slice_make(token, 1 + n), n < length, &found);
        set_intersect(&all, &found);
    }
    set_unite(out, &all);
}

static void noise_probe(struct finder *x)
{
    if (!x->is_probed)
        matrix_probe(x->f, x->shard, x->pieces, x->result->noise);
    x->is_probed = true;
}

/* Adds the documents that may have a piece in the noise of the field. */
static void noise_find(struct finder *x, unsigned field, unsigned piece, struct slot_set *out)
{
    struct slot_set noisy = {0};

    if (field == FTS_FIELD_HIDDEN && x->pattern->skips_noise)
        return;
    if (field == FTS_FIELD_HIDDEN && x->pieces->is_whole)
        out = &x->result->in_header; /* their text would tell no more */
    if (field == FTS_FIELD_HIDDEN)
        memset(&noisy, 0xff, sizeof noisy);
    else
        token_find(x, field, SLICE_LITERAL(MARK_NOISE), false, &noisy);
    if (set_count(&noisy) == 0)
        return;
    noise_probe(x);
    set_intersect(&noisy, &x->result->noise[piece]);
    set_unite(out, &noisy);
}

/* Adds the documents that may have a piece in the field. */
static void piece_find(struct finder *x, unsigned field, unsigned number, size_t limit, struct slot_set *out)
{
    const struct fts_piece *piece = &x->pieces->at[number];
    bool is_certain = x->pieces->is_whole && x->pattern->deciding >> field & 1;

    if (!piece_expand(x, field, piece, limit, is_certain ? &x->result->certain : out))
        memset(out, 0xff, sizeof *out);
    token_find(x, field, SLICE_LITERAL(MARK_UNLISTED), false, out);
    if (piece->kind == FTS_ASCII_WORD)
        grams_find(x, field, MARK_CODE, CODE_GRAM, piece->text, out);
    if (piece->is_number)
        grams_find(x, field, MARK_DIGITS, DIGITS_GRAM, piece->text, out);
    if (piece->may_be_noise)
        noise_find(x, field, number, out);
}

/* Adds those of `left` that may have every piece in these fields. */
static void fields_search(struct finder *x, unsigned fields, struct slot_set *left)
{
    for (unsigned piece = 0; piece < x->pieces->n && set_count(left) > 1; piece++) {
        struct slot_set found = {0};
        for (unsigned field = 0; field < FTS_FIELDS; field++)
            if (fields >> field & 1)
                piece_find(x, field, piece, LOOKUPS_MIN + set_count(left) / LOOKUP_COST, &found);
        set_intersect(left, &found);
    }
    set_unite(&x->result->possible, left);
}

void candidates_find(struct fts *f, const struct shard *s, const struct fts_pattern *p, bool defers,
                     struct candidates *c_r)
{
    struct finder x = {.f = f, .shard = s, .pattern = p, .pieces = &p->pieces, .result = c_r};
    struct slot_set inverted = {0};

    memset(c_r, 0, sizeof *c_r);
    const uint32_t listed = s->flags & SHARD_HAS_LISTS ? s->inverted : 0;
    set_add_range(&c_r->possible, listed, s->count);
    if (listed > 0)
        lists_open(f, s, &x.lists);
    if (!f->error)
        set_add_range(&inverted, 0, listed);
    if (p->deciding) {
        struct slot_set left = inverted;
        bool has_pairs = listed > 0 && p->pair_n > 0;
        if (has_pairs)
            pairs_filter(f, s, p, &left);
        /* A phrase that most groups have fills a page sooner than its words are looked up. */
        if (defers && has_pairs && set_count(&left) > s->inverted * 3 / 4)
            set_unite(&c_r->possible, &left);
        else
            fields_search(&x, p->deciding & ~(1U << FTS_FIELD_HIDDEN), &left);
    }
    if (p->hinting) {
        memset(c_r->noise, 0, sizeof c_r->noise);
        x.pieces = &p->hints;
        x.is_probed = false;
        if (!p->skips_noise)
            noise_probe(&x);
        fields_search(&x, p->hinting, &inverted);
    }
    lists_close(&x.lists);
    buf_close(&x.query);
    buf_close(&x.vocabulary);
}
