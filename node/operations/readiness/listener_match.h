/* Finds out whether this node's listeners can take the connections that a load balancer sends to the other nodes. A node cannot ask
 * the balancer what it sends. It trusts the configuration of most nodes, and what it has seen of connections from the addresses
 * that check its health. Nodes with equal listeners never have a fault, whatever their clients do. Any thread. */
#ifndef NODE_READINESS_LISTENER_MATCH_H
#define NODE_READINESS_LISTENER_MATCH_H

#include "node/frontend/listener/proxy_watch.h"
#include "node/operations/readiness/drift.h"

/* What suffers if this listener fails. */
unsigned listener_duties(const struct listener_config *l);

void listener_match_test(const struct node_configs *all, struct proxy_watch *watch, struct fault *fault);

/* The listener of `c` that gets the same clients as `model`, or NULL. A balancer goes by the port; where nodes share a machine,
 * the name decides. */
const struct config_listener *listener_counterpart(const struct config *c, const struct config_listener *model);
/* Whether it accepts a PROXY header from this address. l may be NULL. */
bool listener_takes_header_from(const struct config_listener *l, const char *balancer);

#endif
