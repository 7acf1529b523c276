/* The record of a leaver: what was ordered, what is left to do, and what an undo restores. It is a JSON object in an attribute of
 * the account, so it follows renames, is in backups, and is deleted with the account. Any thread.
 *
 *   user leave ─► leaving ─► left ─► (deleted)
 *                    ▲        │ │
 *                    └────────┘ └─► returning ─► (no record)
 *       a changed order, or the end of the forward
 *
 *   state                  one of the three above
 *   since_ms               when the user left
 *   revoked_ms             a revocation of credentials up to this time is known not to be from `user secure`
 *   lease, lease_ms        which call carries out steps, and until when (leaver_run.h)
 *   retry_ms               when the leader tries a refused step again
 *   until_ms, delete_ms    the end of forward and reply; the deletion. 0: never
 *   forwards, replies      the account's forward or vacation reply was set by the order, and has yet to end
 *   export                 the deletion waits for an export (leaver_export.h)
 *   delete_handed          the deletion may destroy mail that was handed over, without an export
 *   todo                   while leaving: forward {as in "was"}, reply {text, subject}, hand_to USER, tokens, script, lists,
 *                          meetings (node/admin/lifecycle/meetings.h)
 *   lists                  [{alias, target}], as memberships_find returned them
 *   handed                 [USER with the earlier share: rights, send_as, common_seen, acl [[mailbox, rights, optional name]],
 *                          optional dav {collection: level}]
 *   was                    state, script, forward {targets [USER], keep, by_user}, vacation {without its text}
 *
 * USER is {address, id, created_ms}, or {address} if that is no user's; a local one then has released_s (store/address_release.h). */
#ifndef NODE_ADMIN_LEAVER_RECORD_H
#define NODE_ADMIN_LEAVER_RECORD_H

#include "node/identity/access/principal.h"
#include "node/identity/auth/account_kind.h"

#include <jansson.h>

/* Further attributes of a leaver. */
#define LEAVER_VACATION_ATTRIBUTE "leaver.vacation" /* the text of the earlier vacation reply, which may fill one */
#define LEAVER_TOKEN_PREFIX "leaver."               /* followed by the key of an API token that the user has made */

/* Of an alias that a leaver was taken off: a time at which it existed, in decimal milliseconds. It tells the alias from a later one
 * of the same name. */
#define LEAVER_LIST_ATTRIBUTE "leaver.list"

#define LEAVER_LEAVING "leaving"
#define LEAVER_LEFT "left"
#define LEAVER_RETURNING "returning"

bool leaver_state_is(const json_t *record, const char *state);

/* A new reference; NULL if the account is no leaver. The view must have no viewer (store_view_as). */
json_t *leaver_record_get(struct store_view *v, uint64_t account);
/* The attribute's value, for free(). */
char *leaver_record_text(struct store_view *v, uint64_t account, const json_t *record);

/* A new USER. */
json_t *leaver_user_make(struct store_view *v, struct slice address);
/* For a USER that is no account: may its alias have been removed since? The sweep does not see this record. */
bool leaver_user_is_released(struct store_view *v, const json_t *user);
/* The same account at its present address, also if it was restored. False: it has been removed, or the address was no user's. */
bool leaver_user_find(struct store_view *v, const json_t *user, struct store_account *account_r);

/* Why the deletion must not happen even when its time has come: "hold", "export", "confirmation", "new-mail", "directory" or
 * "restore". NULL: nothing. */
const char *leaver_deletion_obstacle(struct store_view *v, const struct store_account *a, const json_t *record);

enum leaver_duty { LEAVER_NOTHING, LEAVER_RESUME, LEAVER_END_FORWARD, LEAVER_DELETE };
/* What the leader has to do now. */
enum leaver_duty leaver_duty(struct store_view *v, const struct store_account *a, const json_t *record, int64_t now_ms);

/* Sets the member "leaver" of an answer, as LEAVER_FIELDS (protocol/admin/verbs_shared.h), and adds notes. Leaves out the lists and
 * colleagues that the principal cannot reach. Does nothing for other accounts. */
void leaver_show(struct store_view *v, const struct principal *p, const struct store_account *a, json_t *answer);

#endif
