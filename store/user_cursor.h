/* Reads single values of many users. It keeps a cursor in each table, so that reading accounts in ascending order of their ids
 * is mostly sequential. Any order gives the same results. Any thread. */
#ifndef STORE_USER_CURSOR_H
#define STORE_USER_CURSOR_H

#include "store/store.h"

struct store_user_cursor;

struct store_user_summary {
    enum account_state state;
    uint64_t id, quota_bytes, inbox;
    int64_t created_ms;
};

/* Free it before the view is closed. */
struct store_user_cursor *store_user_cursor_new(struct store_view *v);
void store_user_cursor_free(struct store_user_cursor **c);

/* False: there is no such account. */
bool store_user_cursor_summary(struct store_user_cursor *c, uint64_t account, struct store_user_summary *summary_r);
/* As store_account.used_bytes. */
uint64_t store_user_cursor_used(struct store_user_cursor *c, const struct store_user_summary *summary);
/* Empty if the account lacks the attribute. Valid until the view is closed. */
struct slice store_user_cursor_attribute(struct store_user_cursor *c, uint64_t account, struct slice name);

#endif
