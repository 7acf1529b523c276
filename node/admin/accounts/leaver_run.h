/* Carries out a leaver's record, one command after the other. Main loop.
 *
 * Most commands have no conditions, so only one call may work on a leaver at a time. It holds a lease in the record, which it takes
 * and renews by compare-and-set. When a lease expires with steps left, the leader continues (leaver_timer.h). */
#ifndef NODE_ADMIN_LEAVER_RUN_H
#define NODE_ADMIN_LEAVER_RUN_H

#include "node/admin/accounts/leaver_steps.h"
#include "node/admin/admin.h"

/* Among the arguments of a call: the member "warnings" of its answer. */
#define LEAVER_CALL_WARNINGS "leaver_warnings"

/* Reads the account in the argument "address", and its record if it has one. False: the call has failed, also because another one
 * holds the lease. */
bool leaver_open(struct admin_call *c, struct leaver *l_r);
void leaver_close(struct leaver *l);

/* Commits l->record with the changes in `command`, an AttributesSet in l->arena, and then runs the steps of the record's state.
 * Closes l, and ends the call. */
void leaver_run(struct admin_call *c, struct leaver *l, Merlion__Command *command);
/* Does the leaver_duty of the argument "address". After a read barrier. */
void leaver_duty_run(struct admin_call *c);

#endif
