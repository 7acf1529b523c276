/* What the operations on settings share. Main loop. */
#ifndef NODE_ADMIN_SETTING_CHANGE_H
#define NODE_ADMIN_SETTING_CHANGE_H

#include "node/admin/admin.h"

/* The setting in the argument `name`. NULL: the call has failed. */
const struct setting *setting_named(struct admin_call *c);
/* After a read barrier: checks the argument `value`, gives it to that setting, and ends the call. */
void setting_change(struct admin_call *c);
/* For admin_call.finish: warns of MX hosts that a new value of mta_sts shuts out. */
void setting_sts_warn(struct admin_call *c);

#endif
