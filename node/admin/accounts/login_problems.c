/* The verdicts of node/identity/auth/admission.h and the state of the login checks, in words. Main loop. */
#include "node/admin/accounts/login_problems.h"

#include "base/utc.h"
#include "node/identity/access/link_record.h"
#include "node/admin/accounts/user_row.h"
#include "node/admin/directory/directory_sync.h"
#include "node/identity/auth/account_kind.h"
#include "node/identity/auth/app_password.h"
#include "node/identity/auth/lockout.h"
#include "node/identity/auth/network_refusal.h"
#include "node/identity/auth/networks.h"
#include "node/identity/auth/protocols.h"
#include "node/identity/auth/second_factor.h"
#include "node/identity/auth/session_credential.h"
#include "node/identity/auth/totp_state.h"
#include "store/attribute_value.h"

struct subject {
    struct store_view *v;
    const struct store_account *a;
    int64_t now_ms;
    json_t *problems, *answer;
};

/* command: of mailctl; may be NULL. */
static void problem_add(const struct subject *s, const char *code, const char *text, const char *command)
{
    json_array_append_new(s->problems, json_pack("{s:s, s:s}", "code", code, "text", text));
    admin_note(s->answer, command ? json_sprintf("%s See: mailctl %s", text, command) : json_string(text));
}

/* The account is judged a second time as if it were unlocked, so that a lock hides no other reason. */
static void account_check(const struct subject *s)
{
    struct store_account unlocked = *s->a;
    unlocked.state = ACCOUNT_ACTIVE;
    if (admin_directory_has_locked(s->v, s->a))
        problem_add(s, "locked-by-directory", "The user cannot log in: the directory entry is disabled or gone.", NULL);
    else if (account_admit(s->v, s->a, NULL) == DENIED_LOCKED)
        problem_add(s, "locked", "The user cannot log in: the account is locked.", "user unlock");
    if (account_admit(s->v, &unlocked, NULL) == DENIED_SUSPENDED)
        problem_add(s, "domain-suspended", "The domain is suspended, so the user cannot log in or send.",
                    "domain resume");
}

/* For a user who needs app passwords. The last refusal is shown for a day. */
static void app_password_check(const struct subject *s, bool has_any)
{
    enum { SHOWN_MS = 24 * 3600 * 1000 };
    struct network_refusal r;
    char when[UTC_TEXT_SIZE];
    char text[512];
    const char *why = second_factor_enrolled(s->v, s->a->id) ? "with a second factor, they need an app password"
                                                             : "an app password is required";
    if (!has_any) {
        (void)snprintf(text, sizeof text, "Mail clients cannot log in with the password: %s, and the user has none.",
                       why);
        problem_add(s, "app-password-required", text, "user app-password add");
    } else if (password_refusal_get(s->v, s->a->id, &r) && s->now_ms - (int64_t)r.time_ms < SHOWN_MS) {
        (void)snprintf(
            text, sizeof text,
            "Mail clients cannot log in with the password: %s. A client (%s) at %s tried the right password at %s. "
            "If this was not the user, the password is stolen.",
            why, r.scope, r.client, utc_text((int64_t)r.time_ms, UTC_MINUTE, when));
        problem_add(s, "app-password-required", text, "user app-password add");
    }
}

static void mail_check(const struct subject *s)
{
    struct app_passwords list;
    bool any_protocol = false;
    bool any_app_password = false;
    for (const struct login_protocol *p = login_protocols; p->name; p++)
        any_protocol = any_protocol || !protocol_is_off(s->v, s->a, p->session);
    app_passwords_get(s->v, s->a->id, &list);
    for (const struct app_password *p = list.all; p < list.all + list.n; p++)
        any_app_password = any_app_password || !app_password_expired(p, (uint32_t)(s->now_ms / 1000));
    if (!any_protocol)
        problem_add(s, "protocols-off", "Mail clients cannot log in: all mail protocols are turned off.",
                    "user protocols");
    if (app_password_policy_of_user(s->v, s->a).required)
        app_password_check(s, any_app_password);
}

static void directory_check(const struct subject *s)
{
    struct lockout_policy policy = lockout_policy_get(s->v);
    uint32_t now = (uint32_t)(s->now_ms / 1000);
    struct lockout record = lockout_read(attribute_value(s->v, owner_account(s->a->id), LOCKOUT_ATTRIBUTE),
                                         directory_password_version(s->v, s->a->id), &policy, now);
    if (lockout_is_locked_out(&record))
        problem_add(s, "directory-lockout",
                    "At the last login, the directory had locked the account after wrong passwords. Unlock it there.",
                    NULL);
    else if (lockout_decide(&record, &policy, TRUST_NONE, false, now) == LOCKOUT_EXHAUSTED)
        problem_add(
            s, "failed-binds",
            "After several wrong passwords, new ones are not sent to the directory, which would lock the account.",
            "user unlock");
    else if (record.password_n)
        problem_add(s, "password-refused", "The directory refused the last password that was tried.", NULL);
}

static void second_factor_check(const struct subject *s)
{
    struct totp_state state;
    if (totp_state_decode(attribute_value(s->v, owner_account(s->a->id), ATTRIBUTE_TOTP), &state) == 0 &&
        totp_wait_ms(&state, s->now_ms) > 0)
        problem_add(s, "wrong-codes", "After several wrong verification codes, a web login has to wait.",
                    "user totp show");
}

/* The last refusal, for a week and while it would happen again. */
static void network_check(const struct subject *s)
{
    enum { SHOWN_MS = 7 * 24 * 3600 * 1000 };
    struct network_refusal r;
    struct app_passwords list;
    char text[512];
    if (!network_refusal_get(s->v, s->a->id, &r) || s->now_ms - (int64_t)r.time_ms > SHOWN_MS)
        return;
    app_passwords_get(s->v, s->a->id, &list);
    const struct app_password *p = app_passwords_find_id(&list, r.app_password);
    const bool by_account = !account_allows_client(s->v, s->a, r.scope, slice_str(r.client));
    if (!by_account && (!p || app_password_allows_client(p, slice_str(r.client))))
        return;
    char when[UTC_TEXT_SIZE];
    (void)snprintf(text, sizeof text,
                   "A login (%s) from %s was refused at %s: that network is not allowed for the %s%s. %s", r.scope,
                   r.client, utc_text((int64_t)r.time_ms, UTC_MINUTE, when), by_account ? "user" : "app password ",
                   by_account ? "" : p->name,
                   r.verified ? "The password or token was right: if this was not the user, it is stolen."
                              : "The password was not checked.");
    problem_add(s, "network-refused", text, by_account ? "user networks" : "user app-password list");
}

static void user_check(const struct subject *s)
{
    account_check(s);
    mail_check(s);
    network_check(s);
    second_factor_check(s);
    if (account_password_kind(s->v, s->a) == CREDENTIAL_DIRECTORY_PASSWORD)
        directory_check(s);
    else if (link_invitation_is_unused(s->v, s->a) && user_last_login(s->v, s->a->id) == 0)
        problem_add(s, "invited", "The user has not chosen a password with the invitation yet.", "user invite");
}

void login_problems_show(const struct admin_call *c, struct store_view *v, const struct store_account *a, json_t *data)
{
    const struct subject s = {v, a, admin_now_ms(c), json_array(), data};
    json_object_set_new(data, "login_problems", s.problems);
    enum account_kind kind = account_kind_get(v, a->id);
    if (kind == KIND_SHARED)
        problem_add(&s, "shared-mailbox", "Nobody can log in to a shared mailbox.", "share list");
    else if (kind == KIND_LEAVER)
        problem_add(&s, "leaver", "The user has left, and cannot log in.", "user reinstate");
    else
        user_check(&s);
}
