/* Creation of shared mailboxes. */
#ifndef NODE_ADMIN_SHARED_MAILBOX_H
#define NODE_ADMIN_SHARED_MAILBOX_H

#include "base/buf.h"
#include "node/admin/admin.h"
#include "node/identity/auth/account_kind.h"

#include <jansson.h>

/* The UserAdd for the argument "address". The display name and the room's policy are borrowed, and may be empty. NULL: the call has
 * failed. Main loop. */
const admin_command *shared_mailbox_command(struct admin_call *c, struct arena *a, struct slice name,
                                            struct slice room);

/* The field "shared_mailbox" of mailctl apply and export (node/admin/bulk/attribute_fields.h). Pure. */
const char *shared_mailbox_field_read(const json_t *given, struct buf *out);
json_t *shared_mailbox_field_write(struct slice stored);

#endif
