/* Tests a migration's source before it is stored. A step of a coroutine (node/admin/steps.h). */
#ifndef NODE_ADMIN_MIGRATION_PROBE_H
#define NODE_ADMIN_MIGRATION_PROBE_H

#include "node/admin/steps.h"

/* Logs in as the users of `selection` (migration_select) until one succeeds. With `checks_all`, every one of them must pass the whole
 * check instead. False: the call has failed. */
[[nodiscard]] bool migration_probe(struct admin_call *c, const json_t *job, const json_t *selection, bool checks_all);

#endif
