/* Judges the load balancers from all members' reports (report.h). Pure. The view is a JSON array of
 *
 *   {name,              of the node; of a separate load balancer, its address
 *    kind,              node | separate
 *    address,           from which it connects to the nodes
 *    shared_address,    [balancer] address of the node, or ""
 *    state,             works | fails | not-tested: the worst of its ways
 *    holds,             it has the shared address; null: unknown
 *    keepalived,        master | backup | starting | aside | fault | stopped | unknown
 *    uses, unused,      the names of ready nodes that get clients from it, and of those that do not
 *    cut_off,           its node cannot reach the outside (outside.h), so all its ways fail
 *    blocked_port,      the first on which the others cannot connect to its node, but can to another; or null
 *    cause, fix,        of its worst way, or of `unused`
 *    ways: [{address, family, port, service, state, witness, age_ms, cause, fix}]}
 *
 * A way's address is the one that clients use. witness and age_ms are null unless another node has tested it. A way that fails only
 * at the shared address, and not at the machine's own, also has "only_shared". One whose clients get to only one of several
 * ready nodes has its name in "only_node". */
#ifndef NODE_BALANCERS_VIEW_H
#define NODE_BALANCERS_VIEW_H

#include "node/operations/balancers/inventory.h"
#include "base/json.h"

#define WAY_WORKS "works"
#define WAY_FAILS "fails"
#define WAY_NOT_TESTED "not-tested"
#define WAY_FAILED_WITH_ADDRESS "the shared address did not work there at the last attempt" /* a cause */

#define WAYS_EACH(way, balancer) ELEMENTS_EACH(way, json_object_get(balancer, "ways"))

/* A new view. inventory: from these reports. clock_ms: the cluster's time. */
json_t *view_make(const json_t *reports, const json_t *inventory, int64_t clock_ms);

#endif
