/* Authenticates a request by HTTP Basic (RFC 7617), a bearer token (RFC 6750) or the cookie of a web login. On the request's
 * coroutine. */
#include "base/base64.h"
#include "base/domain_part.h"
#include "base/probe_account.h"
#include "node/identity/auth/login.h"
#include "node/identity/auth/probe_login.h"
#include "node/identity/auth/second_factor.h"
#include "node/identity/auth/session_credential.h"
#include "node/identity/auth/web_login_write.h"
#include "node/frontend/http/cookie.h"
#include "node/frontend/jmap/internal.h"
#include "protocol/backend_auth.h"
#include "protocol/http/request.h"
#include "store/ownership.h"

#include <stdio.h>

static int64_t now_ms(const struct jmap_context *x)
{
    return replication_clock_ms(x->worker->services->replication);
}

/* ---- refusals: each ends the HTTP call, and returns false ---- */

static bool refuse(struct jmap_context *x, int status, const char *detail)
{
    x->frontend->refuse(x, status, detail);
    return false;
}

/* A browser gets no Basic challenge: it would ask for the password, and then add it to requests that other sites make. */
static bool challenge(struct jmap_context *x, const char *detail)
{
    bool is_browser = x->frontend->is_browser(x->http);
    if (!is_browser)
        http_call_add_header(x->http, "WWW-Authenticate", "Basic realm=\"merlion\", charset=\"UTF-8\"");
    if (is_browser || backend_accepts_tokens(&x->worker->backend))
        http_call_add_header(x->http, "WWW-Authenticate", "Bearer realm=\"merlion\"");
    return refuse(x, 401, detail);
}

static bool refuse_unavailable(struct jmap_context *x)
{
    return refuse(x, 503, "this server has no contact with its cluster; try again");
}

static bool refuse_protocol(struct jmap_context *x)
{
    if (x->credential.kind == CREDENTIAL_WEB_LOGIN)
        return refuse(x, 403, "webmail is turned off for this user, or the domain is suspended");
    return refuse(x, 403, x->frontend->turned_off_text);
}

static bool credential_check(struct jmap_context *x)
{
    enum admission verdict = session_credential_admit(x->view, &x->credential, x->frontend->protocol, now_ms(x));
    if (verdict == DENIED_PROTOCOL_OFF || verdict == DENIED_SUSPENDED || verdict == DENIED_OTHER_PROTOCOL)
        return refuse_protocol(x);
    if (verdict != ADMITTED && store_domain_is_elsewhere(x->view, domain_part(slice_str(x->address))))
        return refuse(x, 503, "the domain has just moved to another cluster; try again");
    return verdict == ADMITTED || challenge(x, "the login has ended");
}

/* From here on the connection is the user's, and is closed like an IMAP session when the credential ends. */
static bool accept_as(struct jmap_context *x, const struct login_proof *proof)
{
    x->client.account = x->account = x->credential.account;
    http_call_login(x->http, x->frontend->protocol, x->credential.account, x->address, proof);
    return http_call_admit(x->http, x->credential.account) ||
           refuse(x, 429, "too many requests of this user are in progress; try again");
}

/* ---- passwords and tokens ---- */

struct check {
    struct login_request login;
    struct jmap_call *call;
};

static void login_done(struct login_request *r)
{
    jmap_wake(container_of(r, struct check, login)->call);
}

static bool login_conclude(struct jmap_context *x, const struct login_request *r)
{
    if (r->protocol_off)
        return refuse_protocol(x);
    if (r->status == ERR_DENIED)
        return challenge(x, "the credentials are not valid");
    if (r->status == ERR_BUSY)
        return refuse(x, 429, "too many failed logins; try again later");
    if (r->status != 0)
        return refuse(x, 503, "the credentials cannot be checked now; try again");
    x->credential = session_credential_unpack(&r->proof, r->account);
    x->credential.expires_ms = r->token_expires_ms;
    snprintf(x->address, sizeof x->address, "%.*s", (int)sizeof x->address - 1, r->address);
    return accept_as(x, &r->proof);
}

_Static_assert(sizeof(struct login_memo) == HTTP_NOTE_BYTES, "the connection's note is the memo");

static void memo_take(struct jmap_context *x, struct login_memo *memo_r)
{
    void *note = http_call_note(x->http);
    if (!note)
        return;
    memcpy(memo_r, note, sizeof *memo_r);
    mem_wipe(note, HTTP_NOTE_BYTES);
}

/* Not for an event stream, which stays open for hours without another request. */
static void memo_leave(struct jmap_context *x, const struct login_request *r)
{
    void *note = http_call_note(x->http);
    if (note && r->status == 0 && !slice_eq(x->http->path, SLICE_LITERAL(JMAP_EVENTS_PATH)))
        memcpy(note, r->memo, sizeof *r->memo);
    mem_wipe(r->memo, sizeof *r->memo);
}

/* The password of the built-in probe is valid for one request: the properties of the DAV root. */
static bool is_probe(const struct jmap_context *x, struct slice user, struct slice secret)
{
    return slice_eq(user, SLICE_LITERAL(PROBE_ADDRESS)) && strcmp(x->http->method, "PROPFIND") == 0 &&
           slice_eq(x->http->path, SLICE_LITERAL("/dav/")) && !x->http->has_more_body &&
           slice_eq(http_call_header(x->http, "Depth"), SLICE_LITERAL("0")) &&
           probe_token_is_valid(x->worker->services, PROBE_TOKEN_PASSWORD, secret);
}

static bool probe_accept(struct jmap_context *x)
{
    if (!jmap_sync(x))
        return refuse_unavailable(x);
    x->credential = (struct credential){.account = PROBE_ACCOUNT};
    memcpy(x->address, PROBE_ADDRESS, sizeof PROBE_ADDRESS);
    return accept_as(x, &(struct login_proof){0});
}

static bool secret_check(struct jmap_context *x, struct slice user, struct slice secret, bool bearer)
{
    if (is_probe(x, user, secret))
        return probe_accept(x);
    struct login_memo memo = {0};
    struct check check = {.login = {.services = x->worker->services,
                                    .loop = x->worker->loop,
                                    .done = login_done,
                                    .user = user,
                                    .secret = secret,
                                    .bearer = bearer,
                                    .protocol = x->frontend->protocol,
                                    .client = slice_str(x->http->client),
                                    .session = x->session_id,
                                    .gone = &x->client.gone,
                                    .memo = &memo},
                          .call = &x->call};
    memo_take(x, &memo);
    login_check(&check.login);
    jmap_wait(&x->call);
    memo_leave(x, &check.login);
    return login_conclude(x, &check.login);
}

static bool basic_check(struct jmap_context *x, struct slice encoded)
{
    struct buf decoded = {0};
    bool is_valid = base64_decode(encoded, HTTP_HEAD_MAX, &decoded) == 0;
    struct slice pair = buf_slice(&decoded);
    size_t colon = slice_find(pair, ':');
    if (is_valid && colon < pair.n && slice_find(pair, 0) == pair.n)
        is_valid = secret_check(x, slice_first(pair, colon), slice_from(pair, colon + 1), false);
    else
        is_valid = challenge(x, "the Basic credentials are malformed");
    buf_wipe(&decoded);
    return is_valid;
}

/* ---- web logins ---- */

struct touch {
    struct web_login_write write;
    struct jmap_call *call;
};

static void touched(struct task *t)
{
    jmap_wake(container_of(t, struct touch, write.task)->call);
}

static void login_touch(struct jmap_context *x, const struct web_login *login)
{
    struct touch touch = {.write = {.task.run = touched,
                                    .home = home_of(x->worker),
                                    .action = WEB_LOGIN_TOUCH,
                                    .account = x->credential.account,
                                    .login.id = login->id},
                          .call = &x->call};
    jmap_view_close(x);
    web_login_write_start(x->worker->services, &touch.write);
    jmap_wait(&x->call);
}

/* A GET does not keep the login from expiring, so that an event stream that reconnects does not. */
static bool cookie_check(struct jmap_context *x)
{
    struct web_login login;
    struct store_account account;
    bool is_get = strcmp(x->http->method, "GET") == 0;
    if (!(x->http->surfaces & HTTP_SURFACE_WEBMAIL)) /* a browser may have kept webmail from before the port changed */
        return refuse(x, 403, "webmail is turned off on this port, because it serves the admin console");
    if (!jmap_sync(x))
        return refuse_unavailable(x);
    (void)jmap_view_renew(x);
    uint64_t id = cookie_login_find(x->http, x->view, now_ms(x), &login);
    if (!id || store_account_get(x->view, id, &account) != 0)
        return challenge(x, "the login has ended");
    if (cookie_is_cross_origin(x->http) || (!is_get && !cookie_csrf_matches(x->http, &login)))
        return refuse(x, 403, "the request comes from another origin, or its X-CSRF-Token is missing or wrong");
    if (login.privileged) /* a browser sends the console's cookie to all ports of the host */
        return challenge(x, "a login to the admin console cannot read mail; sign in at /mail/");
    if (second_factor_of_login(x->view, id, &login) == SECOND_FACTOR_ENROLL)
        return refuse(x, 403, "the user must first set up a second factor");
    x->credential = (struct credential){.kind = CREDENTIAL_WEB_LOGIN, .account = id, .version = login.id};
    snprintf(x->address, sizeof x->address, "%.*s", (int)account.address.n, (const char *)account.address.p);
    struct login_proof proof = session_credential_pack(&x->credential);
    if (!credential_check(x) || !accept_as(x, &proof))
        return false;
    jmap_view_close(x);
    if (!is_get && now_ms(x) >= login.seen_ms + WEB_SEEN_INTERVAL_MS)
        login_touch(x, &login);
    return true;
}

/* ---- all kinds ---- */

static bool format_is_active(const struct jmap_context *x)
{
    return store_format(x->worker->services->store) >= x->frontend->format;
}

bool jmap_authenticate(struct jmap_context *x)
{
    struct slice field = http_call_header(x->http, "Authorization"), scheme = slice_word(&field);
    if (!format_is_active(x) && !(jmap_sync(x) && format_is_active(x)))
        return refuse(x, 503, x->frontend->unfinalized_text);
    if (slice_ieq(scheme, SLICE_LITERAL("Basic")))
        return basic_check(x, slice_trim(field));
    if (slice_ieq(scheme, SLICE_LITERAL("Bearer")))
        return secret_check(x, SLICE_LITERAL(""), slice_trim(field), true);
    return cookie_is_present(x->http) ? cookie_check(x) : challenge(x, "authentication is required");
}

bool jmap_authenticate_again(struct jmap_context *x)
{
    if (!jmap_sync(x))
        return refuse_unavailable(x);
    (void)jmap_view_renew(x);
    return credential_check(x);
}

/* Only an app password has a scope. The other kinds were admitted a moment ago, and need only the switch. */
bool jmap_may_send(const struct jmap_call *c)
{
    const struct jmap_context *x = jmap_context_of(c);
    struct credential credential = x->credential;
    struct store_account account;
    if (credential.kind == CREDENTIAL_APP_PASSWORD)
        return credential_admit(x->view, &credential, "submission", now_ms(x)) == ADMITTED;
    return store_account_get(x->view, credential.account, &account) == 0 &&
           account_admit(x->view, &account, "submission") == ADMITTED;
}
