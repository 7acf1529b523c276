/* How the migration commands change their users' state. Steps of a coroutine (node/admin/steps.h). */
#ifndef NODE_ADMIN_MIGRATION_MIGRATION_H
#define NODE_ADMIN_MIGRATION_MIGRATION_H

#include "node/admin/migration/users.h"

/* An editor changes `entry` and `user`. It runs again after a conflict. */
struct user_edit {
    struct admin_call *call;
    struct store_view *view;
    const json_t *job;
    struct store_account account;
    struct migration_entry entry;
    json_t *user;
};
typedef void user_editor(struct user_edit *e);

/* Enrolls those who are not in the migration. edit: NULL removes them instead. False: the call has failed. */
bool migration_users_change(struct admin_call *c, const json_t *job, const json_t *accounts, user_editor *edit);
/* As migration_select, but fails the call unless all that --user names are in the migration. */
json_t *migration_enrolled_select(struct admin_call *c);

#endif
