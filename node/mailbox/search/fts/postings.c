/* Writes a shard's postings and vocabularies. In a compact file the postings are those of lists.c. Otherwise they are an FTS5 table
 * without content or positions, whose row ids are slots. */
#include "node/mailbox/search/fts/internal.h"

#include <ctype.h>

enum {
    STEP_DOCUMENTS = 1024,
    STEP_BYTES = 4 << 20,
    MERGE_PAGES = 512,
    FIELD_TOKENS_MAX = 32768, /* of one document */
    FIELD_CODES_MAX = 128,    /* words with digits; a table of numbers would swamp the vocabulary */
    VOCABULARY_MAX = 4 << 20, /* bytes for a field of a shard */
};

struct inversion {
    struct fts_vocabulary vocabularies[FTS_FIELDS];
    size_t stored[FTS_FIELDS];   /* their bytes in the database */
    struct fts_vocabulary grams; /* only to emit each once for a document */
    struct pairs pairs;
    struct lists_draft drafts[FTS_FIELDS];
    uint16_t document;
};

/* ---- the tokenizer ---- */

typedef int token_callback(void *context, int flags, const char *token, int n, int start, int end);

struct sink {
    token_callback *callback; /* FTS5's; NULL: the context is the inversion */
    void *context;
    int code;
};

static void emit(struct sink *sink, unsigned field, struct slice text)
{
    struct inversion *inversion = sink->context;

    if (!sink->callback) {
        lists_draft_add(&inversion->drafts[field], text, inversion->pairs.slot);
        return;
    }
    uint8_t token[1 + WORD_MAX];
    token[0] = field_letter(field);
    memcpy(token + 1, text.p, text.n);
    if (sink->code == SQLITE_OK)
        sink->code = sink->callback(sink->context, 0, (const char *)token, (int)text.n + 1, 0, 0);
}

/* Also adds it to the vocabulary. False: the field has had it before. */
static bool word_emit(struct inversion *inversion, unsigned field, struct slice word, struct sink *sink)
{
    struct lists_draft *d = &inversion->drafts[field];
    uint32_t known = d->tokens.n;
    bool is_first = sink->callback ? fts_vocabulary_add(&inversion->vocabularies[field], word, inversion->document)
                                   : lists_draft_add(d, word, inversion->pairs.slot);

    if (is_first && sink->callback)
        emit(sink, field, word);
    if (d->tokens.n > known)
        fts_vocabulary_add(&inversion->vocabularies[field], word, 0);
    return is_first;
}

static void gram_emit(struct inversion *inversion, unsigned field, const char *mark, struct slice gram,
                      struct sink *sink)
{
    uint8_t token[2 + DIGITS_GRAM] = {field_letter(field), (uint8_t)mark[0]};

    memcpy(token + 2, gram.p, gram.n);
    if (!sink->callback || fts_vocabulary_add(&inversion->grams, slice_make(token, 2 + gram.n), inversion->document))
        emit(sink, field, slice_make(token + 1, 1 + gram.n));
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
static bool token_list(struct inversion *inversion, unsigned field, const struct fts_token *t, struct field_counts *n,
                       struct sink *sink)
{
    struct fts_vocabulary *v = &inversion->vocabularies[field];

    if (t->kind == FTS_ASCII_WORD && t->text.n > FTS_ASCII_WORD_MAX) {
        emit(sink, field, SLICE_LITERAL(MARK_NOISE));
    } else if (n->codes == FIELD_CODES_MAX && is_code(t)) {
        for (size_t at = 0; at < t->text.n; at++)
            gram_emit(inversion, field, MARK_CODE, slice_first(slice_from(t->text, at), CODE_GRAM), sink);
    } else if (t->text.n > WORD_MAX || n->tokens == FIELD_TOKENS_MAX || buf_len(&v->packed) > VOCABULARY_MAX) {
        emit(sink, field, SLICE_LITERAL(MARK_UNLISTED));
        return false;
    } else if (t->kind == FTS_BIGRAM || t->kind == FTS_SIGN) {
        emit(sink, field, t->text);
        n->tokens++;
    } else if (word_emit(inversion, field, t->text, sink)) {
        n->tokens++;
        n->codes += is_code(t);
    }
    return true;
}

static void field_tokenize(struct inversion *inversion, unsigned field, struct slice text, struct sink *sink)
{
    struct field_counts counts = {0};
    struct slice left = {0};
    struct fts_token t;
    uint64_t before = 0;

    for (bool is_listed = true; fts_token_next(&text, &t);) {
        is_listed = is_listed && token_list(inversion, field, &t, &counts, sink);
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
static void numbers_tokenize(struct inversion *inversion, unsigned field, struct slice text, struct sink *sink)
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
                gram_emit(inversion, field, MARK_DIGITS, slice_make(gram, DIGITS_GRAM), sink);
        }
    }
}

static void document_tokenize(struct inversion *inversion, const struct slice fields[FTS_FIELDS], struct sink *sink)
{
    inversion->document++;
    for (unsigned i = 0; i < FTS_FIELDS; i++) {
        field_tokenize(inversion, i, fields[i], sink);
        if (i != FTS_FIELD_HIDDEN)
            numbers_tokenize(inversion, i, fields[i], sink);
    }
}

/* A query is one token. A row is the text of a document. */
static int tokenize(Fts5Tokenizer *tokenizer, void *context, int flags, const char *text, int n,
                    token_callback *callback)
{
    const struct fts *f = (struct fts *)tokenizer;
    struct sink sink = {callback, context, SQLITE_OK};
    struct slice fields[FTS_FIELDS];

    if (flags & FTS5_TOKENIZE_QUERY)
        return callback(context, 0, text, n, 0, n);
    if (!f->inversion || !fts_fields_read(slice_make(text, (size_t)n), fields))
        return SQLITE_CORRUPT;
    document_tokenize(f->inversion, fields, &sink);
    return sink.code;
}

static int tokenizer_new(void *f, const char **args, int n, Fts5Tokenizer **tokenizer_r)
{
    (void)args;
    (void)n;
    *tokenizer_r = f;
    return SQLITE_OK;
}

static void tokenizer_free(Fts5Tokenizer *tokenizer)
{
    (void)tokenizer;
}

void postings_tokenizer_register(struct fts *f)
{
    fts5_tokenizer methods = {tokenizer_new, tokenizer_free, tokenize};
    fts5_api *api = NULL;
    sqlite3_stmt *s = fts_prepare(f, "SELECT fts5(?)");

    if (s)
        sqlite3_bind_pointer(s, 1, (void *)&api, "fts5_api_ptr", NULL);
    fts_row(f, s);
    sqlite3_finalize(s);
    fts_check(f, api ? api->xCreateTokenizer(api, "merlion", f, &methods, NULL) : SQLITE_MISUSE);
}

/* ---- the table ---- */

static void command(struct fts *f, const struct shard *s, const char *name, int value)
{
    long long id = s->id;
    fts_exec(f, "INSERT INTO " POSTINGS "(" POSTINGS ", rank) VALUES('%s', %d)", id, id, name, value);
}

static void table_create(struct fts *f, const struct shard *s)
{
    fts_exec(f,
             "CREATE VIRTUAL TABLE " POSTINGS
             " USING fts5(text, content='', detail=none, columnsize=0, tokenize=merlion)",
             (long long)s->id);
    command(f, s, "pgsz", FTS_PAGE_BYTES / 2 - 64);
    command(f, s, "automerge", 0); /* a shard has few segments, and postings_merge joins them once */
    command(f, s, "crisismerge", 1000);
    command(f, s, "hashsize", 16 << 20); /* bytes, so that a step writes one segment */
}

static void vocabularies_load(struct fts *f, const struct shard *s, struct inversion *inversion)
{
    struct slice word;

    for (unsigned i = 0; i < FTS_FIELDS; i++) {
        struct buf packed = {0};
        fts_compressed_get(f, shard_vocabulary(s, i), &packed);
        for (struct slice rest = buf_slice(&packed); fts_vocabulary_next(&rest, &word);)
            fts_vocabulary_add(&inversion->vocabularies[i], word, 0);
        inversion->stored[i] = buf_len(&inversion->vocabularies[i].packed);
        buf_close(&packed);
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
    if (first == 0)
        s->flags |= SHARD_HAS_GRAMS | (f->is_compact ? SHARD_IS_COMPACT : 0);
    bool has_lists = s->flags & SHARD_IS_COMPACT;
    if (first == 0 && !has_lists)
        table_create(f, s);
    vocabularies_load(f, s, &inversion);
    f->inversion = &inversion;
    sqlite3_stmt *insert =
        has_lists ? NULL : fts_prepare(f, "INSERT INTO " POSTINGS "(rowid, text) VALUES(?, ?)", (long long)s->id);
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
        if (has_lists) {
            document_tokenize(&inversion, fields, &(struct sink){.context = &inversion});
        } else {
            sqlite3_bind_int64(insert, 1, s->inverted);
            fts_run_with(f, insert, text);
        }
        bytes += text.n;
    }
    sqlite3_finalize(insert);
    f->inversion = NULL;
    if (has_lists)
        lists_drafts_save(f, s, inversion.drafts, first);
    vocabularies_save(f, s, &inversion);
    pairs_save(f, s, &inversion.pairs);
    fts_vocabulary_close(&inversion.grams);
}

bool postings_merge(struct fts *f, const struct shard *s)
{
    sqlite3_int64 before = sqlite3_total_changes64(f->db);

    if (s->flags & SHARD_IS_COMPACT) {
        lists_merge(f, s);
        return false;
    }
    command(f, s, "merge", -MERGE_PAGES); /* negative: all segments into one */
    return sqlite3_total_changes64(f->db) - before > 1;
}

void postings_drop(struct fts *f, struct shard *s)
{
    if (s->inverted && !(s->flags & SHARD_IS_COMPACT))
        fts_exec(f, "DROP TABLE " POSTINGS, (long long)s->id);
    fts_blobs_delete(f, shard_blob(s, BLOB_VOCABULARY), shard_blob(s, BLOB_OWNERS));
    fts_blobs_delete(f, shard_blob(s, BLOB_LINKS_VOCABULARY), shard_blob(s, SHARD_BLOBS));
    s->inverted = 0;
    s->flags &= ~(unsigned)(SHARD_FINISHED | SHARD_IS_COMPACT);
}
