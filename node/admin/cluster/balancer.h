/* The load balancers in front of the nodes. Main thread. */
#ifndef NODE_ADMIN_CLUSTER_BALANCER_H
#define NODE_ADMIN_CLUSTER_BALANCER_H

#include "node/admin/admin.h"

/* For the result of a change of members or of their addresses: adds a note if separate load balancers must follow it. */
void balancer_note(const struct admin_call *c, json_t *data);

#endif
