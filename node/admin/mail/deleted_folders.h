/* The first part of `undelete` and `undelete list`: the folders themselves (store/deleted_folders.h). */
#ifndef NODE_ADMIN_MAIL_DELETED_FOLDERS_H
#define NODE_ADMIN_MAIL_DELETED_FOLDERS_H

#include "node/admin/admin.h"

constexpr size_t DELETED_TARGET_SIZE = 2048; /* more than a valid name, so that one which is cut is refused */

/* Where the contents of a selected folder go: the subfolders of --mailbox stay below --to. Any thread. Returns target_r. */
char *deleted_target(const struct admin_call *c, struct slice folder, char target_r[DELETED_TARGET_SIZE]);
/* A step of a coroutine. Lists the selected folders that are missing as "folders" of admin_result, and unless is_listed re-creates
 * them. False: the call has failed. */
[[nodiscard]] bool deleted_folders_restore(struct admin_call *c, bool is_listed);

#endif
