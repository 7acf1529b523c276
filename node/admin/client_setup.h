/* mailctl user client-setup. Main loop. */
#ifndef NODE_ADMIN_CLIENT_SETUP_H
#define NODE_ADMIN_CLIENT_SETUP_H

#include "node/admin/admin.h"

extern const struct admin_handler_entry admin_client_setup_handlers[];

#endif
