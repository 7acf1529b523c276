/* The steps of a failover drill, and whether it is safe to take them. Any thread. */
#ifndef NODE_DRILL_PLAN_H
#define NODE_DRILL_PLAN_H

#include "node/core/config/config.h"
#include "node/core/runtime/services.h"
#include "node/operations/drill/record.h"

/* One look at the cluster. All is borrowed. */
struct drill_scene {
    struct services *services;
    const struct config *config;
    struct store_view *view;
    const struct replication_status *status;
    const json_t *balancers; /* ways_view */
};

/* The load balancer on that node, or NULL. */
const json_t *drill_balancer_find(const json_t *balancers, const char *node);
bool drill_balancers_share_address(const json_t *a, const json_t *b);

/* 0, or ERR_CONFLICT and why the step must not be taken now. */
int drill_safety_check(const struct drill_scene *s, const json_t *step, struct err_detail *e);

/* The record of a drill that starts now. zone: "" for each node in turn. by: NULL for the schedule. *run_r is a new reference, and
 * is also set if only the safety check fails. ERR_NOTFOUND: no such zone. ERR_CONFLICT: refused. */
int drill_plan(const struct drill_scene *s, const char *zone, const char *by, json_t **run_r, struct err_detail *e);

#endif
