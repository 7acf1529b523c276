/* Sends a message for a JMAP user, through a submission session (protocol/smtp/submit.h). On the request's coroutine. */
#ifndef NODE_JMAP_SEND_H
#define NODE_JMAP_SEND_H

#include "node/frontend/jmap/blob.h"
#include "protocol/smtp/submit.h"

struct jmap_sending {
    struct smtp_submit smtp; /* the caller sets `mail` and the flags, and reads the results */
    struct jmap_blob blob;
    struct slice header;              /* of a trial, which reads no more */
    const Merlion__ObjectSet *object; /* the new submission; or the delayed message: */
    uint64_t item;
    uint32_t attempt;

    /* Results. */
    int status;         /* of the write; 0 if there was none */
    uint64_t object_id; /* 0: it was not created */
    bool needs_parts;   /* as in struct mailstore_write */

    /* Private. */
    struct jmap_call *call;
    bool is_waiting;
};

/* True: the message was accepted. A new submission needs all its recipients; a delayed message goes to those that are accepted. */
bool jmap_send(struct jmap_call *c, struct jmap_sending *s);

#endif
