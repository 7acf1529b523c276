/* The handlers of mailctl user totp. */
#ifndef NODE_ADMIN_TOTP_H
#define NODE_ADMIN_TOTP_H

#include "node/admin/admin.h"

extern const struct admin_handler_entry admin_totp_handlers[];

#endif
