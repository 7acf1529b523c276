/* Accounts across the moves of their domains (store/ownership.h, store/global_id.h). Any thread. */
#ifndef STORE_MOVED_ACCOUNT_H
#define STORE_MOVED_ACCOUNT_H

#include "base/buf.h"
#include "store/store.h"

/* Appends the global ids of the domain's accounts, each a u64. */
void store_account_ids_write(struct store_view *v, struct slice domain, struct buf *out);
/* Also finds an account in the copy of a domain that is elsewhere. */
int store_account_get_global(struct store_view *v, uint64_t global, struct store_account *a_r);
/* Is the account in such a copy, or was it purged with one? *address_r is then its address, or empty after the purge. */
bool store_account_has_moved(struct store_view *v, uint64_t id, struct slice *address_r);

#endif
