/* Writes a shard's postings (lists.c), vocabularies and pairs. */
#include "node/mailbox/search/fts/internal.h"

#include <ctype.h>

enum {
    STEP_DOCUMENTS = 1024,
    STEP_BYTES = 4 << 20,
    FIELD_TOKENS_MAX = 32768, /* of one document */
    FIELD_CODES_MAX = 128,    /* words with digits; a table of numbers would swamp the vocabulary */
    VOCABULARY_MAX = 4 << 20, /* bytes for a field of a shard */
};

struct inversion {
    struct fts_vocabulary vocabularies[FTS_FIELDS];
    size_t stored[FTS_FIELDS]; /* their bytes in the database */
    struct pairs pairs;
    struct lists_draft drafts[FTS_FIELDS];
    uint16_t document;
};

/* ---- the tokenizer ---- */

static bool emit(struct inversion *inversion, unsigned field, struct slice text)
{
    return lists_draft_add(&inversion->drafts[field], text, inversion->pairs.slot);
}

/* Also adds it to the vocabulary. False: the field has had it before. */
static bool word_emit(struct inversion *inversion, unsigned field, struct slice word)
{
    const struct lists_draft *d = &inversion->drafts[field];
    uint32_t known = d->tokens.n;
    bool is_first = emit(inversion, field, word);

    if (d->tokens.n > known)
        fts_vocabulary_add(&inversion->vocabularies[field], word);
    return is_first;
}

static void gram_emit(struct inversion *inversion, unsigned field, const char *mark, struct slice gram)
{
    uint8_t token[1 + DIGITS_GRAM] = {(uint8_t)mark[0]};

    memcpy(token + 1, gram.p, gram.n);
    emit(inversion, field, slice_make(token, 1 + gram.n));
}

static bool is_code(const struct fts_token *t)
{
    for (size_t i = 0; t->kind == FTS_ASCII_WORD && i < t->text.n; i++)
        if (isdigit(t->text.p[i]))
            return true;
    return false;
}

struct field_counts {
    unsigned tokens, codes;
};

/* False: the field has exceeded a limit. */
static bool token_list(struct inversion *inversion, unsigned field, const struct fts_token *t, struct field_counts *n)
{
    struct fts_vocabulary *v = &inversion->vocabularies[field];

    if (t->kind == FTS_ASCII_WORD && t->text.n > FTS_ASCII_WORD_MAX) {
        emit(inversion, field, SLICE_LITERAL(MARK_NOISE));
    } else if (n->codes == FIELD_CODES_MAX && is_code(t)) {
        for (size_t at = 0; at < t->text.n; at++)
            gram_emit(inversion, field, MARK_CODE, slice_first(slice_from(t->text, at), CODE_GRAM));
    } else if (t->text.n > WORD_MAX || n->tokens == FIELD_TOKENS_MAX || buf_len(&v->packed) > VOCABULARY_MAX) {
        emit(inversion, field, SLICE_LITERAL(MARK_UNLISTED));
        return false;
    } else if (t->kind == FTS_BIGRAM || t->kind == FTS_SIGN) {
        emit(inversion, field, t->text);
        n->tokens++;
    } else if (word_emit(inversion, field, t->text)) {
        n->tokens++;
        n->codes += is_code(t);
    }
    return true;
}

static void field_tokenize(struct inversion *inversion, unsigned field, struct slice text)
{
    struct field_counts counts = {0};
    struct slice left = {0};
    struct fts_token t;
    uint64_t before = 0;

    for (bool is_listed = true; fts_token_next(&text, &t);) {
        is_listed = is_listed && token_list(inversion, field, &t, &counts);
        if (t.kind != FTS_ASCII_WORD || field == FTS_FIELD_HIDDEN)
            continue;
        uint64_t pair = left.n > 0 ? fts_pair(left, t.text) : 0;
        pairs_add(&inversion->pairs, pair);
        pairs_add(&inversion->pairs, fts_triple(before, pair));
        before = pair;
        left = t.text;
    }
}

/* For the index, a number goes on until the next letter, which includes all that the joined form (protocol/mime/typed.h) joins. */
static void numbers_tokenize(struct inversion *inversion, unsigned field, struct slice text)
{
    for (size_t at = 0; at < text.n; at++) {
        if (!isdigit(text.p[at]))
            continue;
        size_t from = at, groups = 1;
        while (++at < text.n && (isdigit(text.p[at]) || !fts_is_alphanumeric(text.p[at])))
            groups += isdigit(text.p[at]) && !isdigit(text.p[at - 1]);
        uint8_t gram[DIGITS_GRAM] = {0};
        for (; groups > 1 && from < at; from++) {
            if (!isdigit(text.p[from]))
                continue;
            memmove(gram, gram + 1, DIGITS_GRAM - 1);
            gram[DIGITS_GRAM - 1] = text.p[from];
            if (gram[0])
                gram_emit(inversion, field, MARK_DIGITS, slice_make(gram, DIGITS_GRAM));
        }
    }
}

static void document_tokenize(struct inversion *inversion, const struct slice fields[FTS_FIELDS])
{
    inversion->document++;
    for (unsigned i = 0; i < FTS_FIELDS; i++) {
        field_tokenize(inversion, i, fields[i]);
        if (i != FTS_FIELD_HIDDEN)
            numbers_tokenize(inversion, i, fields[i]);
    }
}

/* ---- the shard ---- */

static void vocabularies_load(struct fts *f, const struct shard *s, struct inversion *inversion)
{
    struct slice word;

    for (unsigned i = 0; i < FTS_FIELDS; i++) {
        AUTO_BUF packed = {};
        fts_compressed_get(f, shard_vocabulary(s, i), &packed);
        for (struct slice rest = buf_slice(&packed); fts_vocabulary_next(&rest, &word);)
            fts_vocabulary_add(&inversion->vocabularies[i], word);
        inversion->stored[i] = buf_len(&inversion->vocabularies[i].packed);
    }
}

static void vocabularies_save(struct fts *f, const struct shard *s, struct inversion *inversion)
{
    for (unsigned i = 0; i < FTS_FIELDS; i++) {
        struct fts_vocabulary *v = &inversion->vocabularies[i];
        if (buf_len(&v->packed) > inversion->stored[i])
            fts_compressed_put(f, shard_vocabulary(s, i), buf_slice(&v->packed));
        fts_vocabulary_close(v);
    }
}

void postings_extend(struct fts *f, struct shard *s)
{
    struct inversion inversion = {0};
    struct slice fields[FTS_FIELDS];

    uint32_t first = s->inverted;
    s->flags |= SHARD_HAS_GRAMS | SHARD_HAS_LISTS;
    vocabularies_load(f, s, &inversion);
    for (size_t bytes = 0; s->inverted < s->count && inversion.document < STEP_DOCUMENTS && bytes < STEP_BYTES;
         s->inverted++) {
        if (!shard_entry(s, s->inverted))
            continue;
        struct slice text = block_text(f, shard_place(s, s->inverted), fields);
        if (text.n == 0) {
            fts_fail(f, ERR_CORRUPT);
            break;
        }
        pairs_enter(f, s, &inversion.pairs, s->inverted);
        document_tokenize(&inversion, fields);
        bytes += text.n;
    }
    lists_drafts_save(f, s, inversion.drafts, first);
    vocabularies_save(f, s, &inversion);
    pairs_save(f, s, &inversion.pairs);
}

/* DROP TABLE would need the table's tokenizer, so its definition is deleted from the schema, and then its storage is dropped. */
static void fts5_table_drop(struct fts *f, long long id)
{
    fts_exec(f,
             "PRAGMA writable_schema = ON; DELETE FROM sqlite_schema WHERE name = 'postings%lld';"
             "PRAGMA writable_schema = RESET;"
             "DROP TABLE postings%lld_data; DROP TABLE postings%lld_idx; DROP TABLE postings%lld_config",
             id, id, id, id);
}

void postings_drop(struct fts *f, struct shard *s)
{
    if (shard_has_fts5_table(s))
        fts5_table_drop(f, s->id);
    fts_blobs_delete(f, shard_blob(s, BLOB_VOCABULARY), shard_blob(s, BLOB_OWNERS));
    fts_blobs_delete(f, shard_blob(s, BLOB_LINKS_VOCABULARY), shard_blob(s, SHARD_BLOBS));
    s->inverted = 0;
    s->flags &= ~(unsigned)(SHARD_FINISHED | SHARD_HAS_LISTS);
}
