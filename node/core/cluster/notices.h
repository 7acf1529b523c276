/* Notices about the whole cluster: conditions that are only advice. Any thread. */
#ifndef NODE_CLUSTER_NOTICES_H
#define NODE_CLUSTER_NOTICES_H

#include "node/core/cluster/problems.h"

/* Appends them to s->conditions. Some take a search, so only status asks for them. */
void notices_find(const struct replication_status *s, struct services *services);
/* A new array for `notices` in the result of status. Those with the same code and detail are one element. Pure. */
json_t *notices_json(const struct conditions *all);

/* Messages in the quarantine. In a long queue it is a lower bound, and the first one may take several calls to find. */
unsigned notices_quarantined(struct store *store);

#endif
