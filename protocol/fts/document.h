/* A document: what the full-text index keeps of a message. The parser process makes it. Pure; any thread.
 *
 *   flags 1 │ length 4, noise filter (noise.h) │ for each field: length 4, text; an empty last field is left out
 *
 * Text is folded as searches compare it (protocol/mime/match.h). TEXT_BREAK ends each value or part. */
#ifndef FTS_DOCUMENT_H
#define FTS_DOCUMENT_H

#include "protocol/mime/text.h"

enum {
    FTS_VERSION = 3, /* raise it when a message gives another document or other tokens, or the database changes */
    FTS_TEXT_MAX = 2 << 20, /* bytes of all fields; a document with more is FTS_TRUNCATED */
    FTS_DOCUMENT_MAX = FTS_TEXT_MAX + (128 << 10),
};

/* Identifies FTS_VERSION and the libraries that fold and decode text. */
uint64_t fts_mark(void);
uint64_t fts_mark_of(int version);

enum fts_field {
    FTS_FIELD_FROM, /* these five: as mime_summary_field gives them */
    FTS_FIELD_TO,
    FTS_FIELD_CC,
    FTS_FIELD_BCC,
    FTS_FIELD_SUBJECT,
    FTS_FIELD_SHOWN,  /* the same five as the header has them, and the names of attachments */
    FTS_FIELD_HIDDEN, /* the distinct words of the rest of the header, without noise */
    FTS_FIELD_BODY,
    FTS_FIELD_LINKS, /* the targets of links in HTML */
    FTS_FIELDS
};

enum { FTS_TRUNCATED = 1, FTS_HAS_ATTACHMENTS = 2, FTS_FLAGS = 3 };

struct fts_document {
    uint8_t flags;
    struct slice noise;
    struct slice text; /* all fields, for fts_fields_read */
};
/* These accept any input; false: it is malformed. The results point into it. */
bool fts_document_read(struct slice in, struct fts_document *document_r);
bool fts_fields_read(struct slice text, struct slice fields_r[FTS_FIELDS]);

/* Returns bytes of the message from `at` on, valid until the next call; those up to `end` are wanted. Empty: it cannot be read. */
typedef struct slice fts_read(void *arg, uint64_t at, uint64_t end);
/* Appends the document of a message of `size` bytes. False: `read` failed. */
bool fts_document_of_message(uint64_t size, struct slice summary, fts_read *read, void *arg, struct buf *out);
/* Appends the document of the text of a message's attachments. */
void fts_document_of_text(struct slice text, struct buf *out);
/* Appends a document that decides no search, for a message that cannot be parsed. */
void fts_document_of_unknown(struct buf *out);

#endif
