/* Touch with the cluster: whether what this node's views show of its leases is what the cluster knows.
 *
 * Words from the leader are not enough: a heartbeat may have lain in a socket, it comes without the entries that this
 * node has not got yet, and where packets are lost one way it comes though nobody hears this node. A linearizable read
 * that came through tells that the views from then on show every lease as it was when the read was asked for, and that
 * the leader heard this node after that: nobody takes it for dead, or voids its leases, within the time that a touch
 * counts. One read serves all deliveries that are under way. The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_TOUCH_H
#define NODE_OUTBOUND_QUEUE_DELIVER_TOUCH_H

#include "node/transport/outbound/queue/deliver/ground.h"

enum { TOUCH_MS = 700 }; /* it counts for so long: less than makes a silent member dead */

struct touch {
    struct ground *ground;
    void (*came)(struct touch *t); /* set by the owner: there is a new one */
    struct read_barrier read;      /* while `asking` */
    bool asking;
    int64_t asked_ms, ms; /* steady: of the last one, of the last one that came through */
};

/* Views opened now show this node's leases as they are, or were TOUCH_MS ago. False: not known; it is asked for, and
 * `came` is called when the answer is there. */
bool touch_is_recent(struct touch *t);

#endif
