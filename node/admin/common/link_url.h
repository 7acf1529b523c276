/* Where a one-time link leads: the scheme, host and port, such as "https://mail.example.org". Any thread. */
#ifndef NODE_ADMIN_LINK_URL_H
#define NODE_ADMIN_LINK_URL_H

#include "node/core/config/config.h"
#include "node/core/runtime/services.h"

enum { LINK_ORIGIN_SIZE = 280 };

/* Both return NULL, or a static sentence that says why the origin is unknown and introduces the link's path. */
const char *link_account_origin(const struct config *c, const struct services *s, struct store_view *v,
                                char origin_r[LINK_ORIGIN_SIZE]);
/* Of this node's first HTTPS listener that serves the console. */
const char *link_console_origin(const struct config *c, const struct services *s, struct store_view *v,
                                char origin_r[LINK_ORIGIN_SIZE]);

#endif
