/* Hidden accounts: created by UserAdd.hidden, filled by ordinary commands that name ids, and made visible in one step by
 * UserSet.activate. Any thread.
 *
 * A hidden account reserves its address and counts against its domain's limits. Otherwise it does not exist: store_account_get,
 * store_account_find and the listings leave it out, its shares grant nothing, and mail for it is deferred (RESOLVE_HIDDEN). Of the
 * commands that name a user by address, only UserRemove, the activation, and Share and SetRights without an actor find it.
 *
 * Below STORE_FORMAT_HIDDEN both fields are ignored, as older builds ignore them. */
#ifndef STORE_HIDDEN_H
#define STORE_HIDDEN_H

#include "store/store.h"

enum { STORE_FORMAT_HIDDEN = 5 };

/* One lookup. */
bool store_account_is_hidden(struct store_view *v, uint64_t account);
/* The next hidden account by id, or 0. One lookup. */
uint64_t store_hidden_next(struct store_view *v, uint64_t after);
/* As store_account_get and store_account_find, but they also find hidden accounts. */
int store_account_get_any(struct store_view *v, uint64_t id, struct store_account *a_r);
int store_account_find_any(struct store_view *v, struct slice address, struct store_account *a_r);

#endif
