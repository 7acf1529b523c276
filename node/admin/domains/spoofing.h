/* The fields of mailctl domain spoofing and domain impostors in apply and export (node/admin/bulk/attribute_fields.h). Any thread. */
#ifndef NODE_ADMIN_DOMAINS_SPOOFING_H
#define NODE_ADMIN_DOMAINS_SPOOFING_H

#include "node/admin/admin.h"
#include "node/transport/senders/impostor.h"
#include "node/transport/senders/spoofing.h"

const char *spoofing_field_read(const json_t *given, struct buf *out);
const char *spoofing_except_field_read(const json_t *given, struct buf *out);
const char *impostors_field_read(const json_t *given, struct buf *out);
const char *impostors_except_field_read(const json_t *given, struct buf *out);

#endif
