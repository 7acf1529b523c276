/* What the files of the preflight share. Any thread. */
#ifndef NODE_MOVE_FINDING_H
#define NODE_MOVE_FINDING_H

#include "node/pairing/move/preflight.h"

/* The texts are static. */
struct finding_type {
    const char *kind, *severity, *effect;
};
/* Beyond a hundred of one type, a last finding says that there are more. */
void finding_add(json_t *findings, struct finding_type type, struct slice subject, struct slice other);
/* The cluster's journal, scripts and sender rules, which end or begin to apply to the domain. */
void preflight_cluster_rules(struct store_view *v, struct slice domain, bool is_target, json_t *findings);
/* Empty if the domain has none. */
struct slice preflight_domain_id(struct store_view *v, struct slice domain);

#endif
