/* The field "room" of mailctl apply and export (node/admin/bulk/attribute_fields.h). Pure. */
#ifndef NODE_ADMIN_ROOMS_H
#define NODE_ADMIN_ROOMS_H

#include "node/identity/sharing/room.h"

#include <jansson.h>

const char *room_field_read(const json_t *given, struct buf *out);
json_t *room_field_write(struct slice stored);
uint32_t room_field_format(struct slice stored);

#endif
