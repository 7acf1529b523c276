/* 0.8.0 has three facts about a node's health in its answer to QUESTION_ALERTS, and not in its report: "probe", and the reasons
 * "not_ready" and "not_read_ready", which are "" on a node that is ready. Pure. */
#ifndef NODE_MONITOR_ALERTS_0_8_H
#define NODE_MONITOR_ALERTS_0_8_H

#include "replication/replication.h"

#include <jansson.h>

/* Adds those of the 0.8.0 members to s->conditions. Replaces the members of `own` by this node's, if any member needs them. */
void alerts_0_8_exchange(const struct replication_status *s, json_t *const *answers, unsigned n, json_t *own);

#endif
