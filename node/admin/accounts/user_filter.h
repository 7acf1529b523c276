/* The filters of `user list` that look at a user's account and attributes. Any thread. */
#ifndef NODE_ADMIN_USER_FILTER_H
#define NODE_ADMIN_USER_FILTER_H

#include "protocol/admin/codec.h"
#include "store/user_cursor.h"

/* The texts are borrowed from the request. NULL or 0: any user. */
struct user_filter {
    const char *state, *kind;
    uint64_t full_percent;
    int64_t idle_since_ms;
};

/* Returns 0, or ERR_INVALID with the reason in e. */
int user_filter_init(struct user_filter *f, const struct admin_request *request, int64_t now_ms, struct err_detail *e);
bool user_filter_is_empty(const struct user_filter *f);
bool user_filter_matches(const struct user_filter *f, struct store_user_cursor *c, uint64_t account);

/* As user_last_login. */
uint64_t user_cursor_last_login(struct store_user_cursor *c, uint64_t account);

#endif
