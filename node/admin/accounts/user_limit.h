/* The field "sending_limit" of mailctl apply and export (node/admin/bulk/attribute_fields.h). Pure. */
#ifndef NODE_ADMIN_ACCOUNTS_USER_LIMIT_H
#define NODE_ADMIN_ACCOUNTS_USER_LIMIT_H

#include "node/admin/admin.h"

const char *user_limit_field_read(const json_t *given, struct buf *out);
json_t *user_limit_field_write(struct slice stored);
const char *user_limit_field_objection(struct store_view *v, const struct store_account *, struct slice value);

#endif
