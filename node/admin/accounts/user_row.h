/* What `user list` and `user show` both say of a user. Any thread. */
#ifndef NODE_ADMIN_USER_ROW_H
#define NODE_ADMIN_USER_ROW_H

#include "store/store.h"

#include <jansson.h>

/* In seconds since the epoch; 0: none is recorded. */
uint64_t user_last_login(struct store_view *v, uint64_t account);
/* A new reference. */
json_t *user_row(struct store_view *v, const struct store_account *a);

#endif
