/* Which leg a recipient belongs to. Pure. */
#ifndef NODE_OUTBOUND_QUEUE_PLAN_DESTINATION_H
#define NODE_OUTBOUND_QUEUE_PLAN_DESTINATION_H

#include "node/core/runtime/address.h"

/* With A-labels, in lower case. Returns out. */
const char *domain_canonical(struct slice domain, char out[ADDRESS_TEXT_MAX]);
/* The destination of an address (QueueLeg.destination): its domain with A-labels in lower case, or an address literal
 * as it is; "" without one. Returns out. */
const char *queue_destination(struct slice address, char out[ADDRESS_TEXT_MAX]);

#endif
