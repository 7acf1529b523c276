/* Items that begin leased to the node that takes them, without a lease command:
 *
 *   a worker: reserve_take ─► (Deliver is committed) ─► reserve_leased ──► the queue's thread: a view shows it ─► adopted
 *                                    └─ not, or not known: reserve_give
 *
 * Any thread for these three, the queue's for the rest. */
#ifndef NODE_OUTBOUND_QUEUE_RESERVE_H
#define NODE_OUTBOUND_QUEUE_RESERVE_H

#include "node/transport/outbound/queue/dispatch.h"
#include "node/transport/outbound/queue/reservation.h"

struct reserve {
    struct ground *ground;
    struct dispatch *dispatch;
    struct queue_bodies *bodies;
    uv_timer_t retry;
    struct list unseen; /* leased items that no view shows yet */
};

void reserve_open(struct reserve *r, struct dispatch *d);
void reserve_close(struct reserve *r); /* when ground->stopped; reservations may still be given back, or leased */

/* As queue_reserve, queue_unreserve and queue_leased in queue.h. */
struct queue_reservation *reserve_take(struct reserve *r, uint64_t account, const struct slice *destinations,
                                       unsigned n);
void reserve_give(struct reserve *r, struct queue_reservation **reservation);
void reserve_leased(struct reserve *r, struct queue_reservation **reservation, uint64_t item, uint64_t index,
                    struct bytes *body);

void reserve_tick(struct reserve *r);
bool reserve_is_over(const struct reserve *r); /* nothing waits to be seen */

#endif
