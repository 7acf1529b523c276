/* Sends the removals and renames of addresses to paired clusters, and takes theirs (store/address_change.h). */
#ifndef NODE_MOVE_ADDRESS_CHANGES_H
#define NODE_MOVE_ADDRESS_CHANGES_H

#include "node/core/background/job.h"
#include "node/pairing/routes.h"
#include "store/address_change.h"

#define ADDRESS_CHANGE_METHOD "pair.address" /* takes one struct address_change */

int address_changes_run(struct background_job *job); /* the sender, on the main loop of the leader */
pair_handler address_change_serve;

#endif
