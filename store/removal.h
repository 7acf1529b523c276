/* What happens to the references to a removed user, from STORE_FORMAT_REMOVAL on, and to those to a removed alias, from
 * STORE_FORMAT_ALIAS_REMOVAL on. Any thread.
 *
 * The command records the address and starts a sweep, which removes it in every spelling from the places of store/address_places.h.
 * An alias without targets stays and has no recipient, so its mail does not fall to the catch-all.
 *
 * An alias that loses its last target was another address of the user. It is recorded too, and the next pass removes it from the
 * same places, so whoever becomes its target later inherits nothing. Until then it cannot get a target.
 *
 * From STORE_FORMAT_SAFE_DEFAULTS on, the name of a removed domain or domain alias is recorded in the same way, and stands for all
 * its addresses. Those in a domain alias are not removed from the places that follow a rename, but get the name of its domain.
 *
 * The store has no index from an address to its references. The command itself does the first step, which is all of it in a small
 * directory; Upkeep does the others. One sweep serves all users who were removed before it began. Until it has ended, no user or
 * alias can get the address, and no domain rename can begin. */
#ifndef STORE_REMOVAL_H
#define STORE_REMOVAL_H

#include "store/store.h"

enum { STORE_FORMAT_REMOVAL = 4, STORE_FORMAT_ALIAS_REMOVAL = 5 };

#define NOBODY "none"

/* Is a sweep running, or are dormant references (store/dormant.h) returning? Two lookups. */
bool store_removal_running(struct store_view *v);
/* Has it yet to finish with this canonical address? */
bool store_removal_pending(struct store_view *v, struct slice address);

#endif
