/* Whether a node can reach the outside (docs/reference/self-tests.md). All members share one network, so none can witness that for
 * another. They compare their routes, and their connections to what the operator has configured. */
#ifndef NODE_BALANCERS_OUTSIDE_H
#define NODE_BALANCERS_OUTSIDE_H

#include "base/json.h"
#include "node/core/config/config.h"
#include "node/core/runtime/reach.h"

#define OUTSIDE_IPV4 "an IPv4 default route"
#define OUTSIDE_IPV6 "an IPv6 default route"
#define OUTSIDE_SHARED "a route for replies from the shared address"

/* Asks the kernel for the routes, which sends no packet, and returns all results with the cluster's times. A node that neither serves
 * clients nor sends mail has none. */
void outside_test(const struct config *c, int64_t clock_ms, struct reaches *own_r);
/* A new "outside" of its report (report.h). */
json_t *outside_describe(const struct reaches *own);
/* The name of what this node lacks while another has it, or "". reports: this node's first. before: the last answer. Pure. */
const char *outside_judge(const struct reaches *own, const json_t *reports, const char *before);

#endif
