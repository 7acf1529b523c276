/* The credentials of a user besides the password: app passwords, OAuth tokens, and the API tokens that the user has
 * made. Only an administrator may see or revoke API tokens; other principals learn how many there are. Main loop. */
#ifndef NODE_ADMIN_USER_CREDENTIALS_H
#define NODE_ADMIN_USER_CREDENTIALS_H

#include "node/admin/admin.h"
#include "store/attributes.h"

/* Those that have not expired or ended, as CREDENTIALS_FIELDS (protocol/admin/verbs_shared.h). A new reference. */
json_t *user_credentials_describe(const struct admin_call *c, struct store_view *v, const struct store_account *a);
/* The same with the suspended API tokens of a leaver. */
json_t *user_credentials_revocable(const struct admin_call *c, struct store_view *v, const struct store_account *a);
/* An admin_call.after for a new password of the argument "address": sets "still_valid", with a note if there are any. */
void user_credentials_report(struct admin_call *c, json_t *data);
/* The same for commands after which only API tokens may still work, such as those of programs. */
void user_api_tokens_report(struct admin_call *c, json_t *data);
/* After UserRemove, whose result has the account's id: adds a note if API tokens that the user has made remain. */
void user_orphaned_tokens_report(struct admin_call *c, json_t *data);
/* Adds their revocation to a command, which keeps room for a few more changes. Repeat it while user_credentials_remain. */
void user_credentials_revoke(const struct admin_call *c, struct store_view *v, uint64_t account, struct arena *a,
                             struct Merlion__AttributesSet *set);
bool user_credentials_remain(const struct admin_call *c, struct store_view *v, uint64_t account);

#endif
