/* Sends message bodies to a paired cluster, ahead of the request that refers to them. Main loop.
 *
 * The receiver verifies each body, stores it as it does any new mail, and returns a receipt: its own authenticated statement that
 * this peer has sent these bytes. The sender passes the receipts along with its request, which any node can then check. Knowing a
 * hash therefore gives no access to a message. A receipt is valid for at least an hour. */
#ifndef NODE_PAIRING_BODIES_H
#define NODE_PAIRING_BODIES_H

#include "node/pairing/link.h"
#include "store/mirror.h"

#define PAIR_METHOD_BODIES "bodies.batch"
#define PAIR_METHOD_PIECE "bodies.piece"

enum {
    PAIR_RECEIPT_SIZE = BODY_HASH_SIZE + 40, /* the hash, then size, until_ms, voters and a MAC */
    PAIR_BATCH_BYTES = 4 << 20,              /* a larger body travels in pieces */
};

/* ---- the sender ---- */

struct pair_sender {
    struct frame *job;
    uint64_t cluster;
    struct slice domain; /* that is moving to that cluster, or has moved there from here */
    uint64_t rate;       /* bytes a second; 0: no limit */
    int64_t deadline_ms; /* on the steady clock; 0: none */
    /* Optional. Runs before each call and during pauses, and may take steps. Its error ends the call. */
    int (*poll)(struct pair_sender *sender);

    uint64_t sent_bytes, unpaced_bytes;
    int64_t paced_us, slept_us;
};
/* Calls the peer's leader, within the rate and the deadline. Appends the reply of a successful call. */
int pair_sender_call(struct pair_sender *sender, const char *method, struct slice request, struct buf *reply,
                     struct err_detail *e);
/* Reads at most MIRROR_PAGE_ITEMS bodies from wherever they are, sends them, and appends their receipts.
 * ERR_CORRUPT: this cluster has lost one. ERR_STALE: it no longer refers to one. */
int pair_bodies_send(struct pair_sender *sender, const struct mirror_body *bodies, size_t count, struct buf *receipts,
                     struct err_detail *e);

/* ---- the receiver ---- */

struct pair_receiver;
/* Adds the two methods. Free it after the loop has ended, before the blob log is closed. */
struct pair_receiver *pair_receiver_new(struct services *s);
/* Now and then: drops large bodies that their sender has abandoned. */
void pair_receiver_tick(struct pair_receiver *receiver);
void pair_receiver_free(struct pair_receiver **receiver);

struct pair_receipts {
    struct slice list; /* from the caller; set it, and zero the rest */
    uint64_t voters;   /* that have stored the bodies which were found */
    bool voters_differ;
};
/* Sets hash, size and until_ms of an initialized body, which then points into the list. False: there is no valid receipt.
 * Also for pair_job_work. */
bool pair_receipt_find(const struct pair_request *r, struct pair_receipts *receipts, const struct mirror_body *wanted,
                       Merlion__Body *body);
/* After frame_commit of the command. False: the voters have changed, and the peer must send the bodies again. */
bool pair_receipts_hold(const struct pair_request *r, const struct pair_receipts *receipts);

#endif
