/* The steps of which logins, re-authentications and password changes consist. Main thread.
 *
 *   password (login.h) ─► second factor (totp.h) ─► write (web_login_write.h) ─► cookie, audit record, answer */
#include "base/log.h"
#include "base/mem.h"
#include "node/identity/access/credentials.h"
#include "node/admin/audit.h"
#include "node/identity/auth/access_record.h"
#include "node/identity/auth/auth.h"
#include "node/identity/auth/second_factor.h"
#include "node/identity/auth/session_credential.h"
#include "node/admin/api/session.h"
#include "node/pairing/routes.h"
#include "protocol/admin/display_name.h"
#include "store/attribute_value.h"

struct session_flow *session_flow_new(struct api_coroutine *co, const char *command)
{
    struct session_flow *f = api_secret_state(co, sizeof *f);
    f->co = co;
    f->request = co->request;
    f->command = command;
    f->is_read_only = session_is_read_only(co->request);
    return f;
}

struct session_flow *session_flow_of_login(struct api_coroutine *co, const char *command)
{
    struct api_request *r = co->request;
    if (r->principal.account == 0) {
        api_problem(r, 400, "invalid", NULL, "this request needs a web login, not a token");
        return NULL;
    }
    struct session_flow *f = session_flow_new(co, command);
    f->write.account = session_login_find(r, &f->write.login);
    if (f->write.account)
        return f;
    session_write_failed(r, ERR_NOTFOUND);
    return NULL;
}

/* ---- credentials ---- */

/* A client that has a login keeps it, so it does not get 401. */
static void credentials_refuse(struct session_flow *f, const char *code, const char *text)
{
    struct api_request *r = f->request;
    if (r->principal.account)
        api_problem(r, 403, code, NULL, "%s", text);
    else
        session_unauthorized(r, code, NULL, text);
}

void session_enrollment_demand(struct api_request *r)
{
    api_problem(r, 403, "enrollment-required", "log in to self-service or the console, and set up an authenticator app",
                "a second factor is required, and you have none yet");
}

static void throttled_refuse(struct session_flow *f, int64_t wait_s)
{
    struct api_request *r = f->request;
    http_call_add_header(r->call, "Retry-After", "%lld", (long long)wait_s);
    api_problem(r, 429, "busy", NULL, "too many attempts: try again in %lld seconds", (long long)wait_s);
}

static void code_checked(struct task *t)
{
    frame_wake(&container_of(t, struct session_flow, totp.task)->co->frame);
}

static bool code_verify(struct session_flow *f)
{
    f->totp.task.run = code_checked;
    f->totp.home = frame_home(&f->co->frame);
    f->totp.action = TOTP_VERIFY;
    f->totp.is_local = f->is_read_only;
    f->totp.account = f->check.account;
    totp_request_start(f->request->host->services, &f->totp);
    (void)frame_wait(&f->co->frame);
    int status = f->totp.status;
    if (status == ERR_DENIED || status == ERR_BUSY)
        login_refusal_report(f->check.services, f->check.address, f->request->call->client,
                             status == ERR_BUSY ? REFUSED_CODE_THROTTLED : REFUSED_CODE, f->totp.why.text);
    if (status == ERR_BUSY)
        throttled_refuse(f, f->totp.summary.wait_ms / 1000 + 1);
    else if (status == ERR_DENIED)
        credentials_refuse(f, "denied", "the code is wrong, or was already used");
    else if (status != 0)
        session_unavailable(f->request);
    return status == 0;
}

/* Where a second factor is required, a password alone only leads to its enrollment. */
static bool password_alone_suffices(const struct session_flow *f, struct store_view *v)
{
    struct store_account a;
    return f->may_enroll || (store_account_get(v, f->check.account, &a) == 0 &&
                             !second_factor_required_of_login(v, &a, &f->write.login));
}

static bool code_check(struct session_flow *f)
{
    const struct admin_host *host = f->request->host;
    struct slice code = slice_str(api_string(f->request, "code"));
    struct store_view *v = NULL;
    if (!admin_is_member(host) || store_view_open(host->services->store, &v) != 0) {
        session_unavailable(f->request);
        return false;
    }
    bool enrolled = second_factor_enrolled(v, f->check.account);
    bool suffices = password_alone_suffices(f, v);
    f->second_factor = enrolled;
    store_view_close(&v);
    if (!enrolled && suffices)
        return true;
    if (!enrolled)
        session_enrollment_demand(f->request);
    else if (code.n == 0)
        credentials_refuse(f, "totp-required", "a code of the authenticator app, or a recovery code, is required");
    else if (!totp_input_parse(code, &f->totp.input))
        credentials_refuse(f, "denied", "a code has 6 digits; a recovery code has 4 groups of 4 characters");
    else if (f->is_read_only && f->totp.input.is_recovery_code) /* it could not be marked as used */
        api_problem(f->request, 503, "unavailable", "use the authenticator app",
                    "recovery codes do not work without a quorum");
    else
        return code_verify(f);
    return false;
}

static void password_checked(struct login_request *check)
{
    frame_wake(&container_of(check, struct session_flow, check)->co->frame);
}

static bool password_conclude(struct session_flow *f)
{
    enum { RETRY_S = 10 };
    const struct login_request *check = &f->check;
    bool other_account = f->write.account && f->write.account != check->account;
    f->write.password_version = check->password_version;
    if (f->password_changed && check->status != 0)
        session_unauthorized(f->request, "denied", NULL, "the password was changed: log in again");
    else if (check->status == ERR_BUSY)
        throttled_refuse(f, RETRY_S);
    else if (check->status != 0 && check->status != ERR_DENIED)
        session_unavailable(f->request);
    else if (check->protocol_off)
        credentials_refuse(f, "denied", "the domain is suspended");
    else if (check->status != 0 || other_account)
        credentials_refuse(f, "denied",
                           f->write.account ? "the password is wrong" : "the address or password is wrong");
    else
        return true;
    return false;
}

bool session_credentials_check(struct session_flow *f, const char *address, const char *argument, bool with_code)
{
    struct api_request *r = f->request;
    const char *password = api_string(r, argument);
    if (!address || !password) {
        api_problem(f->request, 400, "invalid", NULL, "\"%s\" is required, as a string",
                    address ? argument : "address");
        return false;
    }
    if (!admin_is_member(r->host)) {
        session_unavailable(f->request);
        return false;
    }
    f->check = (struct login_request){.services = r->host->services,
                                      .loop = r->host->loop,
                                      .done = password_checked,
                                      .user = slice_trim(slice_str(address)),
                                      .secret = slice_str(password),
                                      .client = slice_str(r->call->client),
                                      .session = LOGIN_WEB_SESSION,
                                      .is_read_only = f->is_read_only,
                                      .no_wait = true /* waiting requests would fill the API's limits */};
    login_check(&f->check);
    (void)frame_wait(&f->co->frame);
    return password_conclude(f) && (!with_code || code_check(f));
}

/* ---- writes ---- */

static bool has_role(const struct api_request *r, uint64_t account)
{
    AUTO_VIEW v = nullptr;
    struct principal p;
    return store_view_open(r->host->services->store, &v) == 0 && principal_of_account(v, account, &p) == 0 &&
           p.role != ROLE_USER;
}

void session_login_prepare(struct session_flow *f, uint64_t account, bool oidc)
{
    const struct api_request *r = f->request;
    struct web_login previous;
    f->cookie = web_cookie_generate(account);
    f->write.account = account;
    f->write.replaces = session_login_find(r, &previous) == account ? previous.id : 0;
    f->write.login = web_login_make(&f->cookie, slice_str(r->call->client), http_call_header(r->call, "User-Agent"),
                                    replication_clock_ms(r->host->services->replication));
    f->write.login.privileged = !f->is_read_only && (r->call->surfaces & HTTP_SURFACE_ADMIN) && has_role(r, account);
    f->write.login.oidc = oidc;
    f->write.login.second_factor = f->second_factor;
}

static void audit(const struct session_flow *f, struct slice address)
{
    const struct api_request *r = f->request;
    char id[WEB_LOGIN_ID_TEXT_SIZE];
    struct note n;
    web_login_id_format(f->write.login.id, id);
    audit_login_begin(&n, address, f->command);
    note_text(&n, NOTE_WORD, address);
    note_text(&n, NOTE_OPTION, SLICE_LITERAL("--id"));
    note_text(&n, NOTE_WORD, slice_str(id));
    note_text(&n, NOTE_OPTION, SLICE_LITERAL("--client"));
    note_text(&n, NOTE_WORD, slice_str(r->call->client));
    if (f->is_read_only)
        note_text(&n, NOTE_OPTION, SLICE_LITERAL("--read-only"));
    audit_add_limited(r->host, &n);
    log_event(LOG_INFO, "web login", LOG_S("action", f->command), LOG_B("account", address),
              LOG_S("client", r->call->client), LOG_S("id", id));
}

static void cookie_set(struct session_flow *f, struct slice address)
{
    const struct services *s = f->request->host->services;
    char text[WEB_COOKIE_TEXT_SIZE];
    struct access_event login = {.act = ACT_LOGIN};
    access_event_by(
        &login,
        &(struct credential){.kind = CREDENTIAL_WEB_LOGIN, .account = f->cookie.account, .version = f->write.login.id},
        LOGIN_WEB_SESSION, f->request->call->client);
    access_record(s, &login);
    logins_count_web(s, f->cookie.account, slice_str(f->request->call->client));
    web_cookie_format(&f->cookie, text);
    http_call_add_header(f->request->call, "Set-Cookie", SESSION_COOKIE "=%s%s" SESSION_COOKIE_ATTRIBUTES, text,
                         routed_secret_suffix(pair_any(s), address).text);
    mem_wipe(text, sizeof text);
}

static void session_commit(struct session_flow *f)
{
    struct store_view *v = NULL;
    struct store_account account;
    bool found = store_view_open(f->request->host->services->store, &v) == 0 &&
                 store_account_get(v, f->write.account, &account) == 0;
    if (f->cookie.account)
        cookie_set(f, found ? account.address : SLICE_LITERAL(""));
    if (found)
        audit(f, account.address);
    store_view_close(&v);
}

static void written(struct task *t)
{
    frame_wake(&container_of(t, struct session_flow, write.task)->co->frame);
}

static void logout_save(void *flow)
{
    struct session_flow *f = flow;
    f->write.status = web_logout_save(f->request->host->services, f->request->host->config->data, &f->write);
}

int session_write(struct session_flow *f, enum web_login_action action)
{
    f->write.task.run = written;
    f->write.home = frame_home(&f->co->frame);
    f->write.action = action;
    f->write.is_local = f->is_read_only;
    if (f->is_read_only && frame_work(&f->co->frame, f->request->host->services->behind, 1, logout_save, f))
        return ERR_CANCELED;
    if (f->is_read_only && f->write.status)
        return f->write.status;
    web_login_write_start(f->request->host->services, &f->write);
    (void)frame_wait(&f->co->frame);
    if (f->write.status == 0)
        session_commit(f);
    return f->write.status;
}

void session_write_failed(struct api_request *r, int status)
{
    if (status == ERR_DENIED || status == ERR_NOTFOUND)
        session_unauthorized(r, "denied", "log in again", "the login has ended");
    else
        api_problem(r, 503, "unavailable", "try again in a moment", "cannot store the login: %s", err_text(status));
}

void session_finish(struct session_flow *f, enum web_login_action action)
{
    int status = session_write(f, action);
    if (status != 0)
        session_write_failed(f->request, status);
    else
        session_respond(f->request, f);
}

/* ---- the answer ---- */

static json_t *principal_describe(const struct principal *p)
{
    json_t *domains = p->confined ? json_array() : json_null();
    for (unsigned i = 0; p->confined && i < p->domain_n; i++)
        json_array_append_new(domains, admin_text(slice_str(p->domains[i])));
    return json_pack("{s:s, s:o, s:b, s:o}", "role", admin_role_name(p->role), "domains", domains, "fresh", p->fresh,
                     "operations", api_operations_of(p));
}

/* NULL: the account is gone. */
static json_t *login_describe(const struct api_request *r, struct store_view *v, uint64_t account,
                              const struct web_login *login)
{
    struct store_account a;
    struct principal p;
    char id[WEB_LOGIN_ID_TEXT_SIZE];
    char csrf[2 * WEB_CSRF_SIZE + 1];
    if (store_account_get(v, account, &a) != 0 || session_principal(r, v, account, login, &p) != 0)
        return NULL;
    struct slice name = attribute_value(v, owner_account(account), DISPLAY_NAME_ATTRIBUTE);
    web_login_id_format(login->id, id);
    hex_encode(slice_make(login->csrf, sizeof login->csrf), csrf);
    json_t *data = json_pack("{s:s, s:o, s:o, s:s, s:b, s:s, s:s}", "id", id, "address", admin_text(a.address), "name",
                             admin_text(name), "csrf", csrf, "totp", second_factor_enrolled(v, account), "password",
                             account_uses_directory(v, &a, NULL) ? "directory" : "local", "login",
                             login->oidc ? "oidc" : "password");
    json_object_set_new(data, "totp_required", json_boolean(second_factor_required(v, &a)));
    json_object_set_new(data, "must_enroll", json_boolean(p.must_enroll));
    json_object_update_new(data, principal_describe(&p));
    return data;
}

void session_respond(struct api_request *r, const struct session_flow *f)
{
    struct store_view *v = NULL;
    if (!f) {
        json_t *data = json_pack("{s:o, s:s}", "name", admin_text(slice_str(r->principal.name)), "login", "token");
        json_object_update_new(data, principal_describe(&r->principal));
        api_respond(r, 200, data);
        return;
    }
    if (store_view_open(r->host->services->store, &v) != 0) {
        session_unavailable(r);
        return;
    }
    json_t *data = login_describe(r, v, f->write.account, &f->write.login);
    store_view_close(&v);
    if (data)
        session_password_outcome_add(f, data);
    if (data)
        api_respond(r, 200, data);
    else
        session_write_failed(r, ERR_NOTFOUND);
}
