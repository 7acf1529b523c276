/* Judges the load balancers from all members' reports (report.h). Pure. The view is a JSON array of
 *
 *   {name,              of the node; of a separate load balancer, its address
 *    kind,              node | separate
 *    address,           from which it connects to the nodes
 *    shared_address,    [balancer] address of the node, or ""
 *    state,             works | fails | not-tested: the worst of its ways
 *    holds,             it has the shared address; null: unknown
 *    keepalived,        master | backup | starting | aside | fault | stopped | unknown
 *    uses, unused,      the names of ready nodes that get clients from it, and of those that do not
 *    cut_off,           its node cannot reach the outside, so all its ways fail
 *    blocked_port,      the first on which the others cannot connect to its node, but can to another; or null
 *    cause, fix,        of its worst way, or of `unused`
 *    ways: [{address, family, port, service, state, witness, age_ms, cause, fix}]}
 *
 * A way's address is the one that clients use. witness and age_ms are null unless another node has tested it. A way that fails only
 * at the shared address, and not at the machine's own, also has "only_shared". One whose clients get to only one of several
 * ready nodes has its name in "only_node". */
#ifndef NODE_BALANCERS_VIEW_H
#define NODE_BALANCERS_VIEW_H

#include "base/json_string.h"
#include "io/resolver.h"
#include "replication/condition.h"

#define WAY_WORKS "works"
#define WAY_FAILS "fails"
#define WAY_NOT_TESTED "not-tested"
#define WAY_FAILED_WITH_ADDRESS "the shared address did not work there at the last attempt" /* a cause */

/* ---- JSON ---- */

/* Both take NULL as empty. */
#define ELEMENTS_EACH(element, array)                                                                                  \
    for (size_t element##_next = 0; !element##_next;)                                                                  \
        for (json_t * element; (element = json_array_get(array, element##_next++));)
#define KEYS_EACH(key, object)                                                                                         \
    for (const char *key = json_first_key(object); key;                                                                \
         key = json_object_iter_key(json_object_iter_next(object, json_object_key_to_iter(key))))
#define WAYS_EACH(way, balancer) ELEMENTS_EACH(way, json_object_get(balancer, "ways"))

/* object[a][b], or NULL. */
static inline json_t *json_at(const json_t *object, const char *a, const char *b)
{
    return json_object_get(json_object_get(object, a), b);
}

static inline const char *json_first_key(json_t *object)
{
    return json_object_iter_key(json_object_iter(object));
}

/* How many elements have this text as their member `key`. */
static inline size_t elements_count(const json_t *array, const char *key, const char *text)
{
    size_t n = 0;
    ELEMENTS_EACH(element, array)
        n += json_member_is(element, key, text);
    return n;
}

/* ---- which load balancers exist, and at which address each can be tested ---- */

/* A new array of reports (report.h): those of the nodes that run a load balancer, and one with "separate" for each other load
 * balancer. These are the `listed` ones (the setting balancer.addresses), which also have "listed". Unless the nodes run their own,
 * they are also the addresses that check the nodes' health and, if none is listed, the keys of `remembered`. */
json_t *inventory_make(const json_t *reports, struct slice listed, json_t *remembered);

/* The address of the load balancer's own machine that stands for `shared` on this port, or NULL if nothing listens there now. */
const char *inventory_own_address(const json_t *entry, const char *shared, const char *port);

/* The node's record of the recent health checks from the entry's load balancer, or NULL. */
const json_t *inventory_checker(const json_t *entry, const json_t *report);

static inline bool inventory_share_address(const json_t *a, const json_t *b)
{
    return json_equal(json_at(a, "balancer", "group"), json_at(b, "balancer", "group"));
}

/* Its machine has the first of its shared addresses. */
static inline bool inventory_holds(const json_t *entry)
{
    return json_get_bool(json_object_iter_value(json_object_iter(json_at(entry, "balancer", "addresses"))), "holds");
}

/* Takes the first of some addresses that commas separate, and spells it as health checks do. False: it is no IP address. */
bool inventory_address_next(struct slice *addresses, char text_r[RESOLVER_HOST_SIZE]);

/* A new view. inventory: from these reports. clock_ms: the cluster's time. */
json_t *view_make(const json_t *reports, const json_t *inventory, int64_t clock_ms);

/* ---- decisions: what follows from the view. `own` is one of its elements ---- */

/* NULL if there is none. */
const json_t *balancer_find(const json_t *view, const char *name);
/* Whether the two are different load balancers with the same shared address. */
bool balancer_is_partner(const json_t *own, const json_t *other);
/* A partner that has the address; or one, other than `except`, that would take it. NULL if there is none. */
const json_t *balancer_other_holder(const json_t *view, const json_t *own);
const json_t *balancer_standby(const json_t *view, const json_t *own, const json_t *except);

/* A standby that can take the address, fails nowhere that `own` does not, and has been seen to work somewhere that `own` fails; or
 * NULL. No two load balancers are better than each other, and a fault that all share makes none better. */
const json_t *balancer_better(const json_t *view, const json_t *own);
/* `own` is a standby, and another standby has been seen to work everywhere. */
bool balancer_has_sound_standby(const json_t *view, const json_t *own);
/* Clients would lose a way in with its machine. reports: those from which the view was made. */
bool balancer_is_last(const json_t *view, const json_t *reports, const json_t *own);
/* Otherwise HAProxy fails keepalived's check on purpose, as without a quorum. */
bool balancer_has_ready_node(const json_t *own);
/* What is wrong with its shared address, or "". is_complete: every member reports. The text has no addresses. */
const char *balancer_address_fault(const json_t *view, const json_t *reports, const json_t *own, bool is_complete);
/* Other nodes are ready, but a shared address, or every separate load balancer, leads only to this one on some port. */
bool balancers_use_only(const json_t *view, const char *node);

/* Adds the conditions of one load balancer, with its name as their subject. */
void balancer_conditions(const json_t *view, const json_t *reports, const json_t *own, struct conditions *out);

#endif
