/* The alias target "*@DOMAIN", which stands for the users that the alias's own domain has when a message arrives. Any thread.
 *
 * It has this meaning only as the target of an alias in that domain, so no sender, forward or other customer can use it to get
 * past a list's restrictions. Shared mailboxes and leavers are left out. */
#ifndef STORE_EVERYONE_H
#define STORE_EVERYONE_H

#include "store/store.h"

enum { STORE_FORMAT_EVERYONE = 4 };

static inline bool target_is_wildcard(struct slice target)
{
    return target.n > 2 && target.p[0] == '*' && target.p[1] == '@';
}
/* False also below that format, and if a user or alias has the address. alias, target: canonical. */
bool store_target_is_everyone(struct store_view *v, struct slice alias, struct slice target);
/* Is the account among everyone in its domain? */
bool store_everyone_has(struct store_view *v, uint64_t account);
bool store_account_is_leaver(struct store_view *v, uint64_t account);

#endif
