/* Watches the members' host names from a thread of its own: saves their addresses for the next start, and reports lookups that
 * fail or are slow, even while all links are up. */
#ifndef NODE_MAINTENANCE_PEER_NAMES_H
#define NODE_MAINTENANCE_PEER_NAMES_H

#include "node/core/config/config.h"
#include "node/core/runtime/services.h"

struct peer_names;

/* The configuration and replication must last until peer_names_stop. */
struct peer_names *peer_names_start(struct services *s, const struct config *c);
/* Any thread. p may be NULL. */
void peer_names_problems(struct peer_names *p, struct member_problems *out);
void peer_names_stop(struct peer_names **p);

#endif
