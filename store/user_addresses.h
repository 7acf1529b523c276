/* The addresses of users without their accounts: a sequential read, for scans of many users. Any thread. */
#ifndef STORE_USER_ADDRESSES_H
#define STORE_USER_ADDRESSES_H

#include "store/store.h"

/* In the order of store_account_each. domain: empty for all. Starts behind the address `after` (empty: at the first), which
 * need not exist and may be in any domain. The address is valid only during the call. each() returns false to stop. */
void store_user_address_each(struct store_view *v, struct slice domain, struct slice after,
                             bool (*each)(void *arg, struct slice address, uint64_t account), void *arg);

#endif
