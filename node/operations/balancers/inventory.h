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

/* The node's record of the recent health checks from the entry's load balancer, or NULL. */
const json_t *inventory_checker(const json_t *entry, const json_t *report);

/* Both take NULL as empty. */
#define ELEMENTS_EACH(element, array)                                                                                  \
    for (size_t element##_next = 0; !element##_next;)                                                                  \
        for (json_t * element; (element = json_array_get(array, element##_next++));)
#define KEYS_EACH(key, object)                                                                                         \
    for (const char *key = json_first_key(object); key;                                                                \
         key = json_object_iter_key(json_object_iter_next(object, json_object_key_to_iter(key))))

/* object[a][b], or NULL. */
static inline json_t *json_at(const json_t *object, const char *a, const char *b)
{
    return json_object_get(json_object_get(object, a), b);
}

static inline const char *json_first_key(json_t *object)
{
    return json_object_iter_key(json_object_iter(object));
}

static inline bool inventory_share_address(const json_t *a, const json_t *b)
{
    return json_equal(json_at(a, "balancer", "group"), json_at(b, "balancer", "group"));
}

/* Its machine has the first of its shared addresses. */
static inline bool inventory_holds(const json_t *entry)
{
    return json_get_bool(json_object_iter_value(json_object_iter(json_at(entry, "balancer", "addresses"))), "holds");
}

#endif
