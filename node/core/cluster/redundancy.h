/* Problems of too few voters. A node counts once it has joined and caught up. Any thread. */
#ifndef NODE_CLUSTER_REDUNDANCY_H
#define NODE_CLUSTER_REDUNDANCY_H

#include "node/core/cluster/problems.h"

void redundancy_problems_find(const struct replication_status *s, struct replication *r, struct store_view *v,
                              struct conditions *out);
/* A node is on its way into a cluster that has never lost a member. */
bool redundancy_is_growing(const struct replication_status *s);

#endif
