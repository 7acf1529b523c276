/* Alias targets that have no recipient, and a search for them in bounded steps. Any thread. */
#ifndef STORE_DEAD_TARGETS_H
#define STORE_DEAD_TARGETS_H

#include "store/forwards.h"

/* Is the target of this alias a local address that nothing accepts? A target that is an alias itself is not followed. */
bool store_target_is_dead(struct store_view *v, struct slice alias, struct slice target);

/* Visits the aliases among about `steps` addresses and targets, from where the search stands and around the end, each at most
 * once. live, dead: the numbers of their targets. each() returns true for a finding: the next call starts at the first one. */
void store_dead_targets_search(struct store_view *v, struct store_forward_search *search, unsigned steps,
                               bool (*each)(void *arg, struct slice alias, unsigned live, unsigned dead), void *arg);

#endif
