/* Web logins through a domain's OpenID provider. Main thread.
 *
 * What the callback needs travels in a sealed cookie, so any node can take it, and only from the browser that began. Each domain has
 * its own redirect URI, so that one domain's provider cannot obtain the codes of another's (RFC 9700 4.4.2.2). */
#include "base/auto.h"
#include "base/base64.h"
#include "base/log.h"
#include "node/identity/directory/directory.h"
#include "node/identity/directory/oidc/authorization.h"
#include "node/admin/api/session.h"
#include "node/identity/auth/network_refusal.h"
#include "node/identity/auth/networks.h"
#include "store/domains.h"

#include <openssl/crypto.h>
#include <stdio.h>

/* Lax, because the provider's site sends the browser back. */
#define ATTEMPT_COOKIE_ATTRIBUTES "; Path=/; Secure; HttpOnly; SameSite=Lax"
#define SEAL_NAME "web.oidc-attempt.1"

enum {
    ATTEMPT_LIFETIME_S = 15 * 60,
    ATTEMPT_BYTES_MAX = 2048,
    RANDOM_SIZE = 32,
    RANDOM_TEXT_SIZE = 2 * RANDOM_SIZE + 1,
    AUTHORITY_MAX = 270,
};

/* Where the browser may return to. The cookie has the index. */
static const char *const pages[] = {"/account/", "/admin/", "/mail/"};
enum { PAGE_N = sizeof pages / sizeof pages[0] };

/* The cookie's contents. */
struct attempt {
    char state[RANDOM_TEXT_SIZE], nonce[RANDOM_TEXT_SIZE], verifier[RANDOM_TEXT_SIZE];
    char domain[ADDRESS_TEXT_MAX];
    uint8_t page;
    int64_t begun_s;
    uint64_t account, login; /* to be re-authenticated; 0: a new login */
};

struct oidc_flow {
    struct session_flow session;
    struct api_request *request;
    struct attempt attempt;
    struct oidc_authorization authorization;
    char address[ADDRESS_TEXT_MAX];
    char redirect_uri[sizeof "https://" API_PREFIX SESSION_OIDC_CALLBACK + AUTHORITY_MAX + ADDRESS_TEXT_MAX];
};

/* ---- the cookie ---- */

static void attempt_set(struct api_request *r, const struct attempt *a)
{
    AUTO_SECRET plain = {};
    AUTO_BUF sealed = {};
    AUTO_BUF text = {};
    buf_put_bytes(&plain, slice_str(a->state));
    buf_put_bytes(&plain, slice_str(a->nonce));
    buf_put_bytes(&plain, slice_str(a->verifier));
    buf_put_bytes(&plain, slice_str(a->domain));
    buf_put_u8(&plain, a->page);
    buf_put_u64(&plain, (uint64_t)a->begun_s);
    buf_put_u64(&plain, a->account);
    buf_put_u64(&plain, a->login);
    replication_seal(r->host->services->replication, SLICE_LITERAL(SEAL_NAME), buf_slice(&plain), &sealed);
    base64url_encode(buf_slice(&sealed), &text);
    http_call_add_header(r->call, "Set-Cookie", ATTEMPT_COOKIE "=%.*s; Max-Age=%d" ATTEMPT_COOKIE_ATTRIBUTES,
                         (int)buf_len(&text), (const char *)buf_slice(&text).p, ATTEMPT_LIFETIME_S);
}

static void text_read(struct reader *in, char *out, size_t size)
{
    slice_copy(out, size, read_bytes(in, size - 1));
}

static bool attempt_get(const struct api_request *r, struct attempt *a)
{
    AUTO_BUF sealed = {};
    AUTO_SECRET plain = {};
    int rc = base64url_decode(session_cookie_value(r->call, ATTEMPT_COOKIE), ATTEMPT_BYTES_MAX, &sealed);
    if (rc == 0)
        rc = replication_open(r->host->services->replication, SLICE_LITERAL(SEAL_NAME), buf_slice(&sealed), &plain);
    struct reader in = {.in = buf_slice(&plain), .failed = rc != 0};
    text_read(&in, a->state, sizeof a->state);
    text_read(&in, a->nonce, sizeof a->nonce);
    text_read(&in, a->verifier, sizeof a->verifier);
    text_read(&in, a->domain, sizeof a->domain);
    a->page = read_u8(&in) % PAGE_N;
    a->begun_s = (int64_t)read_u64(&in);
    a->account = read_u64(&in);
    a->login = read_u64(&in);
    return !in.failed;
}

/* ---- what both steps do ---- */

static void redirected(struct api_request *r)
{
    struct http_call *call = r->call;
    api_request_free(r);
    http_call_add_header(call, "Referrer-Policy", "no-referrer");
    http_call_respond(call, 303, NULL, (struct slice){0});
}

/* failure: a code for the page, or NULL. */
static void page_return(struct api_request *r, uint8_t page, const char *failure)
{
    http_call_add_header(r->call, "Location", "%s%s%s", pages[page], failure ? "#/login-failed/" : "",
                         failure ? failure : "");
    redirected(r);
}

static struct oidc_flow *flow_new(struct api_coroutine *co)
{
    struct oidc_flow *f = api_secret_state(co, sizeof *f);
    f->session.co = co;
    f->session.request = f->request = co->request;
    f->session.is_read_only = session_is_read_only(co->request);
    return f;
}

/* Returns the failure for page_return. */
static const char *authorization_failed(struct oidc_flow *f)
{
    const struct credential_check *check = &f->authorization.check;
    const struct api_request *r = f->request;
    if (check->status == ERR_DENIED)
        login_refusal_report(r->host->services, f->attempt.domain, r->call->client, REFUSED_ID_TOKEN, check->reason);
    else if (check->status != ERR_NOTFOUND)
        log_event(LOG_INFO, "login deferred", LOG_S("account", f->attempt.domain), LOG_S("client", r->call->client),
                  LOG_S("reason", check->reason), LOG_S("session", LOGIN_WEB_SESSION));
    return check->status == ERR_DENIED ? "denied" : check->status == ERR_NOTFOUND ? "notfound" : "unavailable";
}

/* The provider compares the URI with those that are registered, so a forged Host leads nowhere. A port without TLS is behind a proxy
 * that has it, unless it is on the browser's own machine: a browser accepts the cookies from no other. */
static void redirect_uri_make(struct oidc_flow *f)
{
    const struct http_call *call = f->request->call;
    struct slice authority = slice_first(http_call_header(call, "Host"), AUTHORITY_MAX);
    struct slice host = slice_first(authority, slice_find(authority, ':'));
    bool local = slice_ieq(host, SLICE_LITERAL("localhost")) || slice_eq(host, SLICE_LITERAL("127.0.0.1")) ||
                 slice_istarts(authority, SLICE_LITERAL("[::1]"));
    snprintf(f->redirect_uri, sizeof f->redirect_uri, "%s://%.*s" API_PREFIX SESSION_OIDC_CALLBACK "%s",
             local && !call->tls ? "http" : "https", (int)authority.n, authority.n ? (const char *)authority.p : "",
             f->attempt.domain);
}

static void authorized(struct task *t)
{
    frame_wake(&container_of(t, struct oidc_flow, authorization.check.task)->session.co->frame);
}

static int authorization_run(struct oidc_flow *f, const char *code)
{
    const struct attempt *a = &f->attempt;
    const struct admin_host *host = f->request->host;
    redirect_uri_make(f);
    f->authorization = (struct oidc_authorization){
        .check = {.task.run = authorized, .home = &host->loop->queue, .account = a->account, .secret = slice_str(code)},
        .domain = a->domain,
        .redirect_uri = f->redirect_uri,
        .nonce = a->nonce,
        .verifier = a->verifier,
        .authenticated_since_s = a->login ? a->begun_s : 0,
        .state = a->state,
        .login_hint = f->address,
        .issuer = api_string(f->request, "iss")};
    oidc_authorization_run(host->services->oidc, &f->authorization);
    (void)frame_wait(&f->session.co->frame);
    return f->authorization.check.status;
}

static int64_t now_s(const struct api_request *r)
{
    return replication_clock_ms(r->host->services->replication) / 1000;
}

/* ---- to the provider ---- */

static void random_text(char out[RANDOM_TEXT_SIZE])
{
    uint8_t bytes[RANDOM_SIZE];
    random_bytes(bytes, sizeof bytes);
    hex_encode(slice_make(bytes, sizeof bytes), out);
}

/* Whether the user exists makes no difference here. */
static int domain_find(struct oidc_flow *f)
{
    AUTO_VIEW v = nullptr;
    struct store_account account;
    int rc = store_view_open(f->request->host->services->store, &v);
    if (rc != 0)
        return rc;
    (void)directory_login_find(v, f->address, sizeof f->address, now_s(f->request) * 1000, &account);
    const char *at = strrchr(f->address, '@');
    struct slice domain = store_domain_primary(v, slice_str(at ? at + 1 : ""));
    snprintf(f->attempt.domain, sizeof f->attempt.domain, "%.*s", (int)domain.n, (const char *)domain.p);
    return 0;
}

/* Returns a failure, or NULL if f->authorization has the provider's URL. */
static const char *attempt_begin(struct oidc_flow *f)
{
    struct attempt *a = &f->attempt;
    struct web_login login = {0};
    bool again = slice_eq(slice_str(api_string(f->request, "reauthenticate")), SLICE_LITERAL("1"));
    if (!admin_is_member(f->request->host) || !session_sync(f->session.co))
        return "unavailable";
    /* Without a valid login, it becomes a new one. */
    a->account = again ? session_login_find(f->request, &login) : 0;
    a->login = login.id;
    a->begun_s = now_s(f->request);
    random_text(a->state);
    random_text(a->nonce);
    random_text(a->verifier);
    if (domain_find(f) != 0)
        return "unavailable";
    if (authorization_run(f, NULL) != 0)
        return authorization_failed(f);
    return admin_is_member(f->request->host) ? NULL : "unavailable";
}

void session_oidc(struct api_coroutine *co)
{
    struct api_request *r = co->request;
    struct slice address = slice_trim(slice_str(api_string(r, "address")));
    const char *path = api_string(r, "return");
    uint8_t page = 0;
    while (path && page < PAGE_N && strcmp(path, pages[page]) != 0)
        page++;
    if (address.n == 0 || page == PAGE_N) {
        api_problem(r, 400, "invalid", NULL,
                    "\"address\" is required, and \"return\" must be /account/, /mail/ or /admin/");
        return;
    }
    struct oidc_flow *f = flow_new(co);
    f->attempt.page = page;
    (void)snprintf(f->address, sizeof f->address, "%.*s", (int)address.n, (const char *)address.p);
    const char *failure = attempt_begin(f);
    struct slice url = buf_slice(&f->authorization.url);
    if (failure) {
        page_return(r, page, failure);
    } else {
        attempt_set(r, &f->attempt);
        http_call_add_header(r->call, "Location", "%.*s", (int)url.n, (const char *)url.p);
        redirected(r);
    }
    buf_close(&f->authorization.url);
}

/* ---- back from the provider ---- */

/* Returns a failure, or NULL. */
static const char *network_check(const struct oidc_flow *f)
{
    const struct api_request *r = f->request;
    struct network_refusal refusal = {.verified = true, .scope = NETWORKS_WEB};
    char address[ADDRESS_TEXT_MAX];
    struct store_account a;
    struct store_view *v = NULL;
    if (store_view_open(r->host->services->store, &v) != 0)
        return "unavailable";
    const bool refused = store_account_get(v, f->authorization.check.account, &a) == 0 &&
                         !account_allows_client(v, &a, NETWORKS_WEB, slice_str(r->call->client));
    if (refused)
        (void)snprintf(address, sizeof address, "%.*s", (int)a.address.n, (const char *)a.address.p);
    store_view_close(&v);
    if (!refused)
        return NULL;
    login_refusal_report(r->host->services, address, r->call->client, REFUSED_NETWORK, "the credential is right");
    (void)snprintf(refusal.client, sizeof refusal.client, "%s", r->call->client);
    if (!f->session.is_read_only)
        network_refusal_record(r->host->services, &r->host->loop->queue, a.id, refusal);
    return "denied";
}

static const char *login_write(struct oidc_flow *f)
{
    const char *failure = network_check(f);
    if (failure)
        return failure;
    struct session_flow *s = &f->session;
    uint64_t login = f->attempt.login;
    s->command = login ? "session reauthenticate" : "session oidc";
    s->write.account = f->authorization.check.account;
    s->write.login.id = login;
    if (!login)
        session_login_prepare(s, s->write.account, true);
    int status = session_write(s, login ? WEB_LOGIN_REAUTHENTICATE : WEB_LOGIN_ADD);
    bool denied = status == ERR_DENIED || status == ERR_NOTFOUND;
    return status == 0 ? NULL : denied ? "denied" : "unavailable";
}

static bool attempt_matches(const struct api_request *r, const struct attempt *a)
{
    struct slice state = slice_str(api_string(r, "state"));
    return state.n == RANDOM_TEXT_SIZE - 1 && CRYPTO_memcmp(state.p, a->state, state.n) == 0 &&
           slice_eq(slice_str(api_string(r, "domain")), slice_str(a->domain)) &&
           now_s(r) < a->begun_s + ATTEMPT_LIFETIME_S;
}

/* Returns a failure, or NULL. */
static const char *attempt_finish(struct oidc_flow *f)
{
    struct api_request *r = f->request;
    if (!admin_is_member(r->host))
        return "unavailable";
    if (!attempt_get(r, &f->attempt) || !attempt_matches(r, &f->attempt))
        return "expired";
    http_call_add_header(r->call, "Set-Cookie", ATTEMPT_COOKIE "=; Max-Age=0" ATTEMPT_COOKIE_ATTRIBUTES);
    if (slice_str(api_string(r, "code")).n == 0)
        return "denied";
    if (!session_sync(f->session.co))
        return "unavailable";
    return authorization_run(f, api_string(r, "code")) != 0 ? authorization_failed(f) : login_write(f);
}

void session_oidc_callback(struct api_coroutine *co)
{
    struct oidc_flow *f = flow_new(co);
    const char *failure = attempt_finish(f);
    page_return(co->request, f->attempt.page, failure);
    buf_close(&f->authorization.url);
}
