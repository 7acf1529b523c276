/* Replaces the body of a checked message with the one that a milter sent, at the pace of the ingest pipeline. The worker's
 * thread. */
#ifndef NODE_DELIVERY_BODY_SWAP_H
#define NODE_DELIVERY_BODY_SWAP_H

#include "node/transport/inbound/checks/new_body.h"
#include "protocol/backend_delivery.h"

/* Takes over `body`, replaces op->in and then completes the operation, never before the call returns. */
void body_swap(struct backend *b, struct backend_check *op, struct new_body *body);

#endif
