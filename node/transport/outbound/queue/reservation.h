/* Room for the legs of one item that begins leased to the node that takes it: queue.h has the way it goes. */
#ifndef NODE_OUTBOUND_QUEUE_RESERVATION_H
#define NODE_OUTBOUND_QUEUE_RESERVATION_H

#include <stdint.h>

struct queue_reservation {
    uint64_t node, boot;
    int64_t until_ms; /* the three of Enqueue.lease */
};

#endif
