/* Takes a user off their lists, and puts them back. A list is an alias that has further targets: one that leads only to the user is
 * another address of theirs, and stays. Any thread that may block (node/runtime/waiter.h). */
#ifndef NODE_ADMIN_MEMBERSHIPS_H
#define NODE_ADMIN_MEMBERSHIPS_H

#include "node/admin/access/principal.h"
#include "node/cluster/writes.h"

#include <jansson.h>

/* A new array of {"alias", "target"}: the lists that name the user, each with the spelling that it uses. NULL if the store cannot
 * be read. p: NULL, or whose domains to search. Store it before memberships_leave, so that an interrupted run can be undone. */
json_t *memberships_find(struct store *s, const struct principal *p, const char *address);
/* Removes these targets. Idempotent: skips what is gone already, and a list that has no other target any more. 0, or the first
 * error. */
int memberships_leave(struct services *s, struct waiter *w, const json_t *memberships, struct err_detail *e);
/* Adds them again, for the user who has `address` by now. Idempotent: skips a list that has the target, or has been removed. */
int memberships_rejoin(struct services *s, struct waiter *w, const char *address, const json_t *memberships,
                       struct err_detail *e);

#endif
