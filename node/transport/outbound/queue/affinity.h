/* Node affinity for greylisted mail. A greylisting server knows a client by its address, so the node that was deferred should retry.
 * The others leave it a few seconds for that, and therefore need not know whether it is fit. The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_AFFINITY_H
#define NODE_OUTBOUND_QUEUE_AFFINITY_H

#include "store/queue.h"

/* Leases are granted in the order of due times. Returns how many legs of the destination, up to `most`, are due and come before
 * the first one that `node` must leave to another. */
unsigned affinity_leasable(struct store_view *v, struct slice destination, uint64_t node, int64_t now_ms,
                           unsigned most);

#endif
