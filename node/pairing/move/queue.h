/* Runs the queue handover (store/queue_handover.h) between the leaders of two paired clusters. Main loop. */
#ifndef NODE_MOVE_QUEUE_H
#define NODE_MOVE_QUEUE_H

#include "node/core/background/job.h"
#include "node/pairing/link.h"

/* Request: a packed merlion.QueueHandover with its length, then the receipts of its bodies. Reply: the handover's receipt. */
#define QUEUE_HANDOVER_METHOD "queue.handover"
pair_handler queue_handover_serve;

/* Initially all zero. It must outlive the loop. */
struct queue_handover {
    unsigned passes; /* in a row that had work */
    int64_t next_ms; /* steady */
};
int queue_handover_run(struct background_job *job); /* the leader's job, with that state */

#endif
