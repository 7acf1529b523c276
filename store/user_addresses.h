/* The addresses and attributes of users without their accounts: sequential reads, for scans of many users. Any thread. */
#ifndef STORE_USER_ADDRESSES_H
#define STORE_USER_ADDRESSES_H

#include "store/store.h"

/* In the order of store_account_each. domain: empty for all. Starts behind the address `after` (empty: at the first), which
 * need not exist and may be in any domain. The address is valid only during the call. each() returns false to stop. */
void store_user_address_each(struct store_view *v, struct slice domain, struct slice after,
                             bool (*each)(void *arg, struct slice address, uint64_t account), void *arg);
/* The same for the users and aliases of one domain. An alias has the account 0. */
void store_domain_address_each(struct store_view *v, struct slice domain,
                               bool (*each)(void *arg, struct slice address, uint64_t account), void *arg);
/* The value of one attribute for each account that has any attribute, by id from behind `after`; empty if it lacks this one.
 * each() returns false to stop. */
void store_user_attribute_each(struct store_view *v, struct slice name, uint64_t after,
                               bool (*each)(void *arg, uint64_t account, struct slice value), void *arg);

#endif
