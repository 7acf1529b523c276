/* What the operations on roles, API tokens and one-time links share. Main loop. */
#ifndef NODE_ADMIN_ROLES_H
#define NODE_ADMIN_ROLES_H

#include "node/identity/access/role_grant.h"
#include "node/admin/admin.h"

/* Reads the arguments "role" and "domain", which must not exceed the caller's own role. False: the call has failed, or a domain
 * is first given an id, after which `again` runs. */
bool admin_grant_from_call(struct admin_call *c, struct grant *g_r, admin_handler *again);
/* Reads the argument "expires": a duration from now_ms, a time, or "never", which gives 0. *ms_r is unchanged if it is not given.
 * False: the call has failed. */
bool admin_expires_from_call(struct admin_call *c, int64_t now_ms, int64_t *ms_r);
/* The same for any argument, where a day without a time stands for its end. */
bool admin_end_from_call(struct admin_call *c, const char *name, int64_t now_ms, int64_t *ms_r);
/* After a read barrier: records a domain's next name, so that roles and tokens follow it. Then `then`, or the call fails. */
void admin_grants_prepare_rename(struct admin_call *c, const char *from, const char *to, admin_handler *then);

#endif
