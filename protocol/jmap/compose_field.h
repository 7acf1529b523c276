/* Header fields from the parsed forms of RFC 8621 section 4.1.2; header.h has the other direction. Pure. */
#ifndef PROTOCOL_JMAP_COMPOSE_FIELD_H
#define PROTOCOL_JMAP_COMPOSE_FIELD_H

#include "protocol/jmap/header.h"

/* Appends exactly one field, with no line above 998 bytes. In text and display names, a line break or other control character
 * becomes a space; in an address, an id or a URL it is invalid. False: the value is not valid in this form, and nothing is appended.
 * name: from jmap_header_name_parse. */
bool jmap_field_write(struct slice name, enum jmap_form form, const json_t *value, struct buf *out);

#endif
