/* Shared by the files of this module. Errors are sticky: after the first, SQL does nothing and returns no rows. */
#ifndef NODE_SEARCH_FTS_INTERNAL_H
#define NODE_SEARCH_FTS_INTERNAL_H

#include "node/mailbox/search/fts/fts.h"
#include "protocol/fts/pattern.h"
#include "protocol/fts/slot_list.h"
#include "protocol/fts/vocabulary.h"

#include <sqlite3.h>
#include <zstd.h>

enum {
    FTS_PAGE_BYTES = 8192,
    FTS_CHUNK_BYTES = FTS_PAGE_BYTES - 64, /* a blob that fills a page */
    FTS_CHECKSUM_BYTES = 8,
    FTS_STATEMENTS_MAX = 32,
    FTS_FILE_VERSION = 1000 + FTS_VERSION, /* 0.7.0 wrote FTS_VERSION, and no shard with SHARD_HAS_LISTS */
    FTS_DICTIONARIES_MAX = 4,              /* that a handle keeps */
    WORD_MAX = 128,                        /* bytes */
    SHARD_SLOTS = FTS_SLOTS_MAX,
    SHARD_BYTES = 64 << 20, /* of documents, before compression */
};

enum {
    SHARD_FINISHED = 1,  /* full, inverted and merged */
    SHARD_HAS_LINKS = 2, /* without it, the shard is discarded */
    SHARD_HAS_GRAMS = 4, /* set with the next flag, and read only by 0.8.0 */
    SHARD_HAS_LISTS = 8, /* without it, the postings are an FTS5 table, and are built again */
    SHARD_HAS_DICTIONARY = 16,
};

/* A shard is a run of documents with its own postings, vocabularies and noise matrix. Neither a shard's id nor a slot is reused. */
struct shard {
    int64_t id;
    uint32_t count;    /* slots that have been used */
    uint32_t inverted; /* slots below this have postings */
    uint32_t sliced;   /* slots below this are in the noise matrix */
    uint32_t removed;  /* documents since the last purge */
    uint32_t bytes;
    unsigned flags;     /* in the column `finished` */
    struct buf entries; /* 8 bytes a slot: the key, and below it the document's flags; 0: removed */
};

enum { ENTRY_FLAG_BITS = 2 };

static inline int64_t fts_key(uint64_t content, enum fts_part part)
{
    return (int64_t)(content << 1 | part);
}

/* The row of a slot in the tables `blocks` and `filters`. */
static inline int64_t shard_place(const struct shard *s, uint32_t slot)
{
    return s->id * SHARD_SLOTS + slot;
}

static inline uint64_t shard_entry(const struct shard *s, uint32_t slot)
{
    return slot < s->count ? get_le64(s->entries.base + (size_t)slot * 8) : 0;
}

static inline bool shard_is_full(const struct shard *s)
{
    return s->count == SHARD_SLOTS || s->bytes >= SHARD_BYTES;
}

static inline bool shard_has_fts5_table(const struct shard *s)
{
    return s->inverted > 0 && !(s->flags & SHARD_HAS_LISTS);
}

/* A shard's rows in the table `blobs`; entries and vocabularies are compressed. Row 0 is the caller's state, and row -id
 * the dictionary of a shard. */
enum {
    BLOB_ENTRIES,
    BLOB_VOCABULARY,
    BLOB_OWNERS = BLOB_VOCABULARY + FTS_FIELD_LINKS,
    BLOB_MATRIX,
    BLOB_LINKS_VOCABULARY = 1 << 15,
    BLOB_PAIRS,
    BLOB_LIST_DIRECTORY = BLOB_PAIRS + 1024,
    BLOB_LISTS,
    SHARD_BLOBS = 1 << 16,
};

static inline int64_t shard_blob(const struct shard *s, size_t n)
{
    return s->id * SHARD_BLOBS + (int64_t)n;
}

static inline int64_t shard_vocabulary(const struct shard *s, unsigned field)
{
    return shard_blob(s, field == FTS_FIELD_LINKS ? BLOB_LINKS_VOCABULARY : BLOB_VOCABULARY + field);
}

enum { SLOT_SET_WORDS = SHARD_SLOTS / 64 };
struct slot_set {
    uint64_t words[SLOT_SET_WORDS];
};

static inline void slot_set_add(struct slot_set *s, uint64_t slot)
{
    s->words[slot / 64 % SLOT_SET_WORDS] |= (uint64_t)1 << slot % 64;
}

static inline bool slot_set_has(const struct slot_set *s, uint32_t slot)
{
    return s->words[slot / 64] >> slot % 64 & 1;
}

/* The block of text that was used last. */
struct block {
    int64_t first, end; /* places */
    struct buf texts;
    bool is_changed;
    uint64_t decompressed; /* bytes of all blocks so far */
};

struct fts {
    sqlite3 *db;
    int error;
    bool is_writing;
    bool inverts_early; /* for tests: the first batch is as small as the others */
    int found_version;  /* the file's user_version */
    struct {
        const char *sql;
        sqlite3_stmt *prepared;
    } statements[FTS_STATEMENTS_MAX];
    struct shard changed; /* saved at the commit, or when another is changed; id 0: none */
    struct block block;
    struct dictionary {
        uint64_t checksum;
        struct buf text;
    } dictionaries[FTS_DICTIONARIES_MAX]; /* by shard id */
    ZSTD_CCtx *compressor;
    ZSTD_DCtx *decompressor;
};

/* vfs.c */
const char *fts_vfs(void); /* registers it, and returns its name */

/* database.c */
void fts_fail(struct fts *f, int error);
bool fts_check(struct fts *f, int sqlite_code); /* whether there has been no error */
void fts_exec(struct fts *f, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* The cached statement for a string literal, with its first parameters bound. NULL after an error. */
sqlite3_stmt *fts_sql(struct fts *f, const char *sql, size_t n, const int64_t *numbers);
#define FTS_SQL(f, sql, ...)                                                                                           \
    fts_sql(f, sql, sizeof((int64_t[]){__VA_ARGS__}) / sizeof(int64_t), (int64_t[]){__VA_ARGS__})
bool fts_row(struct fts *f, sqlite3_stmt *s);       /* false: there are no more, and s is reset */
int64_t fts_number(struct fts *f, sqlite3_stmt *s); /* the first column of the first row, or 0 */
void fts_run_with(struct fts *f, sqlite3_stmt *s, struct slice last_parameter);
struct slice fts_column(sqlite3_stmt *s, int column);
void fts_blob_get(struct fts *f, int64_t id, struct buf *out); /* appends it, if it exists */
void fts_blob_put(struct fts *f, int64_t id, struct slice data);
void fts_blobs_delete(struct fts *f, int64_t from, int64_t end);
/* Bytes that are stored in chunks, from the blob `first` on. Returns n of them, in `chunks`; empty after an error. */
struct slice fts_chunks_get(struct fts *f, int64_t first, size_t at, size_t n, struct buf *chunks);
void fts_chunks_put(struct fts *f, int64_t first, struct slice data);
void fts_write_begin(struct fts *f);
void fts_read_begin(struct fts *f);
int fts_read_end(struct fts *f);

/* compress.c */
void fts_compress(struct fts *f, struct slice in, struct buf *out);
/* A slower and better compressor. The caller frees it with ZSTD_freeCCtx. */
ZSTD_CCtx *fts_compressor_new(struct slice dictionary);
void fts_compress_with(ZSTD_CCtx *compressor, struct slice in, struct buf *out);
void fts_decompress(struct fts *f, struct slice in, struct buf *out);
/* The same with the bytes that `out` has as the dictionary. */
void fts_decompress_after(struct fts *f, struct slice in, struct buf *out);
void fts_compressed_get(struct fts *f, int64_t id, struct buf *out); /* as fts_blob_get */
void fts_compressed_put(struct fts *f, int64_t id, struct slice data);

/* documents.c */
bool shard_load(struct fts *f, int64_t id, struct shard *s); /* reuses s->entries; false: it does not exist */
struct shard *shard_change(struct fts *f, int64_t id);
void shard_save(struct fts *f);

/* blocks.c */
/* A document's text, valid until the next of these calls. Empty: it was removed, or an error. */
struct slice block_text(struct fts *f, int64_t place, struct slice fields_r[FTS_FIELDS]);
void block_append(struct fts *f, int64_t place, struct slice text);
void block_erase(struct fts *f, int64_t place);
void block_save(struct fts *f);
void blocks_delete(struct fts *f, const struct shard *s); /* with their dictionary */
/* False for a shard whose text hardly compresses, such as base64. */
bool blocks_suit_dictionary(struct fts *f, const struct shard *s);
/* Makes a new dictionary of a full shard's text, and compresses its blocks with it. */
void blocks_recompress(struct fts *f, struct shard *s);

/* postings.c. A token is a letter for the field, followed by a token of its text or by one of these marks. */
#define MARK_NOISE "!"    /* the field has words that are only in the noise filter */
#define MARK_UNLISTED "?" /* it has tokens that exceeded a limit */
#define MARK_DIGITS "#"   /* before a gram of a number that is written in groups */
#define MARK_CODE "%" /* before a gram of a word with digits that is not listed; the last grams of a word are shorter */
enum { DIGITS_GRAM = 4, CODE_GRAM = 3 };
static inline uint8_t field_letter(unsigned field)
{
    return (uint8_t)('A' + field);
}
void postings_extend(struct fts *f, struct shard *s); /* inverts some more documents */
void postings_drop(struct fts *f, struct shard *s);

/* lists.c */
struct lists {
    struct fts *f;
    const struct shard *shard;
    struct run *runs;
    size_t n;
    struct buf directory, chunks;
    uint16_t slots[SHARD_SLOTS];
};
void lists_open(struct fts *f, const struct shard *s, struct lists *l_r); /* for one transaction */
void lists_close(struct lists *l);                                        /* all zero is fine */
void lists_find(struct lists *l, struct slice token, bool is_prefix, struct slot_set *out);
struct lists_draft { /* of one field; all zero at first */
    struct fts_vocabulary tokens;
    struct buf postings;
};
/* By ascending slot, without the letter of the field. False: the slot has it already. */
bool lists_draft_add(struct lists_draft *d, struct slice token, uint32_t slot);
/* Stores them as the segment from first_slot to s->inverted, and frees them. */
void lists_drafts_save(struct fts *f, const struct shard *s, struct lists_draft drafts[FTS_FIELDS],
                       uint32_t first_slot);
void lists_merge(struct fts *f, const struct shard *s);

/* pairs.c */
struct pairs { /* all zero at first */
    struct buf unit;
    uint32_t slot;
};
void pairs_enter(struct fts *f, const struct shard *s, struct pairs *p,
                 uint32_t slot); /* pairs_add is about this slot */
void pairs_add(struct pairs *p, uint64_t pair);
void pairs_save(struct fts *f, const struct shard *s, struct pairs *p); /* and frees it */
/* Removes inverted slots that lack a pair of the pattern. */
void pairs_filter(struct fts *f, const struct shard *s, const struct fts_pattern *p, struct slot_set *set);

/* matrix.c */
void matrix_rewrite(struct fts *f, struct shard *s); /* takes in new documents, and erases removed ones */
/* Adds the slots whose noise may contain each piece. */
void matrix_probe(struct fts *f, const struct shard *s, const struct fts_pieces *p,
                  struct slot_set sets[FTS_PIECES_MAX]);

/* candidates.c */
struct candidates {
    struct slot_set certain;
    struct slot_set possible;              /* of the others: their text decides */
    struct slot_set in_header;             /* of the rest: FTS_READ_HEADER */
    struct slot_set noise[FTS_PIECES_MAX]; /* of its hints, if the pattern has hinting fields */
};
/* defers: the caller will scan only the candidates that it needs. */
void candidates_find(struct fts *f, const struct shard *s, const struct fts_pattern *p, bool defers,
                     struct candidates *c_r);

#endif
