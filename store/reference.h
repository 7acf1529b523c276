/* Where a reference to an address leads now: to the owner that the address had when it was written, or nowhere
 * (docs/internals/accounts.md). Any thread. Domains are A-labels, in any case. A new spelling is allocated in the arena. */
#ifndef STORE_REFERENCE_H
#define STORE_REFERENCE_H

#include "base/mem.h"
#include "store/sieve.h"

/* For an address that was written at that time of the state, in a place that no sweep changes, such as a script. False: the address
 * or its domain has been removed or given to somebody else since. An alias that only got other targets is still the same, and so is a
 * restored user. If the domain has lost this name but has another, *address gets that one. */
[[nodiscard]] bool store_reference_follow(struct store_view *v, struct arena *a, int64_t written_ms,
                                          struct slice *address);
/* The same for an address that a script sends to. One that leads nowhere counts as written anew when the script is saved without a
 * change. written: as the script has it. *address: with A-labels. */
[[nodiscard]] bool store_script_follow(struct store_view *v, struct arena *a, const struct store_script *script,
                                       struct slice written, struct slice *address);
/* Has this canonical name been taken from a domain, here or in a paired cluster, after that time, and not been given back to it? */
bool store_domain_was_freed(struct store_view *v, struct slice domain, int64_t since_ms);
/* For the target of an alias, catch-all or forward: what a running sweep (store/removal.h) will make of it. False: it removes it. */
[[nodiscard]] bool store_target_follow(struct store_view *v, struct arena *a, struct slice *target);

#endif
