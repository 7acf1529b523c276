/* Logins with the address from before a rename. Any thread.
 *
 * The permission is an attribute of the alias that the rename leaves, and names the account by its id. So it ends when the alias is
 * removed, taken over or pointed elsewhere, and no later user with either address inherits it. */
#ifndef NODE_DIRECTORY_OLD_LOGIN_H
#define NODE_DIRECTORY_OLD_LOGIN_H

#include "store/account_names.h"
#include "store/attributes.h"

/* OLD_LOGIN_ATTRIBUTE has these members in decimal, with spaces between them. */
struct old_login {
    uint64_t account;
    int64_t until_ms;
    int64_t since_s; /* a token that names the address and is older may be another user's */
};

/* Is the address an alias whose only target is a user? address: canonical. */
bool alias_user_find(struct store_view *v, struct slice address, struct store_account *account_r);
/* May this canonical address log in now, as that account? login_r may be NULL, and is set only if it may. */
bool old_login_find(struct store_view *v, struct slice address, int64_t now_ms, struct store_account *account_r,
                    struct old_login *login_r);
/* Adds the change to a command. An until_ms of 0 ends the permission. */
void old_login_change(struct arena *a, struct Merlion__AttributesSet *set, struct slice alias,
                      const struct old_login *login);

#endif
