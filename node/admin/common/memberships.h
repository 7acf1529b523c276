/* The lists that name a user. A list is an alias that has further targets: one that leads only to the user is another address of
 * theirs. Any thread but a loop's: it reads all aliases. */
#ifndef NODE_ADMIN_MEMBERSHIPS_H
#define NODE_ADMIN_MEMBERSHIPS_H

#include "node/identity/access/principal.h"
#include "store/store.h"

#include <jansson.h>

/* A new array of {"alias", "target"}, with an element for each spelling that a list uses.
 * p: NULL, or whose domains to search. */
json_t *memberships_find(struct store_view *v, const struct principal *p, const char *address);
/* Does this target of an alias name the user, directly or by another address of theirs? */
bool membership_names(struct store_view *v, struct slice target, const struct store_account *account);

#endif
