/* Messages while they are delivered, in pieces: from the own blob log (on the compute pool, as the page may not be in memory),
 * else from a peer. A delivery holds its message's beginning, with the header, and one more piece, however large the message
 * and however slow the host. Envelope and signature go first and depend on all octets, so a large one is read twice.
 *
 *   queue_body_read ─► its beginning ─► (large: a look at all) ─► done ─► the client asks `rest` ─► a piece ─► more ─► …
 *
 * A message that must be converted for its host (conversion.h) is read three more times: to plan the conversion, to measure and hash
 * the result, and to send it. The result is never stored.
 *
 * The queue's thread, but what is said to be for any thread. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_BODY_H
#define NODE_OUTBOUND_QUEUE_DELIVER_BODY_H

#include "node/transport/outbound/queue/deliver/ground.h"
#include "protocol/dkim/dkim.h"
#include "protocol/smtp/client.h"

/* Of all deliveries. */
struct queue_bodies {
    struct ground *ground;
    _Atomic uint64_t read; /* bytes of those whose turn it is */
    _Atomic uint64_t kept; /* and of those that were handed over when they were taken */
};
void queue_bodies_init(struct queue_bodies *all, struct ground *g);
uint64_t queue_bodies_size(const struct queue_bodies *all); /* in memory. Any thread */
/* A reference to a message that was just taken, or NULL when it is large, or too much is kept. Any thread. */
struct bytes *queue_bodies_keep(struct queue_bodies *all, struct bytes *body);
void queue_bodies_drop(struct queue_bodies *all, struct bytes **body); /* a kept one, or NULL. Any thread */

enum queue_body_use { BODY_FOR_NOTICE /* its beginning is enough */, BODY_TO_SEND, BODY_TO_SIGN /* and to send */ };

/* Of one delivery, which embeds it. */
struct queue_body {
    struct bytes *bytes;          /* all of it, or its beginning; NULL: not yet, or it cannot be read */
    struct smtp_rest rest;        /* what follows; rest.n is 0 when nothing does */
    uint8_t dkim_hash[SIGN_HASH]; /* when something does, and it is to be signed */
    /* its own: */
    bool may_have_long_line;
    bool is_adapted, seven_bit;   /* queue_body_adapt has run, and for which host */
    bool stays_8bit;              /* it cannot be converted for that host */
    struct queue_body *converted; /* NULL, or without bytes: it goes out as it is stored */
    struct queue_body *stored;    /* of a converted one */
    struct queue_bodies *all;
    struct body_reader *reader; /* NULL: it was kept, or not read yet */
    void (*done)(struct queue_body *b, int status);
    void (*more)(struct queue_body *b, int status);
};
/* kept: from queue_bodies_keep, taken over, or NULL. more: what `rest` was asked for in vain is there now, or cannot be read. */
void queue_body_init(struct queue_body *b, struct queue_bodies *all, struct bytes *kept,
                     void (*more)(struct queue_body *b, int status));
/* While `bytes` is NULL. */
void queue_body_read(struct queue_body *b, const struct body_hash *hash, uint64_t size, enum queue_body_use use,
                     void (*done)(struct queue_body *b, int status));
/* When `bytes` is there. Prepares the message for a host; seven_bit: it has 8-bit bytes, and the host lacks 8BITMIME. */
enum queue_body_adapted {
    BODY_SAME,       /* what goes out is the same as before the call */
    BODY_CHANGED,    /* it is the stored message again */
    BODY_CONVERTING, /* done follows, as after queue_body_read */
};
enum queue_body_adapted queue_body_adapt(struct queue_body *b, const struct body_hash *hash, size_t skip,
                                         bool seven_bit, enum queue_body_use use,
                                         void (*done)(struct queue_body *b, int status));
/* What goes out: b, or its converted form. Valid until the next queue_body_adapt. */
struct queue_body *queue_body_outgoing(struct queue_body *b);
/* It was adapted for a 7-bit host, and all its content suits that host now. */
bool queue_body_is_7bit(const struct queue_body *b);
void queue_body_close(struct queue_body *b); /* not between queue_body_read and its done; `more` comes no more */

#endif
