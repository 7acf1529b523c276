/* Colleagues are the accounts of one domain, with its domain aliases. Treat every other account as if it did not exist: it may be
 * another customer's. Any thread. Slices are valid until the view closes. */
#ifndef NODE_SHARING_COLLEAGUES_H
#define NODE_SHARING_COLLEAGUES_H

#include "store/store.h"

/* Also true for an account and itself. False if either does not exist. */
bool colleague_is(struct store_view *v, uint64_t user, uint64_t other);
/* The colleague, or the user, who has this calendar address. It may be locked or a leaver. False: an outsider, a list, or unknown. */
bool colleague_find(struct store_view *v, uint64_t user, struct slice address, struct store_account *found_r);
/* The canonical form of a calendar address, in the primary domain. False: it is not in the user's domain. */
bool colleague_address_form(struct store_view *v, struct arena *a, uint64_t user, struct slice address,
                            struct slice *form_r);
/* May the user look the account up? Not a leaver or one that refuses mail, and only rooms if the setting jmap.principals is "no". */
bool colleague_is_listed(struct store_view *v, uint64_t user, const struct store_account *other);
/* The listed accounts by address, the user included, after the one with the address `after` (empty: all). each() returns false to stop. */
void colleague_each(struct store_view *v, uint64_t user, struct slice after,
                    bool (*each)(void *arg, const struct store_account *a), void *arg);
/* The display name, or else the address. */
struct slice colleague_name(struct store_view *v, const struct store_account *a);

/* A calendar address (RFC 6638 2.4.1) is any spelling of the account's address, or an alias that leads to nobody else. It may
 * begin with "mailto:". */
bool calendar_address_is(struct store_view *v, const struct store_account *a, struct slice address);
/* Without "mailto:", the main address first. This searches the aliases for up to a few milliseconds. */
void calendar_address_each(struct store_view *v, const struct store_account *a,
                           void (*each)(void *arg, struct slice address), void *arg);

#endif
