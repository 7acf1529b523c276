/* Steps (node/admin/steps.h) of the operations that use the disruption lock (node/core/cluster/disruption.h). Main loop.
 * An operation repeats lock_read, its checks and lock_commit until the call has ended. */
#ifndef NODE_ADMIN_CLUSTER_LOCK_H
#define NODE_ADMIN_CLUSTER_LOCK_H

#include "node/admin/steps.h"
#include "node/core/cluster/disruption.h"

/* After a read barrier. False: the call has ended, now or before. */
bool lock_read(struct admin_call *c, struct disruption *lock);
/* Fails the call unless the lock can be taken. */
bool lock_is_available(struct admin_call *c, const struct disruption *lock);
/* Commits disruption_command with the audit record. False: the call has ended, or the lock has changed meanwhile. */
bool lock_commit(struct admin_call *c, struct disruption *lock, enum disruption_kind kind, json_t *record);
/* Ends what holds the lock, if it is of that kind; DISRUPTION_NONE: of any. Returns an object with notes, as from admin_own, or
 * nullptr if the call has failed. */
json_t *lock_cancel(struct admin_call *c, enum disruption_kind kind);

#endif
