/* What happens to the references to a removed user, from STORE_FORMAT_REMOVAL on. Any thread.
 *
 * UserRemove records the address and starts a sweep, which removes it in every spelling from the places below. None of them admits
 * more than before when its last entry goes.
 *
 *   place                        without its last entry
 *   an alias's targets           the alias stays and has no recipient, so its mail does not fall to the catch-all
 *   list senders and send-as     NOBODY
 *   a catch-all, a forward       none
 *   allow and trust entries      none; block entries stay
 *   postmaster, queue.sources    unset
 *   journal.to, journal.of       NOBODY
 *   the senders of relay.*       NOBODY
 *
 * An alias that loses its last target was another address of the user. It is recorded too, and the next pass removes it from the
 * same places, so whoever becomes its target later inherits nothing. Until then it cannot get a target.
 *
 * The store has no index from an address to its references. The command itself does the first step, which is all of it in a small
 * directory; Upkeep does the others. One sweep serves all users who were removed before it began. Until it has ended, no user or
 * alias can get the address, and no domain rename can begin. */
#ifndef STORE_REMOVAL_H
#define STORE_REMOVAL_H

#include "store/store.h"

enum { STORE_FORMAT_REMOVAL = 4 };

#define NOBODY "none"

/* Is a sweep running? One lookup. */
bool store_removal_running(struct store_view *v);
/* Has it yet to finish with this canonical address? */
bool store_removal_pending(struct store_view *v, struct slice address);

#endif
