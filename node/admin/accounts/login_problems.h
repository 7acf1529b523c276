/* Why a user cannot log in, for mailctl user show. Main loop. */
#ifndef NODE_ADMIN_LOGIN_PROBLEMS_H
#define NODE_ADMIN_LOGIN_PROBLEMS_H

#include "node/admin/admin.h"

/* Sets "login_problems" to a list of {code, text}, and "notes" to a line for each. */
void login_problems_show(const struct admin_call *c, struct store_view *v, const struct store_account *a, json_t *data);

#endif
