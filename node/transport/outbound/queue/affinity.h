/* Node affinity for greylisted mail. A greylisting server knows a client by its address, so the node that was deferred should retry.
 * The others leave it a few seconds for that, and therefore need not know whether it is fit. Mail of a pool is likewise left to
 * the nodes that have its addresses. The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_AFFINITY_H
#define NODE_OUTBOUND_QUEUE_AFFINITY_H

#include "node/transport/outbound/queue/deliver/ground.h"

/* Leases are granted in the order of due times. Returns how many legs of the destination, up to `most`, are due and come before
 * the first one that this node must leave to another. */
unsigned affinity_leasable(struct ground *g, struct store_view *v, struct slice destination, int64_t now_ms,
                           unsigned most);

#endif
