/* The maintenance turn: the right to take one node's machine away, which merlion-maintain(8) holds during its work. It is a replicated
 * setting that is changed by compare-and-set, so it outlives a reboot. It never expires. Any thread.
 *
 *   {id, name, state, started_ms, deadline_ms}   held; `state` is that of the member before its drain
 *   {ended_ms}                                   free */
#ifndef NODE_CLUSTER_TURN_H
#define NODE_CLUSTER_TURN_H

#include "node/core/runtime/services.h"

#include <jansson.h>

#define TURN_SETTING "member.turn"

/* A new reference; NULL if the turn is free, or its holder is no longer a member. */
json_t *turn_read(struct store_view *v);
/* Adds the problem of a turn that is overdue. */
void turn_problems(const struct services *s, struct conditions *out);

#endif
