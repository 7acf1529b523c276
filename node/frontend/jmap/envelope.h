/* The Envelope of an EmailSubmission (RFC 8621 section 7): from JSON or from the message, and back to JSON. On the request's
 * coroutine. */
#ifndef NODE_JMAP_ENVELOPE_H
#define NODE_JMAP_ENVELOPE_H

#include "node/frontend/jmap/method.h"
#include "protocol/smtp/client.h"

enum { JMAP_DELAY_MAX_S = 366 * 24 * 3600 }; /* maxDelayedSend */

struct jmap_envelope {
    struct smtp_client_mail mail; /* in the call's arena. Each recipient is there once */
    int64_t send_ms;              /* the caller sets the present time; FUTURERELEASE makes it later */
    json_t *mail_from;            /* the Address. The caller frees these two */
    json_t *parameters;           /* of the recipients that have any, by address */
};

/* Reads the property "envelope" of a create; if it is null, the header. identity: its address. False: the change is refused. */
bool jmap_envelope_read(struct jmap_call *c, struct jmap_change *change, struct slice header, const char *identity,
                        struct jmap_envelope *e);
/* An address as MAIL or RCPT would have it, in the arena. NULL: it is not valid. */
const char *jmap_address_parse(struct arena *a, struct slice text);

#endif
