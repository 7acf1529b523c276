/* Writes a shard's FTS5 table and vocabularies. The table has no content and no positions, and its row ids are slots. */
#include "node/mailbox/search/fts/internal.h"
#include "protocol/fts/vocabulary.h"
#include "protocol/mime/match.h"

enum {
    STEP_DOCUMENTS = 1024,
    STEP_BYTES = 4 << 20,
    MERGE_PAGES = 512,
    WORD_MAX = 128,           /* bytes */
    FIELD_TOKENS_MAX = 32768, /* of one document */
    VOCABULARY_MAX = 4 << 20, /* bytes for a field of a shard */
};

struct inversion {
    struct fts_vocabulary vocabularies[FTS_FIELDS];
    size_t stored[FTS_FIELDS]; /* their bytes in the database */
    uint16_t document;
};

/* ---- the tokenizer ---- */

typedef int token_callback(void *context, int flags, const char *token, int n, int start, int end);

struct sink {
    token_callback *callback;
    void *context;
    int code;
};

static void emit(struct sink *sink, unsigned field, struct slice text)
{
    uint8_t token[1 + WORD_MAX];

    token[0] = field_letter(field);
    memcpy(token + 1, text.p, text.n);
    if (sink->code == SQLITE_OK)
        sink->code = sink->callback(sink->context, 0, (const char *)token, (int)text.n + 1, 0, 0);
}

static void field_tokenize(struct inversion *inversion, unsigned field, struct slice text, struct sink *sink)
{
    struct fts_vocabulary *v = &inversion->vocabularies[field];
    struct fts_token t;

    for (unsigned n = 0; fts_token_next(&text, &t);) {
        if (t.kind == FTS_ASCII_WORD && t.text.n > FTS_ASCII_WORD_MAX) {
            emit(sink, field, SLICE_LITERAL(MARK_NOISE));
        } else if (t.text.n > WORD_MAX || n == FIELD_TOKENS_MAX || buf_len(&v->packed) > VOCABULARY_MAX) {
            emit(sink, field, SLICE_LITERAL(MARK_UNLISTED));
            return;
        } else if (t.kind == FTS_BIGRAM || t.kind == FTS_SIGN || fts_vocabulary_add(v, t.text, inversion->document)) {
            emit(sink, field, t.text);
            n++;
        }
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
    f->inversion->document++;
    for (unsigned i = 0; i < FTS_FIELDS; i++)
        field_tokenize(f->inversion, i, fields[i], &sink);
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
    static const uint8_t any = TEXT_BREAK;
    struct slice word;

    for (unsigned i = 0; i < FTS_FIELDS; i++) {
        struct buf packed = {0};
        fts_compressed_get(f, shard_blob(s, BLOB_VOCABULARY + i), &packed);
        for (struct slice rest = buf_slice(&packed); fts_vocabulary_find(&rest, slice_make(&any, 1), &word);)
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
            fts_compressed_put(f, shard_blob(s, BLOB_VOCABULARY + i), buf_slice(&v->packed));
        fts_vocabulary_close(v);
    }
}

void postings_extend(struct fts *f, struct shard *s)
{
    struct inversion inversion = {0};
    struct slice fields[FTS_FIELDS];

    if (s->inverted == 0)
        table_create(f, s);
    vocabularies_load(f, s, &inversion);
    f->inversion = &inversion;
    sqlite3_stmt *insert = fts_prepare(f, "INSERT INTO " POSTINGS "(rowid, text) VALUES(?, ?)", (long long)s->id);
    for (size_t bytes = 0; s->inverted < s->count && inversion.document < STEP_DOCUMENTS && bytes < STEP_BYTES;
         s->inverted++) {
        if (!shard_entry(s, s->inverted))
            continue;
        struct slice text = block_text(f, shard_place(s, s->inverted), fields);
        if (text.n == 0) {
            fts_fail(f, ERR_CORRUPT);
            break;
        }
        sqlite3_bind_int64(insert, 1, s->inverted);
        fts_run_with(f, insert, text);
        bytes += text.n;
    }
    sqlite3_finalize(insert);
    f->inversion = NULL;
    vocabularies_save(f, s, &inversion);
}

bool postings_merge(struct fts *f, const struct shard *s)
{
    sqlite3_int64 before = sqlite3_total_changes64(f->db);

    command(f, s, "merge", -MERGE_PAGES); /* negative: all segments into one */
    return sqlite3_total_changes64(f->db) - before > 1;
}

void postings_drop(struct fts *f, struct shard *s)
{
    if (s->inverted)
        fts_exec(f, "DROP TABLE " POSTINGS, (long long)s->id);
    fts_blobs_delete(f, shard_blob(s, BLOB_VOCABULARY), shard_blob(s, BLOB_VOCABULARY + FTS_FIELDS));
    s->inverted = 0;
}
