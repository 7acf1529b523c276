/* What an operator must know before a domain moves: its ties to other domains, the defaults that differ between the two clusters, and
 * what blocks the move. Any thread. `domain` is a canonical primary domain.
 *
 * A finding is {kind, subject, other, effect, severity}, all strings. The severity is one of the three below. */
#ifndef NODE_MOVE_PREFLIGHT_H
#define NODE_MOVE_PREFLIGHT_H

#include "store/store.h"

#include <jansson.h>

#define FINDING_NOTE "note"     /* it keeps working, or changes harmlessly */
#define FINDING_LOSS "loss"     /* access, protection or mail can be lost: the operator must accept it */
#define FINDING_BLOCKS "blocks" /* the move must not start or switch */

/* On the source: what the target needs for preflight_target. A new reference. */
json_t *preflight_offer(struct store_view *v, struct slice domain);
/* On the target: appends to the array `findings` what the domain would meet here. The offer is untrusted. The view shows
 * copies afterwards (store_view_show_copies). */
void preflight_target(struct store_view *v, struct slice domain, const json_t *offer, json_t *findings);
/* On the source: appends the ties. Reads all aliases and forwards of the cluster, so it must not run on a loop. */
void preflight_ties(struct store_view *v, struct slice domain, json_t *findings);
/* On the source: appends what blocks the move. A few lookups, so it can be repeated while the domain is frozen. */
void preflight_blockers(struct store_view *v, struct slice domain, json_t *findings);

/* The first finding of that severity, or NULL. */
const json_t *preflight_find(const json_t *findings, const char *severity);

#endif
