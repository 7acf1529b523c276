/* The part of a move's check that finds users whom the target already has in another domain. That happens when a user or a domain
 * was renamed after the target gave it away. An account exists only once in a store, so the copy could not complete. Main loop.
 *
 *   request   domain, the global ids of its accounts
 *   reply     findings, as JSON */
#ifndef NODE_MOVE_USERS_CHECK_H
#define NODE_MOVE_USERS_CHECK_H

#include "node/pairing/link.h"

#include <jansson.h>

#define MOVE_METHOD_USERS "move.users"

/* Appends to the findings. */
int move_users_check(struct frame *job, uint64_t cluster, struct slice domain, json_t *findings, struct err_detail *e);
pair_handler move_users_receive;

#endif
