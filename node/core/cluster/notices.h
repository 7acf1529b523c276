/* Notices: advice about a cluster that is healthy. Unlike problems (problems.h), they do not affect the exit status of mailctl
 * status. Any thread. */
#ifndef NODE_CLUSTER_NOTICES_H
#define NODE_CLUSTER_NOTICES_H

#include "node/core/runtime/services.h"

#include <jansson.h>

/* Sets "notices" in `status` to a list of {code, nodes, aliases?, text}, and "notes" to a line for each. docs/reference/problems.md lists the
 * codes, which never change. Takes the reference to `other`: an array of the notices of other modules. */
void notices_add(const struct replication_status *s, struct store *store, json_t *other, json_t *status);

/* Messages in the quarantine. In a long queue it is a lower bound, and the first one may take several calls to find. */
unsigned notices_quarantined(struct store *store);

#endif
