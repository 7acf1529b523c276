/* Watches the load balancer that runs on this node ([balancer] address in maild.conf). Main thread. */
#ifndef NODE_READINESS_SHARED_ADDRESS_H
#define NODE_READINESS_SHARED_ADDRESS_H

#include "node/frontend/listener/proxy_watch.h"
#include "node/operations/readiness/drift.h"

/* Whether this machine has the first of the configuration's shared addresses now. */
bool shared_address_is_held(const struct config *c);

/* What is wrong with this node's load balancer, or NULL. checkers: the addresses that check the node's health. The text has no
 * addresses. It may be wrong for some seconds while the address moves. Pure. */
const char *shared_address_fault(const struct node_configs *all, const struct balancer_list *checkers);

#endif
