/* Watches the members' host names in a background job: saves their addresses for the next start, and reports lookups that
 * fail or are slow, even while all links are up. */
#ifndef NODE_MAINTENANCE_PEER_NAMES_H
#define NODE_MAINTENANCE_PEER_NAMES_H

#include "node/core/background/job.h"
#include "node/core/config/config.h"

struct peer_names;

struct peer_names *peer_names_new(const struct config *c); /* c is borrowed */
extern const struct background_calls peer_names_job;

#endif
