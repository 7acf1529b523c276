/* The field "shared_mailbox" of mailctl apply and export (node/admin/bulk/attribute_fields.h). Pure. */
#ifndef NODE_ADMIN_SHARED_MAILBOX_H
#define NODE_ADMIN_SHARED_MAILBOX_H

#include "base/buf.h"
#include "node/auth/account_kind.h"

#include <jansson.h>

const char *shared_mailbox_field_read(const json_t *given, struct buf *out);
json_t *shared_mailbox_field_write(struct slice stored);
uint32_t shared_mailbox_field_format(struct slice stored);

#endif
