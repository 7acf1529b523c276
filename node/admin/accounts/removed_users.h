/* Removed users (store/removed_users.h) as operators name them. */
#ifndef NODE_ADMIN_REMOVED_USERS_H
#define NODE_ADMIN_REMOVED_USERS_H

#include "node/admin/admin.h"

/* The accounts that the arguments "address" and "id" can mean, as new rows of `user removed list`. The last row may be the address's
 * present user, and then has "live". Reads all removed users, so not on the main loop. */
json_t *removed_users_find(struct store_view *v, const struct principal *p, const struct admin_request *request);
/* A new sentence for the next owner of a canonical address: that a removed account with mail had it. NULL: none did. Reads all removed
 * users. p: NULL stands for an administrator. */
json_t *removed_user_note(struct store_view *v, const struct principal *p, struct slice address);
/* Whether a removal erases the account before the user's own retention period ends. */
bool removal_cuts_retention(struct store_view *v, const struct store_account *a);

/* ---- main loop ---- */

/* A step (node/admin/steps.h): the one row that is meant, as from admin_own. NULL: the call has failed. */
json_t *removed_user_choose(struct admin_call *c, bool may_be_live);
/* The steps of `user reinstate` for a removed user. Ends the call. */
void removed_user_reinstate(struct admin_call *c);
/* After UserRemove: adds "kept_until_ms" to the result, and a note on the way back. */
void removed_user_report(struct admin_call *c);

#endif
