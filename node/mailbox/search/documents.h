/* Makes the documents of the full-text index (protocol/fts/document.h) from stored mail, in the parser process. The indexer's thread. */
#ifndef NODE_SEARCH_DOCUMENTS_H
#define NODE_SEARCH_DOCUMENTS_H

#include "node/core/runtime/services.h"
#include "node/core/sandbox/parsers.h"
#include "protocol/read_hint.h"

struct document_source {
    struct services *services;
    uint64_t content;
    struct parser_job job; /* the caller sets account, mailbox and uid, for the log */
    struct read_hint hint;
    /* Set by document_source_open: */
    bool is_in_bucket; /* and not on this node */
    struct bytes *summary;
    struct blob_range piece;
    bool has_fetch_failed;
};
/* ERR_NOTFOUND: the content no longer exists. PARSER_REFUSED: it is blocked. Close it in any case. */
int document_source_open(struct document_source *d);
void document_source_close(struct document_source *d);

/* Both return as parsers_run does. ERR_NOTFOUND: the input cannot be read now. */
int document_of_message(struct document_source *d, struct buf *out);
/* Leaves `out` empty if the message has no attachments. */
int document_of_attachments(struct document_source *d, struct buf *out);

#endif
