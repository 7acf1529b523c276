/* Splits the recipients of an attempt into SMTP transactions, and decides from each one's replies which recipients are
 * finished, which go into the next transaction, and which go to the next host. No I/O; the queue's thread.
 *
 *   host ─► next ─► (transaction) ─► answered ─► next … or host … or finish */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_RCPT_BATCH_H
#define NODE_OUTBOUND_QUEUE_DELIVER_RCPT_BATCH_H

#include "node/transport/outbound/queue/deliver/attempt.h"

enum { BATCH_MAX = 100 }; /* recipients that every server must accept (RFC 5321 4.5.3.1.8) */

enum rcpt_batch_step {
    BATCH_DONE,      /* every recipient has its outcome */
    BATCH_MORE,      /* another transaction on the same connection */
    BATCH_RECONNECT, /* another transaction on a new connection to the same address */
    BATCH_NEXT_HOST, /* what is left may succeed at another address */
    BATCH_THROTTLED, /* the destination wants no more for now: see `busy` */
};

struct rcpt_batch {
    struct attempt *attempt; /* its arena has all memory */
    uint8_t *states;         /* of the attempt's recipients */
    size_t limit;            /* recipients in a transaction with the present host */
    struct smtp_client_mail mail;
    size_t *members; /* positions of mail.recipients in the attempt */
    struct smtp_client_recipient *recipients;
    bool sent;                /* some recipient is delivered */
    bool source_refused;      /* by the present host */
    bool repeated;            /* the last transaction is repeated on a new connection */
    struct smtp_outcome busy; /* the last refusal that counts towards a pause; code 0: none */
};

void rcpt_batch_init(struct rcpt_batch *b, struct attempt *a); /* after attempt_load */
void rcpt_batch_host(struct rcpt_batch *b); /* a new address: all unfinished recipients are offered there */
/* The attempt's mail with the recipients of the next transaction; valid until rcpt_batch_answered. */
struct smtp_client_mail *rcpt_batch_next(struct rcpt_batch *b);
/* Replaces that transaction's recipients by `count` of all that are pending, which must be no more than it had. They are picked
 * by hash, so their replies are a fair sample of a list that is sorted in any way. */
void rcpt_batch_sample(struct rcpt_batch *b, size_t count);
/* Takes that transaction's outcomes. open: the connection can be used again. reused: it had carried mail before, so that
 * its end, or its recipient limit, says nothing about a new one. */
enum rcpt_batch_step rcpt_batch_answered(struct rcpt_batch *b, bool open, bool reused);
bool rcpt_batch_has_result(const struct rcpt_batch *b); /* some recipient is finished */
/* Ends the attempt early for the reason `why`, which becomes the outcome of unfinished recipients that have no more telling
 * one. */
void rcpt_batch_finish(struct rcpt_batch *b, const struct smtp_outcome *why);

#endif
