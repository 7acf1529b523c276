/* Which principal may run which operation on what. The rules are one table; an operation without a rule is denied to all but
 * local principals. admin_run enforces them. Main thread. */
#ifndef NODE_ADMIN_ACCESS_H
#define NODE_ADMIN_ACCESS_H

#include "base/slice.h"
#include "node/admin/principal.h"
#include "protocol/admin/verbs.h"

/* May it run the operation with some arguments? */
bool access_may_run(const struct principal *p, const struct admin_verb *verb);
/* Is the operation refused to all but local principals? */
bool access_is_local_only(const struct admin_verb *verb);
/* Does the operation need principal.fresh? Without it, admin_run fails with ERR_DENIED and ACCESS_REAUTHENTICATE as its text. */
bool access_is_sensitive(const struct admin_verb *verb);
#define ACCESS_REAUTHENTICATE "this change requires you to authenticate again"

/* Does the principal's role hold in this domain, or in the domain of this address? For handlers that filter lists. */
bool access_covers(const struct principal *p, struct slice address_or_domain);

#endif
