/* The value that names a domain's old server (store/old_server.h): HOST[:PORT] [tls=MODE], with the forms and modes of queue.routes.
 * The host is always used directly, because the MX records of a name may well point at the cluster. Pure. */
#ifndef NODE_OUTBOUND_QUEUE_PLAN_OLD_SERVER_H
#define NODE_OUTBOUND_QUEUE_PLAN_OLD_SERVER_H

#include "node/core/settings/route.h"

struct old_server {
    char host[ROUTE_TEXT_MAX + 1]; /* a name in lower case, or an IP address; "": there is none */
    uint16_t port;
    enum smtp_tls_policy tls;
};

/* 0, or ERR_INVALID with the reason; *s_r has no host then. */
int old_server_parse(struct slice text, struct old_server *s_r, struct err_detail *e);

#endif
