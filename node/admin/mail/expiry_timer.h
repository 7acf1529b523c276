/* Runs the operation `expire run` on the leader: when a node becomes the leader, and then once an hour. Main loop. */
#ifndef NODE_ADMIN_EXPIRY_TIMER_H
#define NODE_ADMIN_EXPIRY_TIMER_H

#include "node/admin/admin.h"

struct expiry_timer;
/* host must stay valid until the loop ends. */
struct expiry_timer *expiry_timer_start(const struct admin_host *host);
/* Before the low-priority pool and replication end. A run in progress stops at its next step. NULL is allowed. */
void expiry_timer_stop(struct expiry_timer **t);

#endif
