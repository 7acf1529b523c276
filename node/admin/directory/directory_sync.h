/* mailctl directory sync and status, and what the user commands know about the sync. Main loop. */
#ifndef NODE_ADMIN_DIRECTORY_SYNC_H
#define NODE_ADMIN_DIRECTORY_SYNC_H

#include "node/admin/admin.h"
#include "store/attributes.h"

/* For mailctl user show: adds "source", and for a directory's account "directory". */
void admin_directory_user_show(struct store_view *v, const struct store_account *account, json_t *data);
/* For mailctl user lock: if the sync has locked the user in the argument "address", makes that lock the administrator's, which the
 * sync does not lift. Then `then`, or the call fails. */
void admin_directory_lock_take(struct admin_call *c, admin_handler *then);
/* For mailctl user unlock: forgets that user's failed binds (node/identity/auth/lockout.h). Then `then`, or the call fails. */
void admin_directory_lockout_clear(struct admin_call *c, admin_handler *then);
/* Adds the changes that make an account a local one. */
void admin_directory_user_detach(struct arena *a, struct Merlion__AttributesSet *set, uint64_t account);
/* Is the account locked by the sync of a directory that still manages it? Any thread. */
bool admin_directory_has_locked(struct store_view *v, const struct store_account *account);

#endif
