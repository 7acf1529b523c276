/* Which role a user has. node/identity/access/role_grant.h has the rest of a grant. Any thread. */
#ifndef NODE_AUTH_ACCOUNT_ROLE_H
#define NODE_AUTH_ACCOUNT_ROLE_H

#include "base/buf.h"
#include "protocol/admin/role.h"
#include "store/grants.h"

/* Reads the version and the role, with which a stored grant begins. ROLE_NONE: unreadable. */
enum admin_role role_read(struct reader *r);
/* ROLE_USER for an account without a grant. */
enum admin_role account_role(struct store_view *v, uint64_t account);

#endif
