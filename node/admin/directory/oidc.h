/* mailctl oidc set, show, test and remove, and the field "oidc" of apply and export. Main loop. */
#ifndef NODE_ADMIN_OIDC_H
#define NODE_ADMIN_OIDC_H

#include "node/admin/admin.h"
#include "node/identity/directory/credential.h"

/* attribute_field.value_read and value_write. Any thread. */
const char *oidc_field_read(const json_t *given, struct buf *out);
json_t *oidc_field_write(struct slice stored);

#endif
