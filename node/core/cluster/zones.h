/* What operators see of zones: the problems, the JSON of status, and the checks of the acknowledge.* settings. Any thread. */
#ifndef NODE_CLUSTER_ZONES_H
#define NODE_CLUSTER_ZONES_H

#include "node/core/cluster/problems.h"

#include <jansson.h>

json_t *zones_json(struct replication *r); /* `zones` in the result of status */
void zones_problems_find(struct replication *r, problem_each *each, void *arg);

/* For the operator who has removed that member, or made it a spare; NULL: acknowledge.zones can still be met. */
const char *zones_departure_warning(struct store *s, const char *member);

int zones_setting_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e);
int zones_degrade_setting_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e);

#endif
