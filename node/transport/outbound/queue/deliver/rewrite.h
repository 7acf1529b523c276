/* The route key rewrite=: gives forwards and automatic mail the senders that a smarthost accepts. The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_REWRITE_H
#define NODE_OUTBOUND_QUEUE_DELIVER_REWRITE_H

#include "node/transport/outbound/queue/deliver/attempt.h"
#include "node/transport/outbound/queue/deliver/body.h"

/* A message with a new header. All zero: it is sent as it is. */
struct rewritten {
    struct bytes *bytes; /* the new header, and what followed the old one in original->bytes */
    struct smtp_rest rest;
    struct queue_body *original;
};

/* The new address for From; empty if From stays. */
struct slice rewrite_author(const struct attempt *a, const struct route *r);
/* Replaces the content of w. It stays empty if From stays, or if the header is too long to be in memory. */
void rewrite_header(struct rewritten *w, const struct attempt *a, const struct route *r, struct queue_body *body);
/* Sets the envelope sender. Call it after rewrite_header and attempt_sender_rewrite. message: its beginning. */
void rewrite_envelope(const struct rewritten *w, struct attempt *a, const struct route *r, struct slice message);

#endif
