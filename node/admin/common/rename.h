/* What the operations that rename users (user_rename.c) and domains (domain_rename.c, domain_alias.c) share. Main loop. */
#ifndef NODE_ADMIN_RENAME_H
#define NODE_ADMIN_RENAME_H

#include "node/admin/admin.h"

/* Brings the arguments into stored form and waits for a read barrier; then `then`, or the call fails. */
void rename_begin(struct admin_call *c, admin_handler *then);

/* Adds what still refers to `name` to c->answer as "remaining", with notes. Takes the reference, which may be NULL. */
void rename_remaining(struct admin_call *c, json_t *found, const char *name);
/* Does the domain's directory or OIDC provider name its users by address? False if the store cannot be read. */
bool rename_has_identity_service(const struct admin_call *c, const char *domain);
/* Warns that such a service must stop using the name `gone`. */
void rename_identity_note(json_t *answer, const char *gone);

#endif
