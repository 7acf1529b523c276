/* Collects this node's evidence about senders (node/transport/outbound/evidence.h), writes it, and stops those that it convicts.
 *
 * Evidence comes too late if a thousand recipients are asked for at once. So an account starts slowly, as in TCP: only a window of its
 * recipients can be without a reply, or rejected and not written yet. Other replies widen the window until it is gone.
 * The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_SENDERS_H
#define NODE_OUTBOUND_QUEUE_DELIVER_SENDERS_H

#include "base/hash_table.h"
#include "base/list.h"
#include "node/core/runtime/proposal.h"
#include "node/transport/outbound/queue/deliver/rcpt_batch.h"

struct senders {
    struct ground *ground;
    struct hash_table accounts; /* those with news, or with a share */
    struct list waiting;        /* shares */
    uv_timer_t timer;
    struct proposal proposal;
    int64_t retry_ms; /* steady: no write before then */
    bool is_writing, is_in_upkeep;
};

/* A delivery's part of its account's window. The owner sets `resume`, and initializes `link`. */
struct sender_share {
    struct list link;
    void (*resume)(struct sender_share *share);
    struct sender *sender;
    size_t recipients;
    bool mostly_failed; /* its last transaction */
};

enum share_verdict : uint8_t {
    SENDER_MAY_SEND,
    SENDER_WAITS,  /* ask again when the share is resumed */
    SENDER_PAUSED, /* it is stopped, its window does not move, or its other mail goes first: back to the queue */
};

bool senders_is_submitted(const struct attempt *a); /* only such mail is evidence for or against its account */
void senders_open(struct senders *all, struct ground *g);
void senders_close(struct senders *all); /* after all shares have ended */
void senders_tick(struct senders *all);

/* Whether its sender was SENDER_PAUSED a moment ago, so that a connection would be in vain. */
bool senders_is_paused(const struct senders *all, const struct attempt *a);
/* After rcpt_batch_next. It may give the transaction other and fewer recipients. */
enum share_verdict senders_admit(struct senders *all, struct sender_share *share, struct rcpt_batch *b);
/* Before rcpt_batch_answered. Ends the share. */
void senders_answered(struct sender_share *share, const struct rcpt_batch *b);
void sender_share_end(struct sender_share *share); /* harmless when repeated */
/* Counts the attempt's final outcomes. */
void senders_settled(struct senders *all, const struct attempt *a);

/* As queue_complaint. Any thread. */
void senders_complaint(struct senders *all, uint64_t account, struct slice complainant, int64_t submitted_ms);
/* Runs stop_upkeep, unless its last work is under way. Returns whether it found work. */
bool senders_upkeep(struct senders *all);

#endif
