/* Compares maild.conf with the machine that it is on. Any thread. */
#ifndef NODE_CONFIG_MACHINE_H
#define NODE_CONFIG_MACHINE_H

#include "node/core/config/config.h"

/* Each adds a warning to `c` for every socket that could not be opened now, and returns the first one's text, or NULL. */

/* The machine lacks the address. Host names are not resolved. */
const char *config_addresses_check(struct config *c);
/* Another program has the port. running: the configuration of the node that runs here, whose ports are left out; or NULL. */
const char *config_ports_check(struct config *c, const struct config *running);
/* Both, until one finds something. */
const char *config_sockets_check(struct config *c, const struct config *running);

#endif
