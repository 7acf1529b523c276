/* The body of a new Email, repaired as APPEND repairs it (docs/guide/message-repair.md). On the request's coroutine. */
#ifndef NODE_JMAP_INCOMING_H
#define NODE_JMAP_INCOMING_H

#include "node/frontend/jmap/blob.h"
#include "protocol/mime/repair.h"

/* It must stay in place from jmap_incoming_begin to jmap_incoming_close. */
struct jmap_incoming {
    struct jmap_body body;
    struct mime_binary_scanner *scanner;
    struct mime_repair repair;
    struct buf repaired;
};
/* flags: enum mime_repair_flags. Returns as jmap_body_begin does. Close the message in either case. */
int jmap_incoming_begin(struct jmap_call *c, unsigned flags, struct jmap_incoming *m_r);
/* As jmap_body_feed; also false if the call has failed. message: a struct jmap_incoming. */
bool jmap_incoming_feed(void *message, struct slice bytes);
/* converts: binary parts are stored as base64. Returns 0, and m->body is complete; ERR_TOOBIG; or ERR_INVALID if binary content
 * cannot be converted. */
int jmap_incoming_end(struct jmap_incoming *m, bool converts);
void jmap_incoming_close(struct jmap_incoming *m);

/* What a blob would be as a message. */
struct jmap_survey {
    bool is_message; /* it begins with a header field */
    bool has_nul;
    bool needs_repair;
    bool has_received; /* its first Received field has a date: */
    int64_t received_ms;
};
/* Reads the whole blob. Returns as jmap_blob_read does. */
int jmap_blob_survey(struct jmap_call *c, const struct jmap_blob *blob, struct jmap_survey *survey_r);

#endif
