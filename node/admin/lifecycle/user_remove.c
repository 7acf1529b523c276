/* mailctl user remove and user erase. The store keeps or erases the account (store/removed_users.h), and sweeps the references to it
 * (store/removal.h). Main loop. */
#include "base/json.h"
#include "node/admin/accounts/references.h"
#include "node/admin/accounts/removed_users.h"
#include "node/admin/accounts/rooms.h"
#include "node/admin/accounts/user_credentials.h"
#include "node/admin/accounts/user_references.h"
#include "node/admin/common/commands.h"
#include "node/admin/common/mail.h"
#include "node/admin/logins/session.h"
#include "node/admin/steps.h"

enum { NOTES_MAX = 20 };

/* Only what needs the operator's attention. NULL: nothing does. */
static json_t *note_of(const json_t *reference)
{
    static const char *const notes[][4] = {
        {"alias", "emptied", "The alias ", " now has no target, and its mail is rejected."},
        {"list-sender", "emptied", "Nobody may send to ", " any more."},
        {"catch-all", "emptied", "The domain ", " no longer has a catch-all."},
        {"forward", "emptied", "The mail of ", " is no longer forwarded."},
        {"setting", "emptied", "The setting ", " named only this user: give it a new value."},
        {"script", "stays", "A Sieve script of ", " still has this address."},
    };
    const char *kind = json_get_string(reference, "kind");
    const char *fate = json_get_string(reference, "on_removal");
    if (reference_empties_postmaster(reference))
        return json_sprintf("The alias %s now has no target. Its mail goes to the setting postmaster or, without that, "
                            "to an administrator: run mailctl domain postmaster.",
                            json_get_string(reference, "name"));
    for (size_t i = 0; i < sizeof notes / sizeof *notes; i++)
        if (strcmp(kind, notes[i][0]) == 0 && strcmp(fate, notes[i][1]) == 0)
            return json_sprintf("%s%s%s", notes[i][2], json_get_string(reference, "name"), notes[i][3]);
    return NULL;
}

static void report(struct admin_call *c, json_t *found)
{
    json_t *result = admin_result(c);
    json_object_update_missing_new(result, json_pack("{s:[], s:o}", "notes", "references",
                                                     json_is_array(found) ? json_incref(found) : json_array()));
    user_orphaned_tokens_report(c, result);
    for (size_t i = 0, n = 0; i < json_array_size(found) && n < NOTES_MAX; i++) {
        json_t *note = note_of(json_array_get(found, i));
        if (note)
            admin_note(result, note);
        n += note != NULL;
    }
}

/* erased: the account that must have the address, and is not kept; or 0. */
static void live_user_remove(struct admin_call *c, uint64_t erased)
{
    COMMAND(UserRemove, user_remove, USER_REMOVE);
    op.address = arg(c, "address");
    op.if_account = erased;
    op.erase = erased != 0;
    json_t *found = user_references_find(c);
    struct store_account a;
    struct store_view *v = found && !erased ? admin_view_if_possible(c) : NULL;
    const bool is_cut = admin_account_find(v, op.address, &a) && removal_cuts_retention(v, &a);
    if (!found || !room_vacate(c, op.address) ||
        !admin_commit(c, &command, "address", "see: mailctl user list; to release a legal hold: mailctl user release"))
        return;
    report(c, found);
    if (!erased)
        removed_user_report(c);
    if (is_cut)
        admin_note(admin_result(c),
                   json_sprintf("The user's own retention period (%d days) does not delay the erasure.", a.keep_days));
    (void)user_references_sweep_wait(c, op.address, found);
    admin_done_on_all(c);
}

ADMIN_COROUTINE(user_remove)
{
    live_user_remove(c, 0);
}

ADMIN_COROUTINE(user_erase)
{
    COMMAND(UserRemove, user_remove, USER_REMOVE);
    const json_t *user = removed_user_choose(c, true);
    op.removed = json_get_u64(user, "id");
    if (json_get_bool(user, "live"))
        live_user_remove(c, op.removed);
    else if (user && admin_commit(c, &command, "address", "see: mailctl user removed list"))
        admin_done(c);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(user_remove, 430, user_remove,
    .name = "user remove",
    .preview = PREVIEW(user_removal),
    .summary = "Remove a user, who can be reinstated for deleted.days",
    .about =
        "Closes the user's sessions, and frees the address. The account is kept for `deleted.days`, and `mailctl user "
        "reinstate` brings it back. Then it is erased. If that setting is 0, or before `mailctl upgrade finalize` has "
        "activated data format 8, it is erased at once (JSON: `kept_until_ms` is null).\n\n"
        "The user is also removed from aliases, lists, forwards, catch-alls, allow lists and settings, so that the next "
        "owner of the address inherits nothing. So are the aliases that led only to the user. `mailctl user references` "
        "shows these places beforehand, and the result has the same list (JSON: `references`).\n\n"
        "The command waits about two seconds for all nodes to apply the change, and names those that have not (JSON: "
        "`unreached`). The exit status is still 0.",
    .manual = "guide/users-and-quotas.md",
    .examples = "mailctl user remove ann@example.org\nmailctl user remove ann@example.org --yes\n",
    .args = {ADDRESS_ARG},
    .destroys = "the user's account with all mail, calendars and contacts",
    .undo = "user reinstate",
    .confirm = "Remove %s and all their mail?",
    .done = "Removed user %s.\n",
    .route = {"DELETE", "/users/{address}",
              "{" USER_FIELDS ", references:[{kind, name, detail, on_removal}], kept_until_ms:int|null, " UNREACHED "}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE, BY_ADDRESS})

ADMIN_OPERATION(user_erase, 432, user_erase,
    .name = "user erase",
    .barrier = BARRIER_REQUIRED,
    .preview = PREVIEW(user_erasure),
    .summary = "Erase a user or a removed user at once, with all their data",
    .about =
        "This cannot be undone, and is refused for a user on legal hold. Disk space is freed in the background, at about "
        "a million messages a minute; the metric `merlion_upkeep_pending` is 1 meanwhile. Existing backups keep the "
        "account until they expire.",
    .manual = "guide/users-and-quotas.md",
    .examples = "mailctl user erase ann@example.org\nmailctl user erase ann@example.org --id 17\n",
    .args = {ADDRESS_ARG, {"id", ADMIN_COUNT, .help = "which account, if several have or had the address; see `mailctl user removed list`"}},
    .destroys = "the user's account with all mail, calendars and contacts",
    .confirm = "Erase %s and all their mail? This cannot be undone.",
    .done = "Erased user %s.\n",
    .route = {"POST", "/users/{address}/erase",
              "{" USER_FIELDS ", references?:[{kind, name, detail, on_removal}], unreached?:[string]}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE, BY_ADDRESS, .free = "id"})
