/* The problems of the whole cluster, and the form in which people see any condition. Any thread. */
#ifndef NODE_CLUSTER_PROBLEMS_H
#define NODE_CLUSTER_PROBLEMS_H

#include "node/core/runtime/services.h"
#include "replication/condition.h"

#include <jansson.h>

/* Appends the problems of the whole cluster to s->conditions, which has those of its members. */
void problems_find(const struct replication_status *s, struct services *services);
/* The part of it that needs only the members' reports. Pure. */
void problems_judge(const struct replication_status *s, struct conditions *out);
/* The part that finds no-node-serves, unless the list has it: none of the nodes that may serve has been ready since before_ms. A drained
 * node counts at once. Pure. */
void problems_find_unserved(const struct replication_status *s, int64_t before_ms);
/* Whether problems_judge compares this key of maild.conf between the nodes. */
bool problems_compare_limit(const char *key);

/* False: the member's figures are unknown, even if its link is up. */
bool problems_member_answers(const struct member_status *m);
/* Whether it is meant to serve clients, and has a link. */
bool problems_member_may_serve(const struct member_status *m);
/* The state to show: "out-of-service" for a node that replicates well, but has left some duty to the others. */
const char *problems_member_state(const struct member_status *m);
const char *problems_member_role(const struct member_status *m);

/* An element of `conditions` in the result of status, never nullptr. Its `detail` may name users and addresses; its `title` and
 * `advice` do not. led: there is a leader. */
json_t *problem_json(const struct condition *c, bool led);
/* False for a notice, and for a problem that another one explains better. */
bool problem_is_shown(const struct condition *c);
/* A new array of the distinct subjects that have the code of `c`, and with by_detail its detail too. `c` is in `all`. *is_first_r:
 * none of these conditions comes before it. */
json_t *problem_subjects(const struct conditions *all, const struct condition *c, bool by_detail, bool *is_first_r);

#endif
