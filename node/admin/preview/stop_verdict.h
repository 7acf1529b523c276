/* Whether a node can be stopped, as `node ok-to-stop`, `node drain` and its preview report it. Main loop. */
#ifndef NODE_ADMIN_STOP_VERDICT_H
#define NODE_ADMIN_STOP_VERDICT_H

#include "node/admin/admin.h"
#include "node/core/cluster/stop_risks.h"

/* After admin_status. Adds ok_to_stop, risks and notes to admin_result, for the member that the argument "name" names, or this one.
 * False: there is no such member, and nothing is added. */
bool stop_verdict_add(struct admin_call *c, struct stop_risks *risks_r);

#endif
