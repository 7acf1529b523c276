/* Where a user's role is stored, and which one it is. node/admin/access/role_grant.h has the rest of a grant. Any thread. */
#ifndef NODE_AUTH_ACCOUNT_ROLE_H
#define NODE_AUTH_ACCOUNT_ROLE_H

#include "base/buf.h"
#include "protocol/admin/role.h"
#include "store/attributes.h"

#define ROLE_PREFIX "role/" /* of the cluster; followed by the account id in 16 hex digits */
enum { ROLE_KEY_SIZE = sizeof ROLE_PREFIX + 16, GRANT_VERSION = 1 };

/* The name of the attribute that holds a user's grant; the slice points into key_r. */
struct slice role_key(uint64_t account, char key_r[ROLE_KEY_SIZE]);
/* 0 if the name is not such a key. */
uint64_t role_key_account(struct slice key);
/* The stored grant of a user; empty if there is none. */
struct slice role_stored(struct store_view *v, uint64_t account);
/* Reads the version and the role, with which a stored grant begins. ROLE_NONE: unreadable. */
enum admin_role role_read(struct reader *r);
/* ROLE_USER for an account without a grant. */
enum admin_role account_role(struct store_view *v, uint64_t account);

#endif
