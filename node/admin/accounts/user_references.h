/* The reports of `user add` and `user remove` on what refers to the user. Main loop. */
#ifndef NODE_ADMIN_USER_REFERENCES_H
#define NODE_ADMIN_USER_REFERENCES_H

#include "node/admin/admin.h"

/* Finds the references of the argument "address", and keeps them with the call. Then `then`, or the call fails. */
void user_references_keep(struct admin_call *c, admin_handler *then);
/* An admin_call.finish for UserRemove: waits for the sweep (store/removal.h), reports what was kept, and ends the call. */
void user_references_report(struct admin_call *c);
/* An admin_call.finish for UserAdd: extends "inherits" and "notes" with references_find_in_options, and ends the call. */
void user_references_inherited(struct admin_call *c);

#endif
