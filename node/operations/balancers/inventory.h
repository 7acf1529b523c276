/* Which load balancers exist, and at which address each can be tested. Pure. */
#ifndef NODE_BALANCERS_INVENTORY_H
#define NODE_BALANCERS_INVENTORY_H

#include "base/json_string.h"

/* A new array of reports (report.h): those of the nodes that run a load balancer, and one with "separate" for each other load
 * balancer. These are the `listed` ones (the setting balancer.addresses), which also have "listed". Unless the nodes run their own,
 * they are also the addresses that check the nodes' health and, if none is listed, the keys of `remembered`. */
json_t *inventory_make(const json_t *reports, struct slice listed, json_t *remembered);

/* The address of the load balancer's own machine that stands for `shared` on this port, or NULL if nothing listens there now. */
const char *inventory_own_address(const json_t *entry, const char *shared, const char *port);

/* object[a][b], or NULL. */
static inline json_t *json_at(const json_t *object, const char *a, const char *b)
{
    return json_object_get(json_object_get(object, a), b);
}

/* The value of an object's first member, or NULL. */
static inline json_t *json_first(json_t *object)
{
    return json_object_iter_value(json_object_iter(object));
}

#endif
