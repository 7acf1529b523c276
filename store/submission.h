/* JMAP's EmailSubmission (RFC 8621 7) in the replicated state, from format 4 on. Pure.
 *
 * A submission is an object (store/email.h) whose value the state machine keeps up to date from the queue. A message that is to be
 * sent later is a queue item with QUEUE_DELAYED and one leg, which has the recipients as the client named them:
 *
 *   SubmissionDelay ─► "delayed:ACCOUNT" ─┬─ SubmissionCancel ─► gone
 *                                         └─ due: leased like any leg ─┬─ Deliver.submitted ─► mailboxes, and a new item
 *                                                                      └─ QueueOutcome: deferred, or failed with a bounce
 *
 * That Deliver takes its recipients out of the leg, and is refused if the item is canceled or one of them has left. A message is
 * therefore sent once, and never after a cancel. */
#ifndef STORE_SUBMISSION_H
#define STORE_SUBMISSION_H

#include "store/queue.h"

/* From this format on, delayed messages count against the quota, and apply sends none for a removed or locked account. */
enum { STORE_FORMAT_SCHEDULED = 5 };

#define DELAYED_PREFIX "delayed:"
enum {
    DELAYED_MAX = 1000,          /* messages of one account, */
    DELAYED_BYTES_MAX = 1 << 30, /* and their size */
    DELAYED_DESTINATION_SIZE = 32,
    SUBMISSION_REPLY_MAX = 256,
};

/* The numbers of both are stored. */
enum submission_undo { SUBMISSION_PENDING, SUBMISSION_FINAL, SUBMISSION_CANCELED };
enum submission_delivery {
    DELIVERY_UNSENT,
    DELIVERY_QUEUED,
    DELIVERY_STORED,    /* in the recipient's mailbox */
    DELIVERY_PASSED_ON, /* to another server, a list or a script */
    DELIVERY_FAILED,
    DELIVERY_CANCELED,
};

struct submission_recipient {
    struct slice address;
    enum submission_delivery delivery;
    struct slice reply; /* of the last attempt; may be empty */
};
struct submission {
    enum submission_undo undo;
    uint64_t item;        /* the one with QUEUE_DELAYED; 0: there was none */
    struct slice details; /* opaque */
    struct submission_recipient *recipients;
    size_t recipient_n;
};

/* Version byte, undo u8, item u64, details, count u32, and for each recipient: address, delivery u8, reply. */
void submission_write(struct buf *b, const struct submission *s);
/* The recipients are allocated in the arena; all slices point into the value. */
bool submission_read(struct slice value, struct arena *a, struct submission *s_r);

/* The slice points into text_r. */
struct slice delayed_destination(uint64_t account, char text_r[DELAYED_DESTINATION_SIZE]);
/* The size of the account's delayed messages. */
uint64_t store_delayed_bytes(struct store_view *v, uint64_t account);
static inline bool destination_is_delayed(struct slice destination)
{
    return slice_istarts(destination, SLICE_LITERAL(DELAYED_PREFIX));
}

#endif
