/* How much mail may leave in a time, by an operator's word: by a route (rate=), and from an address that is new to others (queue.warmup).
 * Counted over the whole cluster. What is too much stays where it is in the queue, and the node that leases looks past it. The queue's
 * thread. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_CAPS_H
#define NODE_OUTBOUND_QUEUE_DELIVER_CAPS_H

#include "node/transport/outbound/queue/deliver/ground.h"
#include "node/core/cluster/debts.h"

enum { CAPS_LATE_MS = 10 * 60 * 1000 }; /* so late by a cap, mail is worth an administrator's look */

/* Those of a message. Stays where it is, as it points into itself. */
struct caps {
    struct price prices[3];
    struct payment payments[3];
    unsigned n;
    bool paid;
};
/* source: the node's hostname, or the address that it goes out from; NULL: not known yet. other: one of the other family that it may use. */
void caps_find(struct caps *c, const struct ground *g, const struct route *r, const char *source, const char *other);
/* So many messages may go now; and when it is none, the next one in *wait_ms_r. */
uint64_t caps_left(const struct caps *c, const struct ground *g, int64_t *wait_ms_r);
/* One more goes, if it may. */
bool caps_take(struct caps *c, const struct ground *g);
void caps_back(struct caps *c, const struct ground *g); /* it did not; harmless when nothing was taken */

/* Mail for there was due at due_ms, and waits for nothing but its caps: the administrator hears of it when that is long ago. */
void caps_hold(struct ground *g, struct slice destination, int64_t due_ms);
bool caps_hold_long(const struct ground *g); /* any thread */

#endif
