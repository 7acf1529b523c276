/* The field "totp_required" of mailctl apply and export, for attribute_fields.h. Any thread. */
#ifndef NODE_ADMIN_TOTP_POLICY_H
#define NODE_ADMIN_TOTP_POLICY_H

#include "node/identity/auth/second_factor.h"

#include <jansson.h>

const char *totp_policy_field_read(const json_t *given, struct buf *out);

#endif
