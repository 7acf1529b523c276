/* mailctl directory sync and status, and what the user commands know about the sync. Main loop. */
#ifndef NODE_ADMIN_DIRECTORY_SYNC_H
#define NODE_ADMIN_DIRECTORY_SYNC_H

#include "node/admin/admin.h"

extern const struct admin_handler_entry admin_directory_sync_handlers[];

/* For mailctl user show: adds "source", and for a directory's account "directory". */
void admin_directory_user_show(struct store_view *v, const struct store_account *account, json_t *data);
/* For mailctl user lock: if the sync has locked the user in the argument "address", makes that lock the administrator's, which the
 * sync does not lift. Then `then`, or the call fails. */
void admin_directory_lock_take(struct admin_call *c, admin_handler *then);

#endif
