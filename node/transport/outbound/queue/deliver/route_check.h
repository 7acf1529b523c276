/* A connection test: finds a destination's mail host as a delivery does, greets it, starts TLS, logs in and quits. It sends no
 * mail. The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_ROUTE_CHECK_H
#define NODE_OUTBOUND_QUEUE_DELIVER_ROUTE_CHECK_H

#include "node/transport/outbound/queue/deliver/delivery.h"
#include "node/transport/outbound/queue/deliver/target.h"

struct route_check {
    struct attempt attempt;
    struct target target; /* its route is valid at once */
    /* The result. */
    bool passed;
    int64_t tried_ms; /* steady: when its last connection began; 0: it made none */
    bool answered;    /* some host did, if only with a refusal */
    struct smtp_outcome failure;
    /* Private. */
    const struct pool *pool;
    struct queue_conn *conn;
    bool done;
};

/* The pool, which may be empty, selects the source address. The texts are copied. */
struct route_check *route_check_new(struct deliveries *all, const char *destination, const char *pool,
                                    const char *sender_route);
/* Call it about once a second. True when the result is there. */
bool route_check_poll(struct route_check *c);
void route_check_free(struct route_check **c); /* at any time; NULL is fine */

#endif
