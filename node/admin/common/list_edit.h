/* Adding entries to a list-valued option, and removing them, without overwriting a concurrent change. Main loop.
 *
 * A handler reads the present value after a read barrier, edits it, and proposes the result with admin_propose_or_retry, on the
 * condition that the value is still the one that it read. */
#ifndef NODE_ADMIN_LIST_EDIT_H
#define NODE_ADMIN_LIST_EDIT_H

#include "node/admin/admin.h"

/* Changes an array of strings, ignoring letter case. Adding an entry that is there changes nothing. False: the call has failed,
 * because one to be removed is not there. `what` names the list in that error. */
bool list_edit(struct admin_call *c, json_t *list, const json_t *given, bool add, const char *what);

#endif
