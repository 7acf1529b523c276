/* mailctl user secure and user credentials revoke. Both can be repeated after any failure. Main loop. */
#include "base/json.h"
#include "node/identity/access/link_record.h"
#include "node/identity/access/role_grant.h"
#include "node/admin/accounts/old_login.h"
#include "node/admin/accounts/user_credentials.h"
#include "node/admin/common/mail.h"
#include "node/admin/directory/directory_sync.h"
#include "node/admin/lifecycle/leaver_run.h"
#include "node/admin/lifecycle/secure_findings.h"
#include "node/admin/lifecycle/secured_items.h"
#include "node/admin/logins/session.h"
#include "node/identity/auth/admission.h"
#include "node/identity/auth/password.h"
#include "node/identity/auth/second_factor.h"
#include "node/identity/auth/web_login.h"
#include "node/transport/senders/entry.h"
#include "protocol/admin/display_name.h"
#include "protocol/admin/result.h"
#include "store/secured.h"

enum { STEPS_MAX = 5000, LEASE_POLL_MS = 100 };
#define REPEAT_HINT "run the command again: it continues where it has stopped"

/* ---- the report ---- */

/* command: of mailctl, to which the address is appended; may be NULL. A note is one line. */
static void todo_add(json_t *report, const char *code, const char *text, const char *command)
{
    const char *address = json_get_string(report, "address");
    json_t *notes = json_object_get(report, "notes");
    json_array_append_new(json_object_get(report, "todo"), json_pack("{s:s, s:s}", "code", code, "text", text));
    json_array_append_new(notes, json_sprintf("To do: %s", text));
    if (command)
        json_array_append_new(notes, json_sprintf("    mailctl %s %s", command, address));
}

static void token_reviews_add(json_t *report)
{
    const json_t *names = json_object_get(report, "api_tokens");
    if (json_array_size(names) > 0)
        todo_add(report, "review-token-audit", "Review in the audit log what the revoked API tokens did.", NULL);
    for (size_t i = 0; i < json_array_size(names); i++)
        json_array_append_new(
            json_object_get(report, "notes"),
            json_sprintf("    mailctl audit --who token:%s", json_string_value(json_array_get(names, i))));
}

static void revocation_todos_add(json_t *report, struct store_view *v, const struct store_account *a)
{
    if (json_get_int(report, "other_api_tokens")) {
        admin_incomplete(report, json_string("API tokens that the user has made still work."));
        todo_add(report, "revoke-api-tokens", "Ask an administrator to revoke the API tokens that the user has made.",
                 "user credentials revoke");
    }
    token_reviews_add(report);
    if (account_has_provider(v, a))
        todo_add(report, "end-provider-sessions",
                 "End the user's sessions and refresh tokens at the OpenID provider: they can still get new tokens.",
                 NULL);
}

struct share_search {
    uint64_t owner;
    bool found;
};

static bool share_see(void *arg, struct slice, const struct store_sharing *s)
{
    struct share_search *search = arg;
    search->found = s->account == search->owner || (s->member_id == search->owner && !s->refused);
    return !search->found;
}

static void reviews_add(json_t *report, const struct lifecycle *l, bool had_vacation)
{
    struct share_search shares = {.owner = l->account.id};
    store_share_each(l->view, l->account.id, NULL, share_see, &shares);
    if (lifecycle_sieve(l).count)
        todo_add(report, "review-scripts", "Review the user's Sieve scripts before one is activated again.",
                 "sieve list");
    if (had_vacation)
        todo_add(report, "review-vacation", "Review the out-of-office reply before it is set again.", NULL);
    if (l->has_sender_name || lifecycle_attribute(l, DISPLAY_NAME_ATTRIBUTE).n)
        todo_add(report, "review-names", "Check the display name, and have the user check their sender names.",
                 "user show");
    if (shares.found)
        todo_add(report, "review-shares", "Review who has access to the user's own and shared mailboxes.",
                 "share list");
    if (role_stored(l->view, l->account.id).n)
        todo_add(report, "review-audit", "The user has a role: review their changes in the audit log.", "audit --who");
    todo_add(report, "review-queue", "Release or cancel the user's held messages, if there are any.",
             "queue list --sender");
}

static void recovery_todos_add(json_t *report, const struct lifecycle *l)
{
    if (account_has_provider(l->view, &l->account))
        todo_add(report, "change-provider-password", "Change the user's password at the OpenID provider.", NULL);
    if (json_get_bool(report, "password"))
        todo_add(report, "set-password", "Set a new password, or create a reset link after the unlock.", "user passwd");
    else
        todo_add(report, "change-directory-password",
                 "Change the password in the LDAP directory. Active Directory accepts the old one for another hour.",
                 NULL);
    todo_add(report, "unlock", "Then unlock the user.", "user unlock");
}

static void removals_note(json_t *report, const char *key, const char *verb)
{
    const json_t *removed = json_object_get(report, key);
    JSON_EACH(r, removed)
        admin_note(report, json_sprintf("%s %s %s%s%s", verb, json_get_text(r, "kind"), json_get_text(r, "name"),
                                        json_get_text(r, "value")[0] ? ": " : "", json_get_text(r, "value")));
}

static bool sender_rule_report(void *l, struct slice name, struct slice value)
{
    lifecycle_removed(l, "sender-rule", slice_from(name, strlen(SENDER_ENTRY_PREFIX)), value);
    secured_item_keep(l, "sender-rule", slice_from(name, strlen(SENDER_ENTRY_PREFIX)), value, NULL);
    return true;
}

/* What a leaver's undo would have restored. */
static void saved_report(json_t *report, struct lifecycle *l)
{
    struct slice reply = lifecycle_attribute(l, LEAVER_VACATION_ATTRIBUTE);
    JSON_EACH(target, json_object_get(lifecycle_was(l, "forward"), "targets"))
        json_array_append(json_object_get(report, "forward"), json_object_get(target, "address"));
    if (reply.n)
        lifecycle_removed(l, "vacation", slice_str(json_get_text(lifecycle_was(l, "vacation"), "subject")), reply);
}

/* What is about to end. Hooks add to "removed" and "identity_targets". */
static void findings_report(json_t *report, struct lifecycle *l)
{
    struct web_logins logins;
    struct store_script active = lifecycle_sieve(l).active;
    web_logins_get(l->view, l->account.id, replication_clock_ms(l->call->host->services->replication), &logins);
    json_object_update_new(report, json_pack("{s:b, s:o, s:b, s:b, s:o, s:o, s:[], s:[], s:b}", "password",
                                             account_password_kind(l->view, &l->account) == CREDENTIAL_LOCAL_PASSWORD,
                                             "web_logins", number(logins.n), "link",
                                             lifecycle_attribute(l, LINK_ATTRIBUTE).n > 0, "second_factor",
                                             second_factor_enrolled(l->view, l->account.id), "forward",
                                             admin_texts(lifecycle_forward(l).targets), "script",
                                             active.version ? admin_text(active.name) : json_null(), "identity_targets",
                                             "removed", "truncated", false));
    store_attribute_each(l->view, owner_account(l->account.id), SLICE_LITERAL(SENDER_ENTRY_PREFIX), slice_str(""),
                         sender_rule_report, l);
}

/* ---- the steps; false: the call has failed ---- */

static bool revocation_begin(struct admin_call *c, struct lifecycle *l)
{
    if (!lifecycle_read(l))
        return false;
    json_object_update_new(admin_result(c), user_credentials_revocable(c, l->view, &l->account));
    json_object_update_new(admin_result(c),
                           json_pack("{s:o, s:o, s:[], s:[]}", "address", admin_text(l->account.address), "id",
                                     number(l->account.id), "todo", "notes"));
    return true;
}

static bool step_end(struct admin_call *c, struct lifecycle *l)
{
    if (c->tries++ < STEPS_MAX)
        return lifecycle_read(l);
    return admin_refuse(c, ERR_CONFLICT, REPEAT_HINT,
                        "there is more to undo, or the account is being changed at the same time");
}

static bool credentials_revoke(struct admin_call *c, struct lifecycle *l)
{
    do {
        Merlion__Command *command = lifecycle_attributes(l);
        user_credentials_revoke(c, l->view, l->account.id, &l->arena, command->attributes_set);
        if (leaver_state_is(l->record, LEAVER_LEFT) && !lifecycle_may_be_secured(l)) {
            json_object_set_new(l->record, "revoked_ms", json_integer(lifecycle_now_ms(l)));
            lifecycle_record_write(l, command);
        }
        if (!admin_commit(c, command, "address", REPEAT_HINT) || !step_end(c, l))
            return false;
    } while (user_credentials_remain(c, l->view, l->account.id));
    return true;
}

ADMIN_COROUTINE(user_revoke)
{
    AUTO(lifecycle) l = {.call = c};
    if (revocation_begin(c, &l) && credentials_revoke(c, &l)) {
        revocation_todos_add(admin_result(c), l.view, &l.account);
        admin_done_on_all(c);
    }
}

/* The lock makes the leader destroy push subscriptions too, so one that is gone is no failure. */
static bool object_destroy(struct admin_call *c, const Merlion__Command *command)
{
    struct admin_outcome outcome;
    int rc = admin_try(c, command, &outcome);
    if (rc == 0 || rc == ERR_NOTFOUND)
        return true;
    return admin_refuse(c, rc, REPEAT_HINT, "%s", outcome.why.text);
}

/* What a command removes is stored first. Only the lock does not wait for that. */
static bool step_commit(struct admin_call *c, struct lifecycle *l, const Merlion__Command *command)
{
    bool waits = l->part != LIFECYCLE_PART_profile;
    const Merlion__Command *save = waits ? secure_findings_save(l) : NULL;
    return (!save || admin_commit_step(c, save, REPEAT_HINT)) && (!waits || secured_items_save(l, REPEAT_HINT)) &&
           (command->object && command->object->destroy ? object_destroy(c, command)
                                                        : admin_commit_step(c, command, REPEAT_HINT));
}

/* An undo that is under way may have a command in flight, so it has to end first. */
static bool parts_secure(struct admin_call *c, struct lifecycle *l)
{
    do {
        const Merlion__Command *command = lifecycle_next(l, LIFECYCLE_SECURE);
        if (!command && (!leaver_state_is(l->record, LEAVER_RETURNING) || leaver_lease_left_ms(l) <= 0))
            return true;
        if (!command)
            (void)admin_sleep(c, LEASE_POLL_MS);
        else if (!step_commit(c, l, command))
            return false;
    } while (step_end(c, l));
    return false;
}

/* A `user leave` may have saved the earlier state until this mark is set, so the parts are checked again. */
static bool mark_set(struct admin_call *c, struct lifecycle *l)
{
    char now[24];
    struct store_script script;
    int64_t ms = lifecycle_now_ms(l);
    for (struct slice rest = lifecycle_sieve(l).scripts; store_script_next(&rest, &script);)
        ms = script.modified_ms > ms ? script.modified_ms : ms; /* dated by another clock */
    snprintf(now, sizeof now, "%lld", (long long)ms);
    return admin_commit_step(c, lifecycle_set(l, lifecycle_attributes(l), SECURED_ATTRIBUTE, slice_str(now)),
                             REPEAT_HINT) &&
           lifecycle_read(l) && parts_secure(c, l);
}

/* This includes scheduled mail, and mail with other sender addresses. The role `helpdesk` may hold mail only in this way. */
static bool queue_hold(struct admin_call *c, struct slice address)
{
    json_t *held;
    struct err_detail e;
    struct principal actor = c->principal;
    if (actor.role == ROLE_HELPDESK)
        actor.role = actor.confined ? ROLE_DOMAIN_ADMINISTRATOR : ROLE_ADMINISTRATOR;
    int rc = admin_invoke(c, &actor, "queue hold", json_pack("{s:o}", "sender", admin_text(address)), &held, &e);
    if (rc)
        admin_fail(c, rc, REPEAT_HINT, "the account is locked, but its queued mail is not on hold yet: %s", e.text);
    else
        json_object_set(admin_result(c), "held_messages", json_object_get(held, "messages"));
    return rc == 0;
}

static bool account_secure(struct admin_call *c, struct lifecycle *l)
{
    json_t *report = admin_result(c);
    bool had_vacation = lifecycle_sieve(l).vacation != 0;
    secured_items_begin(l);
    lifecycle_scripts_keep(l);
    findings_report(report, l);
    saved_report(report, l);
    secure_findings_load(l);
    if (!parts_secure(c, l) || !mark_set(c, l))
        return false;
    removals_note(report, "removed", "Removed");
    removals_note(report, "found_earlier", "An earlier run found the");
    if (json_get_bool(report, "truncated"))
        admin_note(report, json_string("More was removed than is listed here."));
    secured_items_report(l);
    revocation_todos_add(report, l->view, &l->account);
    reviews_add(report, l, had_vacation);
    recovery_todos_add(report, l);
    return queue_hold(c, l->account.address);
}

ADMIN_COROUTINE(user_secure)
{
    AUTO(lifecycle) l = {.call = c};
    admin_old_login_follow(c);
    password_hash_unknown(c->password);
    admin_directory_lock_take(c, admin_wake); /* the directory sync must not lift this lock */
    if (admin_wait(c) && revocation_begin(c, &l) && account_secure(c, &l))
        admin_done_on_all(c);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define REVOKED_COLUMNS \
    {"app_passwords", "APP PASSWORDS REVOKED", ADMIN_JOINED}, {"oauth_tokens", "OAUTH TOKENS REVOKED", ADMIN_TEXT}, \
    {"api_tokens", "API TOKENS REVOKED", ADMIN_JOINED}
#define REVOKED_FIELDS USER_FIELDS ", " CREDENTIALS_FIELDS ", todo:[{code, text}], " UNREACHED

ADMIN_OPERATION(user_credentials_revoke, 402, user_revoke,
    .name = "user credentials revoke",
    .barrier = BARRIER_REQUIRED,
    .zones = ZONE_NEED_ONE,
    .destroys = "the user's app passwords and tokens",
    .preview = PREVIEW(app_passwords),
    .summary = "Revoke a user's app passwords, OAuth tokens and API tokens",
    .about = "Revokes all that `mailctl user credentials list` shows, and the links that the user has made for others. "
             "The sessions that logged in with them are closed on all nodes. The password and web logins stay.\n\n"
             "OAuth tokens are revoked by the time of their issue (`iat`); mail clients can get new ones from the "
             "provider. API tokens are revoked only if an administrator runs the command.",
    .manual = "guide/security.md",
    .examples = "mailctl user credentials revoke ann@example.org\n",
    .args = {ADDRESS_ARG},
    .confirm = "Revoke the app passwords, OAuth tokens and API tokens of %s?",
    .columns = {{"address", "USER", ADMIN_TEXT}, REVOKED_COLUMNS},
    .route = {"DELETE", "/users/{address}/credentials", "{" REVOKED_FIELDS "}"},
    .access = {.roles = DOMAIN_ADMIN | HELPDESK | USER, .flags = RULE_SENSITIVE, BY_ADDRESS})

ADMIN_OPERATION(user_secure, 475, user_secure,
    .name = "user secure",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_AT_END | AUDIT_EMERGENCY,
    .zones = ZONE_NEED_ONE,
    .destroys = "the user's password, second factor, app passwords and tokens",
    .preview = PREVIEW(lock),
    .summary = "Secure a stolen account: lock it, end all its credentials, and stop its outgoing mail",
    .about = "Locks the user, and closes their sessions on all nodes. Replaces the password with one that nobody knows. "
             "Revokes app passwords, OAuth tokens, web logins, links, the API tokens that the user has made, and the "
             "second factor. Removes the forward, the vacation reply, sender rules, push subscriptions, mailbox rights "
             "that were given through IMAP, all shares of calendars and address books, delegates, "
             "and the Bcc, Reply-To and signatures of JMAP identities. Deactivates the "
             "Sieve script. Puts queued and scheduled mail on hold. No mail "
             "and no script is deleted, and the account keeps receiving mail. `mailctl user secured restore` puts single settings back.\n\n"
             "The output says what was done, and what is left to do before `mailctl user unlock` (JSON: `todo`), such "
             "as changing the password in a directory or at an OpenID provider.\n\n"
             "An old address that still logs in after a rename stands for its user. If the command fails or is "
             "interrupted, run it again on any node: it also lists what the earlier run found.",
    .manual = "guide/security.md",
    .examples = "mailctl user secure ann@example.org\n",
    .args = {ADDRESS_ARG},
    .confirm = "Lock %s, and revoke the password and all other credentials?",
    .columns = {{"address", "LOCKED", ADMIN_TEXT}, {"password", "PASSWORD REPLACED", ADMIN_TEXT}, REVOKED_COLUMNS,
                {"web_logins", "WEB LOGINS ENDED", ADMIN_NUMBER}, {"link", "LINK REVOKED", ADMIN_TEXT},
                {"second_factor", "SECOND FACTOR REMOVED", ADMIN_TEXT}, {"forward", "FORWARD REMOVED", ADMIN_JOINED},
                {"identity_targets", "BCC, REPLY-TO REMOVED", ADMIN_JOINED},
                {"script", "SCRIPT DEACTIVATED", ADMIN_TEXT}, {"held_messages", "MESSAGES PUT ON HOLD", ADMIN_NUMBER}},
    .route = {"POST", "/users/{address}/secure",
              "{" REVOKED_FIELDS ", password:bool, web_logins:int, link:bool, second_factor:bool, forward:[string], "
              "identity_targets:[string], script:string|null, held_messages:int, removed:[{kind, name, value}], "
              "found_earlier:[{kind, name, value}], truncated:bool}"},
    .access = {.roles = DOMAIN_ADMIN | HELPDESK, .flags = RULE_SENSITIVE, BY_ADDRESS})
