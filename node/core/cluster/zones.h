/* What operators see of zones: the problems, the JSON of status, and the checks of the acknowledge.* settings. Any thread. */
#ifndef NODE_CLUSTER_ZONES_H
#define NODE_CLUSTER_ZONES_H

#include "node/core/cluster/problems.h"

json_t *zones_json(struct replication *r); /* `zones` in the result of status */
void zones_problems_find(struct replication *r, struct conditions *out);

/* What the default of acknowledge.zones costs with voters in two zones; the end of a sentence, without its full stop. */
#define ZONES_COST                                                                                                     \
    "each write waits for both zones, and mail is deferred while either is away, also during a restart of a zone's "   \
    "only voter. "                                                                                                     \
    "A tiebreaker in a third zone avoids these pauses: see guide/sites.md#tiebreaker"
#define ZONES_IF_TWO "By default, if the new node puts the voters in two zones, " ZONES_COST "."

/* Static text that tells the operator what acknowledge.zones means after a change, or nullptr. member: its name, or "" if none
 * changes. role: "voter", "standby", "spare" (also for a removal), or "" if it is invited, so that its zone is not known yet. */
const char *zones_change_note(const struct services *s, const char *member, const char *role);

int zones_setting_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e);
int zones_degrade_setting_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e);

#endif
