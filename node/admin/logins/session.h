/* What commands that end client sessions share. Main loop. */
#ifndef NODE_ADMIN_SESSION_H
#define NODE_ADMIN_SESSION_H

#include "node/admin/admin.h"

/* A `finish` for commands that end sessions: waits until all nodes have applied the command, and names those that have not. */
void admin_confirm_on_all(struct admin_call *c);
/* The same in place of admin_done. */
void admin_done_on_all(struct admin_call *c);

#endif
