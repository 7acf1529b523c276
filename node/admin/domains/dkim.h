/* The generation of DKIM keys, for other operations on domains. Main loop. */
#ifndef NODE_ADMIN_DKIM_H
#define NODE_ADMIN_DKIM_H

#include "node/admin/admin.h"

/* Generates keys for the domain in the argument "name", and ends the call as admin_propose does. */
admin_handler admin_dkim_generate;

#endif
