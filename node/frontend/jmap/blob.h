/* Reads blobs and writes new message bodies for JMAP methods (method.h), in bounded memory. On the request's coroutine. */
#ifndef NODE_JMAP_BLOB_H
#define NODE_JMAP_BLOB_H

#include "node/frontend/jmap/method.h"
#include "protocol/access_act.h"
#include "protocol/jmap/message.h"
#include "protocol/read_hint.h"

struct jmap_blob {
    struct jmap_blob_id id;
    struct store_blob body; /* of the whole body that the blob is, or is a part of */
};

/* Finds a blob that the user may read in an account: an upload of the user's, an Email, or a part of either. An Email is then
 * in the access record. */
bool jmap_blob_find(struct jmap_call *c, uint64_t account, struct slice id, struct jmap_blob *blob_r);
/* Adds an Email that the client is given, or has copied or sent, to the access record. */
void jmap_email_record(struct jmap_call *c, const struct store_email *e, enum access_act act);
/* The blob of an Email from the view. jmap_blob_id_narrow makes it a part's. */
struct jmap_blob jmap_blob_of_email(const struct store_email *e);
/* False: it is known only after decoding. */
bool jmap_blob_size(const struct jmap_blob *blob, uint64_t *size_r);

/* Passes the decoded bytes to `take` in pieces, until they end or it returns false. Waits for the disk, a peer or the bucket, and
 * keeps the view; `take` may wait, too. Returns 0; ERR_NOTFOUND if the body was deleted meanwhile; otherwise the call has failed. */
int jmap_blob_read(struct jmap_call *c, const struct jmap_blob *blob, bool (*take)(void *arg, struct slice piece),
                   void *arg);
/* The same for a reader that does not parse. Only this one reads a blocked message (base/crash.h), if nothing needs decoding. */
int jmap_blob_download(struct jmap_call *c, const struct jmap_blob *blob, bool (*take)(void *arg, struct slice piece),
                       void *arg);
/* Appends the first `max` bytes, or all if there are fewer. The caller reserves memory that it keeps for long. */
int jmap_blob_load(struct jmap_call *c, const struct jmap_blob *blob, size_t max, struct buf *out);
/* A blob that the user may read, as the source of an Email's properties. The caller sets its summary. */
struct jmap_message jmap_blob_message(struct jmap_call *c, const struct jmap_blob_id *id,
                                      const struct jmap_message_options *options);

/* What the reads of one Email tell the backend (protocol/read_hint.h). The caller sets the first three members, or leaves them NULL. */
struct jmap_reads {
    const json_t *ids;    /* the Emails that the call reads, in order */
    const json_t *wanted; /* the properties for which it reads; NULL: it needs every header field */
    const struct jmap_message_options *options; /* with `wanted` */
    struct jmap_call *call;
    const struct store_email *email;
    struct read_hint hint;
};
/* Applies to all reads of the call until jmap_reads_end. */
void jmap_reads_begin(struct jmap_reads *r, struct jmap_call *c, const struct store_email *e);
void jmap_reads_end(struct jmap_reads *r);

/* One read of a body, for a reader that chooses its own ranges. Sets get->op, and returns as jmap_blob_read does. With 0 there is at
 * least one byte, and the caller unrefs get->body. */
int jmap_piece_get(struct jmap_call *c, struct backend_body *get);

/* A new body. It must stay in place from jmap_body_begin to jmap_body_close. */
struct jmap_body {
    struct body_in *in; /* NULL once a write has it */
    uint64_t size;
    struct jmap_call *call;
    struct task room;
    bool is_full;
};
/* expected: its size, or 0 if that is unknown. Returns 0, ERR_NOSPACE or ERR_BUSY (backend_ops.admit). */
int jmap_body_begin(struct jmap_call *c, uint64_t expected, struct jmap_body *body_r);
/* Copies the bytes, and may wait. False: the body has grown beyond the message size limit, and is of no use. body: a struct
 * jmap_body, so that this can be the `take` of jmap_blob_read. */
bool jmap_body_feed(void *body, struct slice bytes);
/* Hands the body over, for write_message.in. */
struct body_in *jmap_body_take(struct jmap_body *body);
void jmap_body_close(struct jmap_body *body);

#endif
