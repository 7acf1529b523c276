/* mailctl user old-login, and its part in user show and user secure. Main loop. */
#ifndef NODE_ADMIN_OLD_LOGIN_H
#define NODE_ADMIN_OLD_LOGIN_H

#include "node/admin/admin.h"

/* If the argument "address" is an old address that still logs in, for a user whom the principal manages, replaces it with the
 * present one. After a read barrier. */
void admin_old_login_follow(struct admin_call *c);
/* Adds "old_logins" to a user's row, and ends the call with it. Takes the reference. */
void admin_old_logins_answer(struct admin_call *c, json_t *user);

#endif
