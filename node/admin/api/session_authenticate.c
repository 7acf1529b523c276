/* Authentication of API requests by bearer token (RFC 6750) or cookie (RFC 6265), and their protection against cross-site request
 * forgery. Main thread. */
#include "node/identity/access/credentials.h"
#include "node/identity/auth/second_factor.h"
#include "node/frontend/http/cookie.h"
#include "node/admin/api/request.h"
#include "node/admin/api/session.h"

enum {
    BARRIER_WAIT_HEALTH_MS = 1000, /* after which this node's own state decides */
    TOKEN_MAX = 512,
};

/* ---- header fields ---- */

/* Other schemes are ignored: a proxy in front may ask the browser for a password of its own. */
static bool bearer_read(const struct http_call *call, struct slice *token_r)
{
    struct slice field = http_call_header(call, "Authorization");
    bool bearer = slice_ieq(slice_word(&field), SLICE_LITERAL("Bearer"));
    *token_r = slice_trim(field);
    return bearer;
}

/* b64token (RFC 6750 2.1) */
static bool token_is_well_formed(struct slice token)
{
    return token.n > 0 && token.n <= TOKEN_MAX && slice_is_alnum(token, "+/-._~=");
}

static bool only_reads(const struct http_call *call)
{
    return strcmp(call->method, "GET") == 0;
}

/* The health of the cluster is needed most when there is no quorum. Nothing else is worth accepting a credential that may have been
 * revoked while this node was cut off. */
static bool works_without_quorum(struct api_request *r)
{
    static const char *const names[] = {"session show", "status", "cluster health", "health events"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcmp(api_exchange_of(r)->target.name, names[i]) == 0)
            return true;
    return false;
}

bool session_is_read_only(struct api_request *r)
{
    static const char *const names[] = {"session show", "session create",        "session end",
                                        "session oidc", "session oidc callback", "sieve read"};
    struct slice token;
    if (services_read_only(r->host->services) == READ_ONLY_OFF || !(r->call->surfaces & HTTP_SURFACE_WEBMAIL) ||
        bearer_read(r->call, &token))
        return false;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcmp(api_exchange_of(r)->target.name, names[i]) == 0)
            return true;
    return !api_exchange_of(r)->target.endpoint; /* admin_run refuses an operation, unless it only reads */
}

/* Scripts, which have tokens, wait for an election as mailctl does. */
bool session_sync(struct api_coroutine *co)
{
    struct slice token;
    co->frame.for_client = !bearer_read(co->request->call, &token);
    return session_is_read_only(co->request) || frame_sync(&co->frame) == 0;
}

/* ---- refusals ---- */

void session_unauthorized(struct api_request *r, const char *code, const char *hint, const char *text)
{
    struct slice token;
    http_call_add_header(r->call, "WWW-Authenticate", "Bearer realm=\"merlion\"%s",
                         bearer_read(r->call, &token) ? ", error=\"invalid_token\"" : "");
    api_problem(r, 401, code, hint, "%s", text);
}

void session_unavailable(struct api_request *r)
{
    api_problem(r, 503, "unavailable", "try again in a moment", "the credentials cannot be checked now");
}

static void token_refuse(struct api_request *r)
{
    session_unauthorized(
        r, "denied", "see: mailctl token list",
        "the token is unknown, revoked or expired, its domain is suspended, or its owner is locked, is "
        "no longer an administrator, or may not log in from this network");
}

static void csrf_refuse(struct api_request *r)
{
    api_problem(r, 403, "csrf", "reload the page", "the header field X-CSRF-Token is missing or wrong");
}

bool session_origin_check(struct api_request *r)
{
    bool cross = cookie_is_cross_origin(r->call);
    if (cross)
        api_problem(r, 403, "csrf", NULL, "the request comes from a page of another origin");
    return !cross;
}

/* ---- logins ---- */

static int64_t now_ms(const struct api_request *r)
{
    return replication_clock_ms(r->host->services->replication);
}

uint64_t session_login_find(const struct api_request *r, struct web_login *login_r)
{
    AUTO_VIEW v = nullptr;
    if (!admin_is_member(r->host) || store_view_open(r->host->services->store, &v) != 0)
        return 0;
    return cookie_login_find(r->call, v, now_ms(r), login_r);
}

/* A browser sends its cookie to all ports of a host, so both the port of the login and the present one must allow a role. */
int session_principal(const struct api_request *r, struct store_view *v, uint64_t account,
                      const struct web_login *login, struct principal *p_r)
{
    int rc = principal_of_account(v, account, p_r);
    if (rc != 0)
        return rc;
    p_r->login = login->id;
    p_r->must_enroll = second_factor_of_login(v, account, login) != SECOND_FACTOR_SATISFIED;
    if (p_r->must_enroll || !login->privileged || !(r->call->surfaces & HTTP_SURFACE_ADMIN)) {
        p_r->role = ROLE_USER;
        p_r->confined = false;
        p_r->domain_n = 0;
    }
    p_r->fresh = web_login_is_fresh(login, now_ms(r));
    return 0;
}

/* The request does not wait for it. */
static void login_touch(struct api_request *r, const struct web_login *login)
{
    if (now_ms(r) >= login->seen_ms + WEB_SEEN_INTERVAL_MS && !session_is_read_only(r))
        web_login_write_detach(r->host->services, &(struct web_login_write){.home = &r->host->loop->queue,
                                                                            .action = WEB_LOGIN_TOUCH,
                                                                            .account = r->principal.account,
                                                                            .login.id = login->id});
}

/* ---- the check ---- */

static int principal_read(const struct api_request *r, struct principal *p_r, struct web_login *login_r)
{
    AUTO_VIEW v = nullptr;
    struct slice token;
    int rc = 0;
    if (!admin_is_member(r->host) || store_view_open(r->host->services->store, &v) != 0)
        return ERR_UNAVAILABLE;
    if (bearer_read(r->call, &token)) {
        rc = principal_of_token(v, token, slice_str(r->call->client), now_ms(r), p_r);
    } else {
        uint64_t account = cookie_login_find(r->call, v, now_ms(r), login_r);
        rc = account ? session_principal(r, v, account, login_r, p_r) : ERR_DENIED;
    }
    return rc == 0 ? 0 : ERR_DENIED;
}

bool api_is_still_authorized(const struct api_request *r)
{
    struct principal now = {0};
    struct web_login login;
    int rc = principal_read(r, &now, &login);
    if (rc != 0)
        return rc == ERR_UNAVAILABLE;
    /* The names of domains may change during the request, by a rename. */
    return now.role == r->principal.role && now.confined == r->principal.confined &&
           now.domain_n >= r->principal.domain_n;
}

/* current: the read barrier has succeeded. False: the request has ended. */
static bool credential_check(struct api_request *r, bool current)
{
    struct web_login login = {0};
    struct slice token;
    int rc = current || works_without_quorum(r) ? principal_read(r, &r->principal, &login) : ERR_UNAVAILABLE;
    /* A node that lags may not know a new credential yet, and must not tell the client to discard it. */
    if (rc == ERR_UNAVAILABLE || (rc != 0 && !current)) {
        session_unavailable(r);
    } else if (rc != 0 && bearer_read(r->call, &token)) {
        token_refuse(r);
    } else if (rc != 0) {
        session_unauthorized(r, "denied", "log in again", "the login has ended");
    } else if (login.id && !only_reads(r->call) && !cookie_csrf_matches(r->call, &login)) {
        csrf_refuse(r);
    } else {
        if (login.id && current)
            login_touch(r, &login);
        return true;
    }
    return false;
}

/* What can be refused without the cluster. False: the request has ended. */
static bool form_check(struct api_request *r)
{
    struct slice token;
    bool bearer = bearer_read(r->call, &token);
    if (bearer && !(r->call->surfaces & HTTP_SURFACE_ADMIN))
        session_unauthorized(r, "denied", "use a port with admin = yes", "this port does not accept tokens");
    else if (bearer && !token_is_well_formed(token))
        token_refuse(r);
    else if (!bearer && !cookie_is_present(r->call))
        session_unauthorized(r, "denied", "log in, or send the header field Authorization: Bearer TOKEN",
                             "authentication is required");
    else if (!bearer && !only_reads(r->call) && !cookie_csrf_is_present(r->call))
        csrf_refuse(r);
    else if (!admin_is_member(r->host))
        session_unavailable(r);
    else
        return true;
    return false;
}

bool session_authenticate(struct api_coroutine *co)
{
    if (!form_check(co->request))
        return false;
    if (works_without_quorum(co->request))
        co->frame.barrier_ms = BARRIER_WAIT_HEALTH_MS;
    return credential_check(co->request, session_sync(co));
}
