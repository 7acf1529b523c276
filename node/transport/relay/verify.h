/* The backend operations for recipients at a domain's old server; see struct backend_delivery_ops. The session's worker. */
#ifndef NODE_RELAY_VERIFY_H
#define NODE_RELAY_VERIFY_H

#include "protocol/backend_delivery.h"

bool backend_at_old_server(struct backend *b, struct slice address);
void backend_verify(struct backend *b, struct backend_verify *op);

#endif
