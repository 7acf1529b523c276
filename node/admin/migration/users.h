/* The users that a migration command is about, and its result. Steps of a coroutine (node/admin/steps.h). */
#ifndef NODE_ADMIN_MIGRATION_USERS_H
#define NODE_ADMIN_MIGRATION_USERS_H

#include "node/admin/steps.h"
#include "node/transfer/migration/state.h"

/* The argument "domain", which migration_open makes canonical. */
struct slice migration_domain(const struct admin_call *c);
/* Every command's first step. Returns the job as from admin_own, which is empty if there is none and `may_be_new`. NULL: the call has
 * failed. */
json_t *migration_open(struct admin_call *c, bool may_be_new);
bool migration_names_users(const struct admin_call *c);

/* The accounts that --user and --group name, or all of the domain, in the order of their addresses:
 *
 *     enrolled    the ids of those in the migration
 *     others      the ids of the rest; of those with MIGRATION_LEFT only if --user names them
 *     omitted     a user who is neither in the migration nor was taken out of it
 *     reused      the set of the addresses of those others who have MIGRATION_LEFT
 *     renamed     the set of the source addresses that enrolled users of the domain no longer have here
 *     superior    an enrolled user of the domain, named or not, whom the principal does not manage. The lists have no such users
 *     uncopied    an enrolled user whose first copy is incomplete
 *     uncut       an enrolled user who is not cut over
 *     working     the id of an enrolled user whose last pass has succeeded
 *     started     true if copying was started for any user of the domain
 *
 * As from admin_own. NULL: the call has failed. */
json_t *migration_select(struct admin_call *c);

/* The result of `migration left-behind` for those users, as from admin_own. It also has "open", the set of the IDs of all entries that
 * are not accepted, and "accounts", their users. NULL: the call has failed. */
json_t *migration_behind(struct admin_call *c);

/* The result of `migration status` for those users, as from admin_own. With a pass, it first waits until no requested pass is
 * outstanding, and counts as failed whoever has not passed that one. NULL: the call has failed. */
json_t *migration_status(struct admin_call *c, enum migration_pass awaited);

#endif
