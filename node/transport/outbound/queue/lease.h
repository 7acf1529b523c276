/* What is due is leased: destinations take turns, none gets more than its share, one command is under way. All nodes do
 * this at once; a small random delay keeps them from wanting the same legs. The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_LEASE_H
#define NODE_OUTBOUND_QUEUE_LEASE_H

#include "node/transport/outbound/queue/dispatch.h"

struct leases {
    struct ground *ground;
    struct dispatch *dispatch;
    uv_timer_t timer;
    bool armed;
    int64_t next_due_ms, not_before_ms; /* ground_time_ms; steady */
    int64_t look_ms;                    /* where the last look ended, as there was too much: due time, name */
    char *look_name;                    /* NULL: it saw all that is due */
    struct queue_command command;
    struct lease_want *wants; /* of the command under way */
    unsigned want_n;
};

void leases_open(struct leases *x, struct dispatch *d);      /* is told by d when there is room */
void leases_close(struct leases *x);                         /* closes its handle, frees what it has */
void leases_look_soon(struct leases *x, unsigned spread_ms); /* for due legs, after 0 – spread_ms */

#endif
