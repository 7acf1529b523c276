/* Compares the cluster-wide settings and rules that apply to a domain before and after its move. Any thread. */
#ifndef NODE_MOVE_DEFAULTS_H
#define NODE_MOVE_DEFAULTS_H

#include "store/store.h"

#include <jansson.h>

/* A new object of this cluster's values by name, without secrets. */
json_t *move_defaults(struct store_view *v, struct slice domain);
/* On the target: appends a finding for each difference. `source` is its move_defaults, and untrusted. */
void move_defaults_compare(struct store_view *v, struct slice domain, json_t *source, json_t *findings);

#endif
