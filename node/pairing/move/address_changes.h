/* Sends the removals and renames of addresses to paired clusters, and takes theirs (store/address_change.h). */
#ifndef NODE_MOVE_ADDRESS_CHANGES_H
#define NODE_MOVE_ADDRESS_CHANGES_H

#include "node/pairing/routes.h"
#include "store/address_change.h"

#define ADDRESS_CHANGE_METHOD "pair.address" /* takes one struct address_change */

struct address_change_sender {
    bool is_leader, is_running;
};
/* Main loop, a few times a second. */
void address_changes_tick(struct address_change_sender *sender, struct services *s, bool is_leader);
pair_handler address_change_serve;

#endif
