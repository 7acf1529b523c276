/* The change of a user's role, with what ends with the former role. Any thread. */
#ifndef NODE_ADMIN_ROLES_ROLE_CHANGE_H
#define NODE_ADMIN_ROLES_ROLE_CHANGE_H

#include "node/identity/access/role_grant.h"

/* Adds to a command the changes that give the user this grant, or no role if it is nullptr. If that is not the present grant, the
 * user's one-time link ends, and from STORE_FORMAT_SAFE_DEFAULTS on so do their personal API tokens and the links that they made.
 *
 * Returns the change of the grant itself, to which the caller may add a condition. nullptr: the user would become an administrator
 * again, and has more ended tokens than one command can remove. */
[[nodiscard]] struct Merlion__AttributeChange *role_change_propose(struct store_view *v, struct arena *a,
                                                                   struct Merlion__AttributesSet *set, uint64_t account,
                                                                   const struct grant *g);

#endif
