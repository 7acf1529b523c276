/* Carries out a leaver's record, one command after the other. Main loop.
 *
 * Most commands have no conditions, so only one call may work on a leaver at a time. It holds a lease in the record, which it takes
 * and renews by compare-and-set. When a lease expires with steps left, the leader continues (leaver_timer.h). */
#ifndef NODE_ADMIN_LEAVER_RUN_H
#define NODE_ADMIN_LEAVER_RUN_H

#include "node/admin/lifecycle/parts.h"

/* For how long a call still holds the lease; 0 or less: none does. */
int64_t leaver_lease_left_ms(const struct lifecycle *l);
/* lifecycle_read, which also fails the call if another one holds the lease. */
bool leaver_read(struct lifecycle *l);
/* Commits l->record with the changes in `command`, an AttributesSet, runs the steps of the record's state, and ends the call. */
void leaver_run(struct lifecycle *l, Merlion__Command *command);
/* Does the account's leaver_duty, and ends the call. */
void leaver_duty_run(struct lifecycle *l);
/* Leaves an undo nothing of the user's to bring back, and with `lock` not even the right to log in. The caller writes the record with
 * this AttributesSet. */
void leaver_saved_erase(struct lifecycle *l, Merlion__Command *command, bool lock);

#endif
