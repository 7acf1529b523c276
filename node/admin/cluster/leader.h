/* Which node leads. Main loop. */
#ifndef NODE_ADMIN_LEADER_H
#define NODE_ADMIN_LEADER_H

#include "node/admin/admin.h"

/* An admin_call.finish for the setting leader.prefer: warns of names that are neither a node nor a zone. They are not refused,
 * because a node may be named before it joins. */
void admin_preferred_leaders_check(struct admin_call *c);

#endif
