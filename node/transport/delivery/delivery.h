/* The recipient and mail check operations of protocol/backend_delivery.h, which documents them. On the worker's loop. */
#ifndef NODE_DELIVERY_DELIVERY_H
#define NODE_DELIVERY_DELIVERY_H

#include "node/core/runtime/worker_backend.h"
#include "protocol/backend_delivery.h"

void backend_recipient(struct backend *b, struct slice address, struct recipient *r);
bool backend_sender_suspended(struct backend *b, struct slice address);
bool backend_screen(struct backend *b, struct sender_screening *s);
void backend_list(struct backend *b, struct backend_list *op);
void backend_check(struct backend *b, struct backend_check *op);
bool backend_checks(struct backend *b, const char *client_address);

#endif
