/* Direct mail: one attempt to deliver a message of the node's own to one remote address, bypassing the queue, and so without a
 * quorum. It has the null sender, and is routed and signed like a bounce. Rate limits and draining do not hold it up, and
 * retries are the caller's. The queue's thread, except direct_submit. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_DIRECT_H
#define NODE_OUTBOUND_QUEUE_DELIVER_DIRECT_H

#include "base/err.h"
#include "base/list.h"
#include "base/mem.h"
#include "base/task.h"

struct deliveries;

/* The caller's, with its recipient and message, until task.run. */
struct direct_mail {
    struct task task; /* runs at home, once */
    struct task_queue *home;
    const char *recipient;
    struct bytes *message;
    struct err_detail error; /* result; empty: the next server has accepted the message */

    /* Private. */
    struct task start;
    struct deliveries *all;
    struct delivery *delivery;
    struct list link;
    int64_t deadline_ms;
};

void direct_submit(struct deliveries *all, struct direct_mail *m);
/* Cuts the attempts that are overdue, or all if the node is stopping. */
void direct_tick(struct deliveries *all, bool stopping);

#endif
