/* The operation `cluster health`. Main thread. */
#ifndef NODE_ADMIN_HEALTH_H
#define NODE_ADMIN_HEALTH_H

#include "node/admin/admin.h"

extern const struct admin_handler_entry admin_health_handlers[];

#endif
