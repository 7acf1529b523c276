/* The mailctl user commands that add and change a user. Main loop. */
#include "base/arena_take.h"
#include "base/hash.h"
#include "node/admin/accounts/removed_users.h"
#include "node/admin/accounts/user_credentials.h"
#include "node/admin/accounts/user_references.h"
#include "node/admin/cluster/settings.h"
#include "node/admin/common/account_fields.h"
#include "node/admin/common/attributes.h"
#include "node/admin/common/commands.h"
#include "node/admin/common/mail.h"
#include "node/identity/references/referrers.h"
#include "node/admin/common/text_check.h"
#include "node/admin/directory/directory_sync.h"
#include "node/admin/domains/hosted.h"
#include "node/admin/logins/networks.h"
#include "node/admin/logins/session.h"
#include "node/admin/logins/web_logins.h"
#include "node/identity/auth/account_kind.h"
#include "node/identity/auth/foreign.h"
#include "node/identity/auth/password.h"
#include "node/identity/auth/policy.h"
#include "node/identity/auth/session_credential.h"
#include "protocol/admin/display_name.h"
#include "protocol/admin/invisible.h"
#include "store/revocations.h"
#include "store/safe_defaults.h"

#include <stdio.h>

static void password_work(struct compute_job *job)
{
    struct admin_call *c = container_of(job, struct admin_call, hashing.job);
    const char *plain = arg(c, "password");
    struct foreign_password taken;
    if (admin_arg_bool(&c->request, "password_hash") && foreign_take(plain, &taken, NULL) == 0)
        plain = taken.text;
    c->password_status = password_hash(slice_str(plain), c->host->services->password_cost, c->password);
    mem_wipe(&taken, sizeof taken);
}

static void password_done(struct task *t)
{
    struct admin_call *c = container_of(t, struct admin_call, hashing.job.task);
    if (c->hashing.status)
        admin_fail(c, c->hashing.status, NULL, "too many passwords are waiting to be hashed: try again later");
    else if (c->password_status)
        admin_fail(c, c->password_status, NULL, "the password must be 1 to %d bytes long", PASSWORD_MAX);
    else
        admin_continue(c, c->then);
}

static unsigned length_wanted(struct admin_call *c)
{
    struct store_view *v = admin_view_if_possible(c);
    if (!v)
        return (unsigned)setting_default_number(SETTING_PASSWORD_LENGTH);
    return setting_password_length(v);
}

static void hashed_then(struct admin_call *c, admin_handler *then)
{
    c->then = then;
    c->hashing =
        (struct hashing_job){.job = {.task.run = password_done, .home = &c->host->loop->queue, .work = password_work},
                             .account = checksum64(slice_str(arg(c, "address")))};
    hashing_submit(c->host->services->hashing, &c->hashing);
}

/* What comes from another server is not judged: its users log in as they did. */
static void hash_then(struct admin_call *c, admin_handler *then)
{
    struct err_detail why = {{0}};
    struct foreign_password taken;
    if (foreign_take(arg(c, "password"), &taken, &why)) {
        admin_fail(c, ERR_INVALID, "see: mailctl user add --help", "%s", why.text);
    } else if (taken.plain) {
        mem_wipe(&taken, sizeof taken);
        hashed_then(c, then);
    } else {
        snprintf(c->password, sizeof c->password, "%.*s", PASSWORD_HASH_MAX - 1, taken.text);
        then(c);
    }
}

static void password_then(struct admin_call *c, admin_handler *then)
{
    struct err_detail why = {{0}};
    if (invisible_check(slice_str(arg(c, "password")), INVISIBLE_LINE, "the password", &why)) {
        admin_fail(c, ERR_INVALID, NULL, "%s", why.text);
        return;
    }
    if (admin_arg_bool(&c->request, "password_hash")) {
        hash_then(c, then);
        return;
    }
    if (policy_check(slice_str(arg(c, "password")), slice_str(arg(c, "address")), length_wanted(c), &why)) {
        admin_fail(c, ERR_DENIED, "see: mailctl settings get password.length", "%s", why.text);
        return;
    }
    hashed_then(c, then);
}

/* False: the call has failed. */
static bool messages_arg(struct admin_call *c, uint64_t *n_r)
{
    bool right = !admin_arg_given(&c->request, "messages") || admin_messages_parse(arg(c, "messages"), n_r);
    if (!right)
        admin_fail(c, ERR_INVALID, NULL, "%s: expected a number of messages, or \"default\"", arg(c, "messages"));
    return right;
}

static void inherited_find(struct admin_call *c, json_t *data)
{
    json_t *found = referrers_find(c->host->services->store, &c->principal, arg(c, "address"));
    json_object_set_new(data, "notes",
                        referrers_notes(found, "already points to this address: the new user receives its mail"));
    json_object_set_new(data, "inherits", found);
    referrers_dormant_report(c->host->services->store, &c->principal, arg(c, "address"), data);
    struct store_view *v = admin_view_if_possible(c);
    json_t *note = v ? removed_user_note(v, &c->principal, arg_lower(c, "address")) : NULL;
    if (note)
        admin_note(data, note);
}

/* False: the call has failed. */
static bool name_arg(struct admin_call *c, struct slice *name_r)
{
    bool valid = display_name_parse(slice_str(arg(c, "name")), name_r);
    if (!valid)
        admin_fail(c, ERR_INVALID, "see: mailctl user name --help", "the display name must be " DISPLAY_NAME_RULE);
    return valid;
}

/* The stored form; empty if the option is not given. False: the call has failed. */
static bool networks_arg(struct admin_call *c, struct slice *limits_r)
{
    struct buf limits = {};
    const bool is_given = admin_arg_given(&c->request, "networks");
    buf_append_str(&limits, is_given ? "all " : "");
    const bool valid = !is_given || networks_parse(slice_str(arg(c, "networks")), &limits);
    buf_append_str(&limits, is_given ? "\n" : "");
    *limits_r = arena_take(admin_arena(c), &limits);
    if (!valid)
        admin_fail(c, ERR_INVALID, nullptr, "networks: %s: expected " NETWORKS_EXPECTED, arg(c, "networks"));
    return valid;
}

static void user_add_now(struct admin_call *c)
{
    uint64_t messages = STORE_AS_ALL;
    struct slice name;
    struct slice networks;
    COMMAND(UserAdd, user_add, USER_ADD);
    if (!messages_arg(c, &messages) || !name_arg(c, &name) || !networks_arg(c, &networks))
        return;
    op.attributes = (Merlion__Attribute *[2]){};
    user_add_attribute(admin_arena(c), &op, DISPLAY_NAME_ATTRIBUTE, name);
    user_add_attribute(admin_arena(c), &op, NETWORKS_ATTRIBUTE, networks);
    op.locked = op.keep_mail = admin_arg_bool(&c->request, "locked");
    op.address = arg(c, "address");
    op.password = c->password;
    if (!admin_new_user_quota(c, &op.quota_bytes))
        return;
    op.has_quota_messages = messages != STORE_AS_ALL;
    op.quota_messages = messages;
    c->after = inherited_find;
    c->finish = user_references_inherited;
    admin_propose(c, &command, "address", "see: mailctl domain list, mailctl user list");
}

/* The domain's default quota may have been set on another node a moment ago. */
static void user_add_sync(struct admin_call *c)
{
    admin_synced(c, user_add_now);
}

static void user_add_begin(struct admin_call *c)
{
    if (text_check_argument(c, "address"))
        password_then(c, user_add_sync);
}

static void name_changed(struct admin_call *c, json_t *data)
{
    json_object_set_new(data, "name", admin_text(invisible_trim(slice_str(arg(c, "name")))));
}

static void user_name(struct admin_call *c)
{
    struct admin_scope user;
    struct slice name;
    c->after = name_changed;
    if (name_arg(c, &name) && admin_scope_find(c, "address", SCOPE_USER, &user))
        admin_attribute_set(c, user.owner, SLICE_LITERAL(DISPLAY_NAME_ATTRIBUTE), name, "address");
}

/* False: the call has failed. */
static bool password_is_local(struct admin_call *c)
{
    struct store_account a;
    struct store_view *v = admin_view_if_possible(c);
    bool external = admin_account_find(v, arg(c, "address"), &a) && account_uses_directory(v, &a, NULL);
    if (external)
        admin_fail(c, ERR_DENIED, "change it in the directory, or run: mailctl user app-password add ADDRESS NAME",
                   "the password of %s is kept in the domain's LDAP directory", arg(c, "address"));
    return !external;
}

/* For the result. The store removes them together with the old password. */
static void revoked_app_passwords_find(struct admin_call *c)
{
    struct store_account a;
    struct store_view *v = admin_view_if_possible(c);
    if (!v || store_view_format(v) < STORE_FORMAT_SAFE_DEFAULTS || !admin_account_find(v, arg(c, "address"), &a))
        return;
    json_auto_t *valid = user_credentials_describe(c, v, &a);
    json_object_set(admin_result(c), "revoked_app_passwords", json_object_get(valid, "app_passwords"));
}

static void user_passwd_now(struct admin_call *c)
{
    COMMAND(UserSet, user_set, USER_SET);
    op.address = arg(c, "address");
    op.password = c->password;
    op.keep_app_passwords = admin_arg_bool(&c->request, "keep_devices");
    if (!op.keep_app_passwords)
        revoked_app_passwords_find(c);
    c->after = user_credentials_report;
    c->finish = admin_confirm_on_all;
    admin_propose(c, &command, "address", "see: mailctl user list");
}

static void user_passwd(struct admin_call *c)
{
    if (!admin_is_member(c->host) || password_is_local(c))
        password_then(c, user_passwd_now);
}

static enum account_state lock_wanted(const struct admin_call *c)
{
    return admin_arg_bool(&c->request, "refuse_mail")    ? ACCOUNT_LOCKED
           : admin_arg_bool(&c->request, "only_sending") ? ACCOUNT_NO_SENDING
                                                         : ACCOUNT_NO_LOGIN;
}

/* Says what the user still cannot do, if that is more than `wanted` implies. */
static void kept_lock_report(struct admin_call *c, json_t *data, enum account_state wanted)
{
    struct store_account a;
    struct store_view *v = admin_view_if_possible(c);
    if (!admin_account_find(v, arg(c, "address"), &a) || !account_state_is_stricter(a.state, wanted))
        return;
    json_object_set_new(data, "kept_state", json_string(admin_state_names[a.state]));
    admin_note(data, json_sprintf("The user %s, because the lock `%s` stays in place. See: mailctl user unlock --help",
                                  a.state == ACCOUNT_LOCKED     ? "cannot log in, and their mail is refused"
                                  : a.state == ACCOUNT_NO_LOGIN ? "cannot log in"
                                                                : "cannot send",
                                  admin_state_names[a.state]));
}

static void user_locked(struct admin_call *c, json_t *data)
{
    if (!admin_arg_bool(&c->request, "only_sending"))
        user_api_tokens_report(c, data);
    kept_lock_report(c, data, lock_wanted(c));
}

static void user_unlocked(struct admin_call *c, json_t *data)
{
    kept_lock_report(c, data, ACCOUNT_ACTIVE);
}

/* False: the call has failed. The command itself reports a user who does not exist. */
static bool logins_are_possible(struct admin_call *c)
{
    char address[ADMIN_ADDRESS_MAX];
    struct store_account a;
    struct store_view *v = admin_view(c);
    if (!v)
        return false;
    bool found = store_account_find(v, admin_lower(arg(c, "address"), address), &a) == 0;
    enum account_kind kind = found ? account_kind_get(v, a.id) : KIND_USER;
    if (kind == KIND_LEAVER)
        admin_fail(c, ERR_CONFLICT, "see: mailctl user reinstate --help", "%s is a leaver: reinstate the user",
                   address);
    else if (kind == KIND_SHARED)
        admin_fail(c, ERR_CONFLICT, "to let it receive mail again, use mailctl user unlock --only-receiving",
                   "%s is a shared mailbox, which nobody can log in to", address);
    return kind == KIND_USER;
}

static void user_lock_now(struct admin_call *c)
{
    if (admin_arg_bool(&c->request, "only_sending") && !logins_are_possible(c))
        return;
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    c->after = user_locked;
    c->finish = admin_confirm_on_all;
    admin_propose(c, lock_command(admin_arena(c), v, arg_lower(c, "address"), lock_wanted(c)), "address",
                  "see: mailctl user list");
}

static void user_lock_begin(struct admin_call *c)
{
    admin_synced(c, user_lock_now);
}

static void user_lock(struct admin_call *c)
{
    if (admin_arg_bool(&c->request, "refuse_mail") && admin_arg_bool(&c->request, "only_sending"))
        admin_fail(c, ERR_INVALID, "see: mailctl user lock --help",
                   "specify --refuse-mail or --only-sending, not both");
    else
        admin_directory_lock_take(c, user_lock_begin);
}

/* An option that names what stays locked adds no lock that the user does not have. */
static void user_unlock_now(struct admin_call *c)
{
    struct store_account a;
    const struct slice address = arg_lower(c, "address");
    const enum account_state left = admin_arg_bool(&c->request, "only_receiving")   ? ACCOUNT_NO_LOGIN
                                    : admin_arg_bool(&c->request, "except_sending") ? ACCOUNT_NO_SENDING
                                                                                    : ACCOUNT_ACTIVE;
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    Merlion__Command *command = state_command(admin_arena(c), address, left);
    if (left != ACCOUNT_ACTIVE && store_account_find(v, address, &a) == 0 && !account_state_is_stricter(a.state, left))
        command = lock_command(admin_arena(c), v, address, a.state);
    if (left != ACCOUNT_ACTIVE)
        c->after = user_unlocked;
    admin_propose(c, command, "address", "see: mailctl user list");
}

static void user_unlock_synced(struct admin_call *c)
{
    if (admin_arg_bool(&c->request, "only_receiving"))
        user_unlock_now(c);
    else if (logins_are_possible(c))
        admin_web_logins_end_if_locked(c, user_unlock_now);
}

static void user_unlock_begin(struct admin_call *c)
{
    admin_synced(c, user_unlock_synced);
}

static void user_unlock(struct admin_call *c)
{
    if (admin_arg_bool(&c->request, "only_receiving") && admin_arg_bool(&c->request, "except_sending"))
        admin_fail(c, ERR_INVALID, "see: mailctl user unlock --help",
                   "specify --only-receiving or --except-sending, not both");
    else
        admin_directory_lockout_clear(c, user_unlock_begin);
}

/* What it is now: the command may say one of the two. */
static void quota_changed(struct admin_call *c, json_t *data)
{
    struct store_account a;
    if (admin_account_find(admin_view_if_possible(c), arg(c, "address"), &a))
        json_object_update_new(
            data, json_pack("{s:o, s:o}", "quota", number(a.quota_bytes), "quota_messages", number(a.quota_messages)));
}

static void user_quota(struct admin_call *c)
{
    uint64_t messages = 0;
    COMMAND(UserSet, user_set, USER_SET);
    op.address = arg(c, "address");
    op.has_quota = admin_arg_given(&c->request, "quota");
    op.quota_bytes = admin_arg_size(&c->request, "quota");
    op.has_quota_messages = admin_arg_given(&c->request, "messages");
    if (!op.has_quota && !op.has_quota_messages) {
        admin_fail(c, ERR_INVALID, "see: mailctl user quota --help", "specify a size or --messages");
        return;
    }
    if (!messages_arg(c, &messages))
        return;
    op.quota_messages = messages;
    op.quota_messages_as_all = messages == STORE_AS_ALL;
    c->after = quota_changed;
    admin_propose(c, &command, "address", "see: mailctl user list");
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define STILL_VALID "still_valid?:{" CREDENTIALS_FIELDS "}"

ADMIN_OPERATION(user_add, 370, user_add_begin,
    .name = "user add",
    .summary = "Add a user",
    .about = "Prompts twice for the password, or reads it as one line from standard input with --password-stdin. Add "
             "the user's domain first. Passwords that are too short (see the setting `password.length`) or commonly "
             "guessed are rejected.\n\n"
             "With --password-hash, enter a hash in Dovecot's format instead: `{ARGON2ID}`, `{BLF-CRYPT}`, "
             "`{SHA512-CRYPT}`, `{SHA256-CRYPT}`, `{SSHA512}` and others. The user keeps the same password, which is "
             "rehashed with Merlion's own scheme at the first login. A plaintext password (`{PLAIN}secret`) is hashed "
             "immediately.\n\n"
             "The output names the aliases, list permissions, forwards, catch-alls, Sieve scripts and settings that "
             "already have the address (JSON: `inherits`, at most 1000).",
    .manual = "guide/users-and-quotas.md",
    .examples = "mailctl user add ann@example.org\nmailctl user add ann@example.org --name 'Ann Tan' --quota 10G\n"
                "pwgen -s 20 1 | mailctl user add ann@example.org --password-stdin\n",
    .args = {ADDRESS_ARG,
             {"password", ADMIN_PASSWORD, .required = true,
              .help = "prompted for, or read from standard input with --password-stdin"},
             {"password_hash", ADMIN_BOOL, .help = "the input is a password hash, not a password"},
             {"quota", ADMIN_SIZE, .help = "storage quota in bytes, or a size such as 500M or 10G; 0: no limit. Default: the domain's --user-quota"},
             {"messages", ADMIN_STRING, .help = "message limit (default: the setting `quota.messages`)"},
             {"name", ADMIN_STRING, .empty_ok = true, .help = "the display name"},
             {"locked", ADMIN_BOOL, .help = "add the user without logins, as after `mailctl user lock`"},
             {"networks", ADMIN_STRING, .help = "allow logins only from these networks, as `mailctl user networks --all` does"}},
    .destroys = NOTHING,
    .done = "Added user %s.\n",
    .route = {"POST", "/users", "{" USER_FIELDS ", inherits?:[{kind, name, id?:int}]}"},
    .access = {.roles = DOMAIN_ADMIN, ARGS(ARG("address", ADDRESS), ARG("quota", QUOTA)), .free = "password name locked"})

ADMIN_OPERATION(user_name, 380, user_name,
    .name = "user name",
    .barrier = BARRIER_REQUIRED,
    .summary = "Set a user's display name",
    .about = "The name appears in `mailctl user list`, `mailctl user show` and `mailctl export`. It does not change the "
             "user's address, or the From header of their mail.",
    .manual = "guide/users-and-quotas.md",
    .examples = "mailctl user name ann@example.org 'Ann Tan'\nmailctl user name ann@example.org ''\n",
    .args = {ADDRESS_ARG,
             {"name", ADMIN_STRING, REQUIRED, .empty_ok = true,
              .help = "one line of up to 255 bytes; an empty name removes it"}},
    .columns = {{"address", "ADDRESS", ADMIN_TEXT}, {"name", "NAME", ADMIN_TEXT}},
    .destroys = NOTHING,
    .route = {"PUT", "/users/{address}/name", "{address, name}"},
    .access = {.roles = DOMAIN_ADMIN | USER, BY_ADDRESS, .free = "name"})

/* Users change their own password with their web login, which asks for the present one. */
ADMIN_OPERATION(user_passwd, 400, user_passwd,
    .name = "user passwd",
    .zones = ZONE_NEED_ONE,
    .summary = "Change a user's password",
    .about = "Takes effect on all nodes immediately, and closes the user's sessions. It also revokes the user's app "
             "passwords, which an intruder may have made with the old password (JSON: `revoked_app_passwords`). OAuth "
             "tokens and the user's API tokens keep working: the output names them (JSON: `still_valid`), and `mailctl "
             "user credentials revoke` revokes them. For a stolen account, use `mailctl user secure`.\n\n"
             "The command waits about two seconds for all nodes to apply the change, and names those that have not "
             "(JSON: `unreached`). The exit status is still 0.",
    .examples = "mailctl user passwd ann@example.org\n",
    .args = {ADDRESS_ARG,
             {"password", ADMIN_PASSWORD, .required = true,
              .help = "prompted for, or read from standard input with --password-stdin"},
             {"password_hash", ADMIN_BOOL, .help = "the input is a password hash: see `mailctl user add --help`"},
             {"keep_devices", ADMIN_BOOL, .inner = true, .help = "users who change their own password may keep their app passwords"}},
    .destroys = "the user's app passwords",
    .preview = PREVIEW(app_passwords),
    .done = "Changed the password of %s.\n",
    .route = {"PUT", "/users/{address}/password", "{" USER_FIELDS ", revoked_app_passwords?:[string], " STILL_VALID ", " UNREACHED "}"},
    .access = {.roles = DOMAIN_ADMIN | HELPDESK, .flags = RULE_SENSITIVE, BY_ADDRESS, .free = "password"})

ADMIN_OPERATION(user_lock, 470, user_lock,
    .name = "user lock",
    .audit = AUDIT_EMERGENCY,
    .zones = ZONE_NEED_ONE,
    .destroys = NOTHING,
    .preview = PREVIEW(lock),
    .summary = "Lock a user: disable logins, or only sending",
    .about = "Immediately closes the user's sessions on all nodes; a message that is being submitted is not accepted. "
             "The account keeps receiving mail. With --refuse-mail, inbound mail is rejected and bounces to its "
             "senders. For a user who has left, see `mailctl user leave`.\n\n"
             "The user's messages in the outbound queue are put on hold when their next attempt is due: see `mailctl "
             "queue list --sender`.\n\n"
             "With --only-sending, the user can log in and receive mail, but cannot send. Users who send spam are "
             "suspended in the same way automatically (see `mailctl user resume`). `mailctl user unlock` "
             "undoes any lock. A stricter lock that the user already has stays, and the output says so (JSON: "
             "`kept_state`).\n\n"
             "The user's personal API tokens are paused. Those that the user has made for programs keep working; the "
             "output names them (JSON: `still_valid`).\n\n"
             "The command waits about two seconds for all nodes to apply the change, and names those that have not "
             "(JSON: `unreached`). The exit status is still 0.",
    .manual = "guide/security.md",
    .examples = "mailctl user lock ann@example.org\nmailctl user lock left@example.org --refuse-mail\n"
                "mailctl user lock bob@example.org --only-sending\n",
    .args = {ADDRESS_ARG,
             {"refuse_mail", ADMIN_BOOL, .help = "also reject inbound mail"},
             {"only_sending", ADMIN_BOOL, .help = "only suspend sending; the user can still log in and receive mail"}},
    .done = "Locked user %s.\n",
    .route = {"POST", "/users/{address}/lock", "{" USER_FIELDS ", " STILL_VALID ", kept_state?:string, unreached?:[string]}"},
    .access = {.roles = DOMAIN_ADMIN | HELPDESK, BY_ADDRESS, .free = "refuse_mail only_sending"})

ADMIN_OPERATION(user_unlock, 480, user_unlock,
    .name = "user unlock",
    .summary = "Unlock a user, or lift a sending suspension",
    .about = "Queued messages that were put on hold during the lock stay on hold. Review them with `mailctl queue "
             "list --sender`, then run `mailctl queue release` or `mailctl queue cancel`.\n\n"
             "For a directory user, this also resets Merlion's count of failed binds, but not the directory's own.",
    .examples = "mailctl user unlock ann@example.org\n",
    .args = {ADDRESS_ARG,
             {"only_receiving", ADMIN_BOOL, .help = "only accept inbound mail again; logins stay disabled"},
             {"except_sending", ADMIN_BOOL, .help = "allow logins and inbound mail, but leave sending suspended"}},
    .destroys = NOTHING,
    .done = "Unlocked user %s.\n",
    .route = {"POST", "/users/{address}/unlock", "{" USER_FIELDS ", kept_state?:string}"},
    .access = {.roles = DOMAIN_ADMIN | HELPDESK, BY_ADDRESS, .free = "only_receiving except_sending"})

ADMIN_OPERATION(user_quota, 490, user_quota,
    .name = "user quota",
    .destroys = NOTHING,
    .preview = PREVIEW(user_quota),
    .summary = "Set a user's storage quota and message limit",
    .about = "Lowering a quota below the current usage deletes nothing, but new mail is rejected. Mail that is "
             "already deleted keeps its retention period.\n\n"
             "Users get a warning message at 80% and 95% of their quota (see the settings `quota.warnings` and "
             "`quota.text`). A user with a storage quota but no message limit can store 100,000 messages, or one per "
             "KiB of quota if that is more.\n\n"
             "The helpdesk role can only raise a storage quota, up to the setting `quota.helpdesk_max`.",
    .manual = "guide/users-and-quotas.md",
    .examples = "mailctl user quota ann@example.org 20G\nmailctl user quota ann@example.org 0\n"
                "mailctl user quota ann@example.org --messages 50000\n",
    .args = {ADDRESS_ARG,
             {"quota", ADMIN_SIZE, .positional = true,
              .help = "storage quota in bytes, or a size such as 500M or 10G; 0: no limit"},
             {"messages", ADMIN_STRING,
              .help = "message limit; 0: no separate message limit; `default`: follow the setting `quota.messages`"}},
    .columns = {{"address", "ADDRESS", ADMIN_TEXT},
                {"quota", "QUOTA", ADMIN_QUOTA},
                {"quota_messages", "MESSAGES ALLOWED", ADMIN_LIMIT}},
    .route = {"PATCH", "/users/{address}/quota", "{" USER_FIELDS ", quota:int, quota_messages:int}"},
    .access = {.roles = DOMAIN_ADMIN | HELPDESK, ARGS(ARG("address", ADDRESS), ARG("quota", QUOTA))})
