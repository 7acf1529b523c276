/* Relates the routes "@domain" of queue.routes to the local domains. Any thread. */
#ifndef NODE_OUTBOUND_QUEUE_PLAN_SENDER_ROUTE_H
#define NODE_OUTBOUND_QUEUE_PLAN_SENDER_ROUTE_H

#include "node/core/settings/route.h"

struct store_view;

/* The route of a local domain, under any of its names; NULL if there is none. Lives as long as r. */
const struct route *route_of_sender(const struct routes *r, struct store_view *v, struct slice domain);
/* ERR_CONFLICT if `setting`, a value of queue.routes, has a route for this name. The name must not be removed then: its next owner would
 * send through that smarthost, with its credentials. */
int sender_route_removal_check(struct slice setting, struct slice domain, struct err_detail *e);
/* ERR_INVALID if `setting` has a route for a domain that is not local, and so would never be used. */
int sender_route_domains_check(struct slice setting, bool (*is_local)(void *arg, struct slice domain), void *arg,
                               struct err_detail *e);

#endif
