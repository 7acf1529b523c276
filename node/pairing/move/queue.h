/* Runs the queue handover (store/queue_handover.h) between the leaders of two paired clusters. Main loop. */
#ifndef NODE_MOVE_QUEUE_H
#define NODE_MOVE_QUEUE_H

#include "node/pairing/link.h"

/* Request: a packed merlion.QueueHandover with its length, then the receipts of its bodies. Reply: the handover's receipt. */
#define QUEUE_HANDOVER_METHOD "queue.handover"
pair_handler queue_handover_serve;

/* Initially all zero. It must outlive the loop. */
struct queue_handover {
    bool is_running;
    unsigned passes; /* in a row that had work */
    int64_t next_ms; /* steady */
    uint64_t term;
};
/* A few times a second. */
void queue_handover_tick(struct queue_handover *h, struct services *s, const struct replication_now *now);

#endif
