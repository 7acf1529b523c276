/* Which account has given up an address, and when: tells the address's first holder since a mark from later ones. The history follows
 * a domain's renames and moves, and outlives its removal. Addresses are canonical. Any thread. */
#ifndef STORE_ADDRESS_HISTORY_H
#define STORE_ADDRESS_HISTORY_H

#include "store/store.h"

enum { STORE_FORMAT_ADDRESS_HISTORY = 5, STORE_FORMAT_NAME_HISTORY = 7 };

/* The present position in the history of the address's domain. It rises with each change, whatever the clocks do. */
uint64_t store_address_mark(struct store_view *v, struct slice address);
/* If the address leads to one account: may it have led to another one since the mark? A restored or moved account is the same.
 * If it is a list or unused: has it been taken from anybody since the mark? */
bool store_address_has_passed_on(struct store_view *v, struct slice address, uint64_t mark);
/* Has the address, in any spelling, been removed or renamed after this time of the state, and does it lead to somebody else now?
 * So it has if the name of its domain has passed to another domain. An alias that only got other targets does not count. */
bool store_address_is_reassigned(struct store_view *v, struct slice address, int64_t since_ms);

#endif
