/* Users change their own password, from a web login or through Roundcube's password plugin. Main thread.
 *
 *   the current password and the code ─► user passwd ─► with a login: the new password ─► the login is carried over
 *
 * The second check binds the login to the new hash only if nobody else has set another password meanwhile. */
#include "base/json.h"
#include "node/identity/auth/session_credential.h"
#include "node/admin/api/session.h"

#include <stdio.h>

static bool uses_directory(const struct api_request *r, uint64_t account)
{
    AUTO_VIEW v = nullptr;
    struct store_account a;
    return store_view_open(r->host->services->store, &v) == 0 && store_account_get(v, account, &a) == 0 &&
           account_uses_directory(v, &a, NULL);
}

static void directory_refuse(struct api_request *r)
{
    api_problem(r, 409, "directory-password", "change it where you change the password of your computer",
                "this password is kept in your organization's directory, and cannot be changed here");
}

static bool revokes_devices(const struct api_request *r)
{
    return slice_eq(slice_str(api_string(r, "app_passwords")), SLICE_LITERAL("revoke"));
}

/* The role `user` may not run the operation, which does not ask for the current password. False: the request has ended. */
static bool password_set(struct session_flow *f)
{
    struct api_request *r = f->request;
    struct principal actor = {.role = ROLE_ADMINISTRATOR, .account = f->check.account, .fresh = true};
    if (uses_directory(r, f->check.account)) {
        directory_refuse(r);
        return false;
    }
    struct admin_request request = {.verb = admin_verb_find("user passwd"),
                                    .args = json_pack("{s:o, s:o}", "address", admin_text(slice_str(f->check.address)),
                                                      "password", json_string_nocheck(api_string(r, "password")))};
    json_object_set_new(request.args, "keep_devices", json_boolean(!revokes_devices(r)));
    f->co->client.self_service = true;
    snprintf(actor.name, sizeof actor.name, "%.*s", (int)sizeof actor.name - 1, f->check.address);
    int rc = api_call_as(f->co, &actor, &request);
    if (rc) /* The operation's hints are for operators. It denies a password that the policy rejects. */
        api_operation_failed(r, rc == ERR_DENIED ? ERR_INVALID : rc, f->co->error.text, NULL);
    f->one_zone = json_get_bool(f->co->data, "one_zone");
    f->password_changed = rc == 0;
    return rc == 0;
}

/* False: the request has ended. */
static bool new_password_given(struct api_request *r)
{
    if (!api_string(r, "password"))
        api_problem(r, 400, "invalid", NULL, "\"password\" is required, as a string");
    else if (json_object_get(r->args, "app_passwords") && !revokes_devices(r) &&
             !slice_eq(slice_str(api_string(r, "app_passwords")), SLICE_LITERAL("keep")))
        api_problem(r, 400, "invalid", NULL, "\"app_passwords\" must be \"keep\" or \"revoke\"");
    else
        return true;
    return false;
}

void session_password_outcome_add(const struct session_flow *f, json_t *answer)
{
    if (f->one_zone)
        json_object_set_new(answer, "one_zone", json_true());
    if (f->password_changed)
        json_object_set(answer, "app_passwords",
                        json_object_get(json_object_get(f->co->data, "still_valid"), "app_passwords"));
}

void session_password(struct api_coroutine *co)
{
    struct api_request *r = co->request;
    if (uses_directory(r, r->principal.account)) {
        directory_refuse(r);
        return;
    }
    struct session_flow *f = new_password_given(r) ? session_flow_of_login(co, "session password") : NULL;
    if (!f || !session_credentials_check(f, r->principal.name, "current", true) || !password_set(f) ||
        !session_credentials_check(f, r->principal.name, "password", false))
        return;
    f->cookie = web_cookie_generate(f->write.account); /* a copy of the old cookie ends with the other logins */
    f->write.login.cookie_hash = web_cookie_hash(&f->cookie);
    session_finish(f, WEB_LOGIN_CARRY_OVER);
}

void session_password_form(struct api_coroutine *co)
{
    struct api_request *r = co->request;
    struct session_flow *f = session_flow_new(co, "password change");
    if (!session_origin_check(r) || !new_password_given(r) ||
        !session_credentials_check(f, api_string(r, "address"), "current", true) || !password_set(f))
        return;
    json_t *answer = json_pack("{s:o}", "address", admin_text(slice_str(f->check.address)));
    session_password_outcome_add(f, answer);
    api_respond(r, 200, answer);
}
