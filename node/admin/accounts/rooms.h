/* What other operations need of rooms. Main loop. */
#ifndef NODE_ADMIN_ROOMS_H
#define NODE_ADMIN_ROOMS_H

#include "node/identity/sharing/room.h"

#include <jansson.h>

struct admin_call;
/* A step (node/admin/steps.h) before an account is removed. If that is a room, it closes, and declines its future bookings. */
bool room_vacate(struct admin_call *c, const char *name);
/* A step after an account is reinstated. If that is a room, the bookings that room_vacate has declined return. */
void room_bookings_restore(struct admin_call *c, uint64_t account, const char *address);

/* The field "room" of mailctl apply and export (node/admin/bulk/attribute_fields.h). Pure. */
const char *room_field_read(const json_t *given, struct buf *out);
json_t *room_field_write(struct slice stored);

#endif
