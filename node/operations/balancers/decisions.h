/* What follows from the view of the load balancers (view.h). `own` is one of its elements. Pure. */
#ifndef NODE_BALANCERS_DECISIONS_H
#define NODE_BALANCERS_DECISIONS_H

#include "base/json.h"
#include "replication/condition.h"

/* NULL if there is none. */
const json_t *balancer_find(const json_t *view, const char *name);
/* Whether the two are different load balancers with the same shared address. */
bool balancer_is_partner(const json_t *own, const json_t *other);
/* They are, and `other` would take the address. */
bool balancer_is_standby(const json_t *own, const json_t *other);

/* A standby that can take the address, fails nowhere that `own` does not, and has been seen to work somewhere that `own` fails; or
 * NULL. No two load balancers are better than each other, and a fault that all share makes none better. */
const json_t *balancer_better(const json_t *view, const json_t *own);
/* `own` is a standby, and another standby has been seen to work everywhere. */
bool balancer_has_sound_standby(const json_t *view, const json_t *own);
/* Clients would lose a way in with its machine. reports: those from which the view was made. */
bool balancer_is_last(const json_t *view, const json_t *reports, const json_t *own);
/* It, or a load balancer that shares its address, has that now. */
bool balancer_address_is_held(const json_t *view, const json_t *own);
/* Otherwise HAProxy fails keepalived's check on purpose, as without a quorum. */
bool balancer_has_ready_node(const json_t *own);
/* What is wrong with its shared address, or "". is_complete: every member reports. The text has no addresses. */
const char *balancer_address_fault(const json_t *view, const json_t *reports, const json_t *own, bool is_complete);
/* Other nodes are ready, but a shared address, or every separate load balancer, leads only to this one on some port. */
bool balancers_use_only(const json_t *view, const char *node);

/* Adds the conditions of one load balancer, with its name as their subject. */
void balancer_conditions(const json_t *view, const json_t *reports, const json_t *own, struct conditions *out);

#endif
