/* A user whose mail the filter refuses again and again: somebody else may have the password. The account sends nothing any more, on
 * all nodes at once, and its user and postmaster are told, each what he can do. */
#ifndef NODE_INBOUND_STOP_H
#define NODE_INBOUND_STOP_H

#include "node/core/runtime/worker_backend.h"
#include "protocol/backend_delivery.h"

/* After that check, the last of so many; and then ends it: a node that stops waits for its sessions' operations. */
void stop_sending(struct worker_backend *w, struct backend_check *last, unsigned refused_n);

#endif
