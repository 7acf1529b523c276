/* Users change their own password, from a web login or through Roundcube's password plugin. Main thread.
 *
 *   the current password and the code ─► user passwd ─► with a login: the new password ─► the login is carried over
 *
 * The second check binds the login to the new hash only if nobody else has set another password meanwhile. */
#include "base/json.h"
#include "base/mem.h"
#include "node/admin/transport.h"
#include "node/identity/auth/session_credential.h"
#include "node/admin/api/session.h"

#include <stdio.h>

struct change {
    struct admin_client client;
    struct session_flow *flow;
};

static struct session_flow *change_free(struct admin_client *client)
{
    struct change *change = container_of(client, struct change, client);
    struct session_flow *f = change->flow;
    admin_client_close(client);
    mem_free(change);
    return f;
}

/* A copy of the old cookie ends with the other logins. */
static void login_carry_over(struct session_flow *f)
{
    f->cookie = web_cookie_generate(f->write.account);
    f->write.login.cookie_hash = web_cookie_hash(&f->cookie);
    session_write(f, WEB_LOGIN_CARRY_OVER, session_finish);
}

static void changed(struct admin_client *client, json_t *data)
{
    struct session_flow *f = change_free(client);
    f->one_zone = json_get_bool(data, "one_zone");
    f->password_changed = true;
    if (f->write.account) {
        session_credentials_check(f, f->request->principal.name, "password", false, login_carry_over);
        return;
    }
    json_t *answer = json_pack("{s:o}", "address", admin_text(slice_str(f->check.address)));
    if (f->one_zone)
        json_object_set_new(answer, "one_zone", json_true());
    api_respond(session_flow_free(f), 200, answer);
}

/* The operation's hints are for operators. It denies a password that the policy rejects. */
static void change_failed(struct admin_client *client, int code, const char *text, const char *hint)
{
    struct api_request *r = session_flow_free(change_free(client));
    (void)hint;
    api_operation_failed(r, code == ERR_DENIED ? ERR_INVALID : code, text, NULL);
}

static void change_progress(struct admin_client *client, json_t *progress)
{
    (void)client;
    (void)progress;
}

static bool uses_directory(const struct api_request *r, uint64_t account)
{
    struct store_view *v = NULL;
    struct store_account a;
    if (store_view_open(r->host->services->store, &v) != 0)
        return false;
    bool external = store_account_get(v, account, &a) == 0 && account_uses_directory(v, &a, NULL);
    store_view_close(&v);
    return external;
}

static void directory_refuse(struct api_request *r)
{
    api_problem(r, 409, "directory-password", "change it where you change the password of your computer",
                "this password is kept in your organization's directory, and cannot be changed here");
}

/* The role `user` may not run the operation, which does not ask for the current password. */
static void change_start(struct session_flow *f)
{
    static const struct admin_transport transport = {
        .ok = changed, .error = change_failed, .progress = change_progress};
    struct api_request *r = f->request;
    struct principal actor = {.role = ROLE_ADMINISTRATOR, .account = f->check.account, .fresh = true};
    if (uses_directory(r, f->check.account)) {
        directory_refuse(session_flow_free(f));
        return;
    }
    struct admin_request request = {.verb = admin_verb_find("user passwd"),
                                    .args = json_pack("{s:o, s:o}", "address", admin_text(slice_str(f->check.address)),
                                                      "password", json_string_nocheck(api_string(r, "password")))};
    struct change *change = mem_zalloc(sizeof *change);
    change->client.transport = &transport;
    change->client.address = r->call->client;
    change->client.self_service = true;
    change->flow = f;
    snprintf(actor.name, sizeof actor.name, "%.*s", (int)sizeof actor.name - 1, f->check.address);
    admin_run(r->host, &change->client, &actor, &request);
}

/* False: the request has ended. */
static bool new_password_given(struct api_request *r)
{
    bool given = api_string(r, "password") != NULL;
    if (!given)
        api_problem(r, 400, "invalid", NULL, "\"password\" is required, as a string");
    return given;
}

void session_password(struct api_request *r)
{
    if (uses_directory(r, r->principal.account)) {
        directory_refuse(r);
        return;
    }
    struct session_flow *f = new_password_given(r) ? session_flow_of_login(r, "session password") : NULL;
    if (f)
        session_credentials_check(f, r->principal.name, "current", true, change_start);
}

void session_password_form(struct api_request *r)
{
    if (session_origin_check(r) && new_password_given(r))
        session_credentials_check(session_flow_new(r, "password change"), api_string(r, "address"), "current", true,
                                  change_start);
}
