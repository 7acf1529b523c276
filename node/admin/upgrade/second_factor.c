/* Whom the rules of node/identity/auth/second_factor.h affect when the upgrade is finalized. Compute threads. */
#include "node/identity/auth/second_factor.h"

#include "node/admin/upgrade/affected.h"
#include "node/identity/auth/account_role.h"
#include "node/identity/auth/app_password.h"

static const struct effect password_refused = {"second-factor-password-refused",
                                               "The password of a user with a second factor will stop working in mail "
                                               "clients, so each device needs an app password "
                                               "(mailctl user app-password add)",
                                               "user", "users"};
static const struct effect role_unusable = {
    "role-needs-second-factor",
    "A role will work with a password only after its holder has set up a second factor, which the console asks for",
    "user", "users"};

static void user_visit(struct preview *p, const struct store_account *a, const void *)
{
    if (second_factor_enrolled(p->view, a->id)) {
        if (!app_password_policy_of_user(p->view, a).required)
            preview_add(p, &password_refused, a->address, 0, 0);
    } else if (account_role(p->view, a->id) != ROLE_USER) {
        preview_add(p, &role_unusable, a->address, 0, 0);
    }
}

void upgrade_affected_second_factor(struct preview *p)
{
    preview_users(p, owner_cluster(), user_visit, nullptr);
}
