/* mailctl user secure and user credentials revoke. Main loop.
 *
 *   lock, new password ─► revoke ─► remove the forward ─► deactivate the script ─► clear identities ─► hold queued mail
 *
 * Each step is one command, and the state decides which comes next. So a call can be repeated after any failure, and what a thief
 * changes meanwhile is undone too. `user credentials revoke` has only the second step. */
#include "node/admin/access/link_record.h"
#include "node/admin/access/role_grant.h"
#include "node/admin/accounts/identity_targets.h"
#include "node/admin/accounts/old_login.h"
#include "node/admin/accounts/user_credentials.h"
#include "node/admin/common/attributes.h"
#include "node/admin/common/commands.h"
#include "node/admin/common/mail.h"
#include "node/admin/directory/directory_sync.h"
#include "node/admin/logins/session.h"
#include "node/admin/roles/roles.h"
#include "node/admin/sieve/forward.h"
#include "node/admin/transport.h"
#include "node/auth/admission.h"
#include "node/auth/password_history_write.h"
#include "node/auth/second_factor.h"
#include "node/auth/totp_state.h"

enum { STEPS_MAX = 20 };
#define REPEAT_HINT "run the command again: it continues where it has stopped"

static bool is_secure(const struct admin_call *c)
{
    return strcmp(c->request.verb->name, "user secure") == 0;
}

static void sieve_get(struct store_view *v, uint64_t account, struct store_sieve *s_r)
{
    (void)store_sieve_get(v, &(struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = account}, s_r);
}

/* ---- the report ---- */

/* command: of mailctl, to which the address is appended; may be NULL. A note is one line. */
static void todo_add(json_t *report, const char *code, const char *text, const char *command)
{
    const char *address = json_string_value(json_object_get(report, "address"));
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

static json_t *revocation_report(const struct admin_call *c, struct store_view *v, const struct store_account *a)
{
    json_t *report = user_credentials_describe(c, v, a);
    json_object_update_new(report, json_pack("{s:o, s:[], s:[]}", "address", admin_text(a->address), "todo", "notes"));
    if (json_integer_value(json_object_get(report, "other_api_tokens")))
        todo_add(report, "revoke-api-tokens", "Ask an administrator to revoke the API tokens that the user has made.",
                 "user credentials revoke");
    token_reviews_add(report);
    if (!account_has_provider(v, a))
        return report;
    todo_add(report, "end-provider-sessions",
             "End the user's sessions and refresh tokens at the OpenID provider: they can still get new tokens.", NULL);
    if (store_view_format(v) < STORE_FORMAT_ADMISSION) {
        json_object_set_new(report, "oauth_tokens", json_false());
        todo_add(report, "finalize-upgrade",
                 "OAuth tokens were not revoked. Finalize the cluster's upgrade, and repeat this action.", NULL);
    }
    return report;
}

struct share_search {
    uint64_t owner;
    bool found;
};

static bool share_see(void *arg, struct slice address, const struct store_sharing *s)
{
    struct share_search *search = arg;
    (void)address;
    search->found = s->account == search->owner;
    return !search->found;
}

static void reviews_add(json_t *report, struct store_view *v, uint64_t account, const struct store_sieve *sieve)
{
    struct share_search shares = {.owner = account};
    store_share_each(v, account, NULL, share_see, &shares);
    if (sieve->count)
        todo_add(report, "review-scripts", "Review the user's Sieve scripts before one is activated again.",
                 "sieve list");
    if (sieve->vacation)
        todo_add(report, "review-vacation", "Review the out-of-office reply.", "user vacation");
    if (shares.found)
        todo_add(report, "review-shares", "Review who has access to the user's mailboxes.", "share list");
    if (role_stored(v, account).n)
        todo_add(report, "review-audit", "The user has a role: review their changes in the audit log.", "audit --who");
    todo_add(report, "review-queue", "Release or cancel the user's held messages, if there are any.",
             "queue list --sender");
}

static void secure_report(const struct admin_call *c, struct store_view *v, const struct store_account *a,
                          json_t *report)
{
    struct web_logins logins;
    struct store_sieve sieve;
    struct store_forward forward = {0};
    struct slice link;
    bool local = account_password_kind(v, a) == CREDENTIAL_LOCAL_PASSWORD;
    web_logins_get(v, a->id, replication_clock_ms(c->host->services->replication), &logins);
    sieve_get(v, a->id, &sieve);
    if (sieve.forward)
        (void)store_forward_get(v, sieve.forward, &forward);
    json_object_update_new(
        report, json_pack("{s:b, s:o, s:b, s:b, s:o, s:o}", "password", local, "web_logins", number(logins.n), "link",
                          store_attribute_get(v, link_owner(a->id), SLICE_LITERAL(LINK_ATTRIBUTE), &link) == 0,
                          "second_factor", second_factor_enrolled(v, a->id), "forward", admin_texts(forward.targets),
                          "script", sieve.active.version ? admin_text(sieve.active.name) : json_null()));
    json_object_set_new(report, "identity_targets", identity_targets_list(v, a->id));
    reviews_add(report, v, a->id, &sieve);
    if (account_has_provider(v, a))
        todo_add(report, "change-provider-password", "Change the user's password at the OpenID provider.", NULL);
    if (local)
        todo_add(report, "set-password", "Set a new password, or create a reset link after the unlock.", "user passwd");
    else
        todo_add(report, "change-directory-password",
                 "Change the password in the LDAP directory. Active Directory accepts the old one for another hour.",
                 NULL);
    todo_add(report, "unlock", "Then unlock the user.", "user unlock");
}

/* ---- the last step ---- */

struct hold {
    struct admin_client client;
    struct admin_call *call;
};

static struct admin_call *hold_free(struct admin_client *client)
{
    struct hold *h = container_of(client, struct hold, client);
    struct admin_call *c = h->call;
    admin_client_close(client);
    mem_free(h);
    return c;
}

static void held(struct admin_client *client, json_t *data)
{
    struct admin_call *c = hold_free(client);
    json_object_set(c->answer, "held_messages", json_object_get(data, "messages"));
    admin_confirm_on_all(c);
}

static void hold_failed(struct admin_client *client, int code, const char *text, const char *hint)
{
    struct admin_call *c = hold_free(client);
    (void)hint;
    json_decref(c->answer);
    admin_fail(c, code, REPEAT_HINT, "the account is locked, but its queued mail is not on hold yet: %s", text);
}

static void hold_progress(struct admin_client *client, json_t *progress)
{
    (void)client;
    (void)progress;
}

/* The role `helpdesk` may hold mail only in this way. */
static void queue_hold(struct admin_call *c)
{
    static const struct admin_transport transport = {.ok = held, .error = hold_failed, .progress = hold_progress};
    struct principal actor = c->principal;
    struct admin_request request = {.verb = admin_verb_find("queue hold"),
                                    .args = json_pack("{s:O}", "sender", json_object_get(c->answer, "address"))};
    struct hold *h = mem_alloc(sizeof *h);
    *h = (struct hold){.client = {.transport = &transport, .address = c->address}, .call = c};
    memcpy(request.by, c->request.by, sizeof request.by);
    if (actor.role == ROLE_HELPDESK)
        actor.role = actor.confined ? ROLE_DOMAIN_ADMINISTRATOR : ROLE_ADMINISTRATOR;
    admin_run(c->host, &h->client, &actor, &request);
}

/* ---- the commands of the other steps ---- */

/* A directory user's local hash is replaced too, because it applies again when the directory is removed. */
static Merlion__Command *lock_command(struct admin_call *c, struct arena *arena, const struct store_account *a)
{
    enum account_state state = a->state == ACCOUNT_LOCKED ? ACCOUNT_LOCKED : ACCOUNT_NO_LOGIN;
    Merlion__Command *command = state_command(arena, a->address, state);
    command->user_set->password = c->password;
    return command;
}

static Merlion__Command *revoke_command(struct admin_call *c, struct store_view *v, struct arena *arena,
                                        const struct store_account *a)
{
    static const char *const names[] = {WEB_LOGINS_ATTRIBUTE, LINK_ATTRIBUTE, ATTRIBUTE_TOTP};
    Merlion__Command *command = arena_alloc(arena, sizeof *command);
    Merlion__AttributesSet *set = attributes_command(arena, command);
    user_credentials_revoke(c, v, a->id, arena, set);
    if (!is_secure(c))
        return command;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        attributes_command_add(arena, set, owner_account(a->id), slice_str(names[i]), SLICE_LITERAL(""));
    if (account_password_kind(v, a) == CREDENTIAL_DIRECTORY_PASSWORD && store_view_format(v) >= STORE_FORMAT_ADMISSION)
        password_history_end(v, arena, set, a->id);
    return command;
}

/* ---- the steps ---- */

static void step(struct admin_call *c, bool revoked);

static void after_lock(struct admin_call *c)
{
    step(c, false);
}

static void after_revocation(struct admin_call *c)
{
    step(c, true);
}

/* NULL: only the queue is left. */
static Merlion__Command *command_next(struct admin_call *c, struct store_view *v, struct arena *arena,
                                      const struct store_account *a, bool revoked)
{
    struct store_sieve sieve;
    c->finish = after_revocation;
    if (is_secure(c) && (account_logs_in(a->state) || !slice_eq(a->password, slice_str(c->password)))) {
        c->finish = after_lock;
        return lock_command(c, arena, a);
    }
    if (!revoked || user_credentials_remain(c, v, a->id))
        return revoke_command(c, v, arena, a);
    if (!is_secure(c))
        return NULL;
    sieve_get(v, a->id, &sieve);
    if (sieve.forward)
        return forward_command(arena, a->id, &(struct store_forward){0});
    /* Any script, because a rule that hides or discards mail serves a thief as well as a redirect does. */
    return sieve.active.version ? script_activate_command(arena, a->id, "") : identity_targets_command(v, arena, a->id);
}

static void step(struct admin_call *c, bool revoked)
{
    struct store_view *v;
    struct store_account a;
    struct arena arena = {0};
    json_t *answer = c->answer; /* of the last command, with the report */
    c->answer = NULL;
    if (admin_account_open(c, "address", &v, &a)) {
        json_decref(answer);
        return;
    }
    const Merlion__Command *command = command_next(c, v, &arena, &a, revoked);
    store_view_close(&v);
    if (!command) {
        c->answer = answer;
        json_object_set_new(answer, "id", number(a.id));
        (is_secure(c) ? queue_hold : admin_confirm_on_all)(c);
        return;
    }
    json_decref(answer);
    if (command->object || c->tries++ < STEPS_MAX) /* each identity takes a step, and a locked user cannot add any */
        admin_propose(c, command, "address", REPEAT_HINT);
    else
        admin_fail(c, ERR_CONFLICT, "see: mailctl audit", "somebody keeps changing this account at the same time");
    arena_close(&arena);
}

static void start(struct admin_call *c)
{
    struct store_view *v;
    struct store_account a;
    if (!admin_attributes_available(c) || admin_account_open(c, "address", &v, &a))
        return;
    json_t *report = revocation_report(c, v, &a);
    if (is_secure(c))
        secure_report(c, v, &a, report);
    store_view_close(&v);
    admin_answer_prepare(c, report);
    step(c, false);
}

static void revoke_begin(struct admin_call *c)
{
    admin_synced(c, start);
}

/* The directory sync must not lift this lock. */
static void secure_synced(struct admin_call *c)
{
    admin_old_login_follow(c);
    user_password_randomize(c);
    admin_directory_lock_take(c, start);
}

static void secure_begin(struct admin_call *c)
{
    admin_synced(c, secure_synced);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define REVOKED_COLUMNS \
    {"app_passwords", "APP PASSWORDS REVOKED", ADMIN_JOINED}, {"oauth_tokens", "OAUTH TOKENS REVOKED", ADMIN_TEXT}, \
    {"api_tokens", "API TOKENS REVOKED", ADMIN_JOINED}
#define REVOKED_FIELDS USER_FIELDS ", " CREDENTIALS_FIELDS ", todo:[{code, text}], " UNREACHED

ADMIN_OPERATION(user_credentials_revoke, 402, revoke_begin,
    .name = "user credentials revoke",
    .zones = ZONE_NEED_ONE,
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

ADMIN_OPERATION(user_secure, 475, secure_begin,
    .name = "user secure",
    .audit = AUDIT_AT_END | AUDIT_EMERGENCY,
    .zones = ZONE_NEED_ONE,
    .preview = PREVIEW(lock),
    .summary = "Secure a stolen account: lock it, end all its credentials, and stop its outgoing mail",
    .about = "Locks the user, and closes their sessions on all nodes. Replaces the password with one that nobody knows. "
             "Revokes app passwords, OAuth tokens, web logins, links, the API tokens that the user has made, and the "
             "second factor. Removes the forward and the Bcc and Reply-To addresses of JMAP identities, "
             "deactivates the Sieve script, and puts queued mail on hold. No mail "
             "and no script is deleted, and the account keeps receiving mail.\n\n"
             "The output says what was done, and what is left to do before `mailctl user unlock` (JSON: `todo`), such "
             "as changing the password in a directory or at an OpenID provider.\n\n"
             "An old address that still logs in after a rename stands for its user. If the command fails or is "
             "interrupted, run it again on any node.",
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
              "identity_targets:[string], script:string|null, held_messages:int}"},
    .access = {.roles = DOMAIN_ADMIN | HELPDESK, .flags = RULE_SENSITIVE, BY_ADDRESS})
