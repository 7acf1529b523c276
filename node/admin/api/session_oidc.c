/* Web logins through a domain's OpenID provider. Main thread.
 *
 * What the callback needs travels in a sealed cookie, so any node can take it, and only from the browser that began. Each domain has
 * its own redirect URI, so that one domain's provider cannot obtain the codes of another's (RFC 9700 4.4.2.2). */
#include "base/base64.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "node/identity/directory/directory.h"
#include "node/identity/directory/oidc/authorization.h"
#include "node/admin/api/session.h"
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
    BARRIER_WAIT_MS = 10 * 1000,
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
    struct api_request *request;
    struct attempt attempt;
    struct read_barrier barrier;
    void (*synced)(struct oidc_flow *f);
    struct oidc_authorization authorization;
    char address[ADDRESS_TEXT_MAX];
    char redirect_uri[sizeof "https://" API_PREFIX SESSION_OIDC_CALLBACK + AUTHORITY_MAX + ADDRESS_TEXT_MAX];
};

/* ---- the cookie ---- */

static void attempt_set(struct api_request *r, const struct attempt *a)
{
    struct buf plain = {0};
    struct buf sealed = {0};
    struct buf text = {0};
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
    buf_wipe(&plain);
    buf_close(&sealed);
    buf_close(&text);
}

static void text_read(struct reader *in, char *out, size_t size)
{
    struct slice text = read_bytes(in, size - 1);
    snprintf(out, size, "%.*s", (int)text.n, text.n ? (const char *)text.p : "");
}

static bool attempt_get(const struct api_request *r, struct attempt *a)
{
    struct buf sealed = {0};
    struct buf plain = {0};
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
    buf_wipe(&plain);
    buf_close(&sealed);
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

static struct api_request *flow_free(struct oidc_flow *f)
{
    struct api_request *r = f->request;
    buf_close(&f->authorization.url);
    mem_wipe(f, sizeof *f);
    mem_free(f);
    return r;
}

static void flow_fail(struct oidc_flow *f, const char *failure)
{
    uint8_t page = f->attempt.page;
    page_return(flow_free(f), page, failure);
}

static void authorization_failed(struct oidc_flow *f)
{
    const struct credential_check *check = &f->authorization.check;
    const struct api_request *r = f->request;
    if (check->status == ERR_DENIED)
        login_refusal_report(r->host->services, f->attempt.domain, r->call->client, REFUSED_ID_TOKEN, check->reason);
    else if (check->status != ERR_NOTFOUND)
        log_event(LOG_INFO, "login deferred", LOG_S("account", f->attempt.domain), LOG_S("client", r->call->client),
                  LOG_S("reason", check->reason), LOG_S("session", LOGIN_WEB_SESSION));
    flow_fail(f, check->status == ERR_DENIED ? "denied" : check->status == ERR_NOTFOUND ? "notfound" : "unavailable");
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

static void authorization_run(struct oidc_flow *f, const char *code, void (*done)(struct task *t))
{
    const struct attempt *a = &f->attempt;
    const struct admin_host *host = f->request->host;
    redirect_uri_make(f);
    f->authorization = (struct oidc_authorization){
        .check = {.task.run = done, .home = &host->loop->queue, .account = a->account, .secret = slice_str(code)},
        .domain = a->domain,
        .redirect_uri = f->redirect_uri,
        .nonce = a->nonce,
        .verifier = a->verifier,
        .authenticated_since_s = a->login ? a->begun_s : 0,
        .state = a->state,
        .login_hint = f->address,
        .issuer = api_string(f->request, "iss")};
    oidc_authorization_run(host->services->oidc, &f->authorization);
}

static void barrier_passed(struct task *t)
{
    struct oidc_flow *f = container_of(t, struct oidc_flow, barrier.task);
    if (f->barrier.status != 0)
        flow_fail(f, "unavailable");
    else
        f->synced(f);
}

static void flow_sync(struct oidc_flow *f, void (*then)(struct oidc_flow *f))
{
    const struct admin_host *host = f->request->host;
    f->synced = then;
    f->barrier = (struct read_barrier){
        .task.run = barrier_passed, .home = &host->loop->queue, .deadline_ms = clock_steady_ms() + BARRIER_WAIT_MS};
    replication_read(host->services->replication, &f->barrier);
}

static int64_t now_s(const struct api_request *r)
{
    return replication_clock_ms(r->host->services->replication) / 1000;
}

/* ---- to the provider ---- */

static void url_made(struct task *t)
{
    struct oidc_flow *f = container_of(t, struct oidc_flow, authorization.check.task);
    struct slice url = buf_slice(&f->authorization.url);
    if (f->authorization.check.status != 0) {
        authorization_failed(f);
    } else if (!admin_is_member(f->request->host)) {
        flow_fail(f, "unavailable");
    } else {
        attempt_set(f->request, &f->attempt);
        http_call_add_header(f->request->call, "Location", "%.*s", (int)url.n, (const char *)url.p);
        redirected(flow_free(f));
    }
}

static void random_text(char out[RANDOM_TEXT_SIZE])
{
    uint8_t bytes[RANDOM_SIZE];
    random_bytes(bytes, sizeof bytes);
    hex_encode(slice_make(bytes, sizeof bytes), out);
}

/* Whether the user exists makes no difference here. */
static int domain_find(struct oidc_flow *f)
{
    struct store_view *v = NULL;
    struct store_account account;
    int rc = store_view_open(f->request->host->services->store, &v);
    if (rc != 0)
        return rc;
    (void)directory_login_find(v, f->address, sizeof f->address, now_s(f->request) * 1000, &account);
    const char *at = strrchr(f->address, '@');
    struct slice domain = store_domain_primary(v, slice_str(at ? at + 1 : ""));
    snprintf(f->attempt.domain, sizeof f->attempt.domain, "%.*s", (int)domain.n, (const char *)domain.p);
    store_view_close(&v);
    return 0;
}

static void attempt_begin(struct oidc_flow *f)
{
    struct attempt *a = &f->attempt;
    struct web_login login = {0};
    bool again = slice_eq(slice_str(api_string(f->request, "reauthenticate")), SLICE_LITERAL("1"));
    /* Without a valid login, it becomes a new one. */
    a->account = again ? session_login_find(f->request, &login) : 0;
    a->login = login.id;
    a->begun_s = now_s(f->request);
    random_text(a->state);
    random_text(a->nonce);
    random_text(a->verifier);
    if (domain_find(f) != 0)
        flow_fail(f, "unavailable");
    else
        authorization_run(f, NULL, url_made);
}

void session_oidc(struct api_request *r)
{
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
    struct oidc_flow *f = mem_zalloc(sizeof *f);
    f->request = r;
    f->attempt.page = page;
    (void)snprintf(f->address, sizeof f->address, "%.*s", (int)address.n, (const char *)address.p);
    if (admin_is_member(r->host))
        flow_sync(f, attempt_begin);
    else
        flow_fail(f, "unavailable");
}

/* ---- back from the provider ---- */

static void login_written(struct session_flow *s)
{
    int status = s->write.status;
    uint8_t page = s->page;
    if (status == 0)
        session_commit(s);
    bool denied = status == ERR_DENIED || status == ERR_NOTFOUND;
    page_return(session_flow_free(s), page, status == 0 ? NULL : denied ? "denied" : "unavailable");
}

static void code_redeemed(struct task *t)
{
    struct oidc_flow *f = container_of(t, struct oidc_flow, authorization.check.task);
    uint64_t login = f->attempt.login;
    if (f->authorization.check.status != 0) {
        authorization_failed(f);
        return;
    }
    struct session_flow *s = session_flow_new(f->request, login ? "session reauthenticate" : "session oidc");
    s->page = f->attempt.page;
    s->write.account = f->authorization.check.account;
    s->write.login.id = login;
    flow_free(f);
    if (!login)
        session_login_prepare(s, s->write.account, true);
    session_write(s, login ? WEB_LOGIN_REAUTHENTICATE : WEB_LOGIN_ADD, login_written);
}

static void code_redeem(struct oidc_flow *f)
{
    authorization_run(f, api_string(f->request, "code"), code_redeemed);
}

static bool attempt_matches(const struct api_request *r, const struct attempt *a)
{
    struct slice state = slice_str(api_string(r, "state"));
    return state.n == RANDOM_TEXT_SIZE - 1 && CRYPTO_memcmp(state.p, a->state, state.n) == 0 &&
           slice_eq(slice_str(api_string(r, "domain")), slice_str(a->domain)) &&
           now_s(r) < a->begun_s + ATTEMPT_LIFETIME_S;
}

void session_oidc_callback(struct api_request *r)
{
    struct oidc_flow *f = mem_zalloc(sizeof *f);
    f->request = r;
    if (!admin_is_member(r->host)) {
        flow_fail(f, "unavailable");
        return;
    }
    if (!attempt_get(r, &f->attempt) || !attempt_matches(r, &f->attempt)) {
        flow_fail(f, "expired");
        return;
    }
    http_call_add_header(r->call, "Set-Cookie", ATTEMPT_COOKIE "=; Max-Age=0" ATTEMPT_COOKIE_ATTRIBUTES);
    if (slice_str(api_string(r, "code")).n == 0)
        flow_fail(f, "denied");
    else
        flow_sync(f, code_redeem);
}
