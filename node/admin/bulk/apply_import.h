/* What distinguishes `user import` from `apply`: the file may have only what a table of users can say, and each change is
 * authorized as the command that would make it alone. Errors are recorded with apply_wrong. Any thread. */
#ifndef NODE_ADMIN_APPLY_IMPORT_H
#define NODE_ADMIN_APPLY_IMPORT_H

#include "node/admin/bulk/apply.h"

/* While the file is read. False: the line is of another kind, or has another field. */
bool apply_import_line_check(struct apply *a, unsigned line, json_t *object);
/* Before the plan, so that neither its changes nor its errors tell of domains beyond a->importer's reach. */
void apply_import_reach_check(struct apply *a, struct store_view *v);
/* After the plan, and with no view open. */
void apply_import_authorize(struct apply *a, struct store *store);

#endif
