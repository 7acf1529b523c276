/* mailctl directory set, show, test and remove, and the "directory" field of apply and export. Main loop. */
#ifndef NODE_ADMIN_DIRECTORY_H
#define NODE_ADMIN_DIRECTORY_H

#include "node/admin/admin.h"
#include "node/identity/directory/credential.h"

/* attribute_field.value_read and value_write. Any thread; an error is valid until the thread's next call. */
const char *directory_field_read(const json_t *given, struct buf *out);
json_t *directory_field_write(struct slice stored);

/* The command that replaces a directory user's local password, which would otherwise apply again without the directory. */
admin_command *directory_password_end(struct arena *arena, const struct store_account *a);

#endif
