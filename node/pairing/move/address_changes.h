/* Sends the removals and renames of addresses to paired clusters, and takes theirs (store/address_change.h). */
#ifndef NODE_MOVE_ADDRESS_CHANGES_H
#define NODE_MOVE_ADDRESS_CHANGES_H

#include "node/core/background/job.h"
#include "node/pairing/routes.h"
#include "store/address_change.h"

#define ADDRESS_CHANGE_METHOD "pair.address" /* takes one struct address_change */

int address_changes_run(struct background_job *job); /* the sender, on the main loop of the leader */
pair_handler address_change_serve;

/* The time until which the peer had followed this cluster's changes, as of time_ms. Both are times of the state. Any thread. */
int64_t address_changes_known_until(struct store_view *v, uint64_t cluster, int64_t time_ms);
/* For a sentence: the removed and renamed names that the peer has not followed. Empty: there are none. Any thread. */
struct slice address_changes_pending(struct store_view *v, struct arena *a, uint64_t cluster);

#endif
