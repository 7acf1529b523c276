/* The operator's commands for Sieve scripts, vacation replies and forwards. Main loop. */
#ifndef NODE_ADMIN_SIEVE_H
#define NODE_ADMIN_SIEVE_H

#include "node/admin/admin.h"

/* For `user show`: sets "script", "vacation" and "forward" (null if there is none), and adds a line for each to "notes". */
void admin_sieve_summarize(const struct admin_call *c, struct store_view *v, uint64_t account, json_t *data);

#endif
