/* Follows the addresses from which the members' own load balancers connect, for node/core/runtime/proxy_trust.h. They come from the
 * members' reports. DATA/balancers keeps them over a restart, because a load balancer keeps running while its maild is down and
 * reports nothing. Main thread.
 *
 * Both the file and `known` are {MEMBER_ID: {group, sources: {ADDRESS: true}}}; see report.h. */
#ifndef NODE_BALANCERS_SOURCES_H
#define NODE_BALANCERS_SOURCES_H

#include "node/operations/balancers/report.h"

/* A new `known`, which is empty if the file is missing or damaged. */
json_t *balancer_sources_load(const struct config *c);
/* Replaces *known, saves it if it has changed, and sets whom the listeners trust. */
void balancer_sources_update(json_t **known, const struct config *c, const json_t *reports, struct store_view *v);

#endif
