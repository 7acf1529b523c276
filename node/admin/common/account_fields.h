/* Values of users and aliases that single commands and `mailctl apply` read and write alike. Pure. */
#ifndef NODE_ADMIN_ACCOUNT_FIELDS_H
#define NODE_ADMIN_ACCOUNT_FIELDS_H

#include "base/buf.h"

#include <jansson.h>

extern const char *const admin_state_names[]; /* by enum account_state */

/* How many messages a user may have: a number or "default" (STORE_AS_ALL). False: it is neither. */
bool admin_messages_parse(const char *text, uint64_t *n_r);

/* Whether an alias's stored targets, separated by NULs, include the address in any case. */
bool admin_targets_have(struct slice list, struct slice address);

/* attribute_field.value_read for the name of a user or a company. */
const char *display_name_field_read(const json_t *given, struct buf *out);

#endif
