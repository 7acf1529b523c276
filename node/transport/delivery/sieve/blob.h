/* A message that scripts read and that their actions store or send: the one that arrived, a copy with an edited header, or one
 * that an action generated. A large one is never in memory as a whole. One thread at a time; reading and building may wait for
 * the disk. */
#ifndef NODE_DELIVERY_SIEVE_BLOB_H
#define NODE_DELIVERY_SIEVE_BLOB_H

#include "node/transport/delivery/stage.h"
#include "protocol/mime/verdict.h"
#include "protocol/sieve/message.h"
#include "store/bodies.h"

/* All zero is an empty one. For the message that arrived, the caller sets the first group of members, and keeps record and
 * summary alive. */
struct sieve_blob {
    struct bytes *record;     /* the packed message, */
    struct blob_draft *draft; /* or a reference to its spool file, which the close drops */
    struct slice summary;
    uint64_t size;
    unsigned skip; /* bytes of Return-Path and X-Original-To at its start, which are not sent out */
    bool utf8, eight, binary;

    struct bytes *piece; /* read last */
    uint64_t piece_at;
    struct buf header;
    struct sieve_message *message;

    /* A new one consists of `front` and then of `source` from source_at on. */
    struct buf front;
    struct sieve_blob *source;
    uint64_t source_at;
    struct sender_verdict verdict; /* what is left of the source's */
    struct stage *stage;           /* not NULL until it is built */
    struct stage_result built;
};

/* Begin a new message, which sieve_blob_build completes. Both take over the buffer. */
void sieve_blob_init_generated(struct sieve_blob *b, struct buf *text, unsigned skip);
/* header: from sieve_view_header_write. The source has been parsed, and must outlive the build. */
void sieve_blob_init_edited(struct sieve_blob *b, struct sieve_blob *source, struct buf *header);
/* Packs one block; call it while b->stage is set. Returns 0, or an error of the disk. */
int sieve_blob_build(struct sieve_blob *b, struct blob_log *log);
void sieve_blob_close(struct sieve_blob *b);

/* Sets b->message, unless it is set. Returns 0, or an error of the disk. */
int sieve_blob_parse(struct sieve_blob *b);
struct sieve_reader sieve_blob_reader(struct sieve_blob *b);
/* Bytes of a message that arrived, from its record or its draft. `out` must be empty, and stays so after an error of the disk. */
void sieve_blob_range_read(struct bytes *record, struct blob_draft *draft, uint64_t at, uint64_t n, struct buf *out);

#endif
