/* The reports of `user add` and `user remove` on what refers to the user. Main loop. */
#ifndef NODE_ADMIN_USER_REFERENCES_H
#define NODE_ADMIN_USER_REFERENCES_H

#include "node/admin/admin.h"

/* A step (node/admin/steps.h): the references of the argument "address", after a read barrier, as from admin_own. JSON null: there is
 * no such user. NULL: the call has failed. */
json_t *user_references_find(struct admin_call *c);
/* A step: the same user's future meetings (node/groupware/scheduling/leavers.h), as from admin_own. NULL: they cannot be read. */
json_t *user_meetings_find(struct admin_call *c);
/* An admin_call.finish for UserAdd: extends "inherits" and "notes" with references_find_in_options, and ends the call. */
void user_references_inherited(struct admin_call *c);
/* A step after an address has been removed: waits until it and the aliases in `found` are free (store/removal.h).
 * False: that takes too long, and the result has a note. */
bool user_references_sweep_wait(struct admin_call *c, const char *address, const json_t *found);
/* A step after the alias "address" has been added: waits until its dormant references have returned. False: that takes too long. */
bool user_references_return_wait(struct admin_call *c);
/* A step that both of these end with: waits briefly until paired clusters have followed. The result has a note if one has not. */
void user_references_peers_wait(struct admin_call *c);

#endif
