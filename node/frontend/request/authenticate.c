/* Authenticates a request by HTTP Basic (RFC 7617), a bearer token (RFC 6750) or the cookie of a web login. On the request's
 * coroutine. */
#include "base/base64.h"
#include "base/domain_part.h"
#include "base/probe_account.h"
#include "node/identity/auth/access_record.h"
#include "node/identity/auth/login.h"
#include "node/identity/auth/networks.h"
#include "node/identity/auth/probe_login.h"
#include "node/identity/auth/second_factor.h"
#include "node/identity/auth/session_credential.h"
#include "node/identity/auth/web_login_write.h"
#include "node/frontend/http/cookie.h"
#include "node/frontend/request/request.h"
#include "protocol/backend_auth.h"
#include "protocol/http/request.h"
#include "store/ownership.h"

#include <stdio.h>

static int64_t now_ms(const struct user_request *q)
{
    return replication_clock_ms(q->worker->services->replication);
}

/* A read barrier. False: the cluster is unavailable. */
static bool barrier_pass(struct user_request *q)
{
    struct backend_sync sync = {.op = frame_op(&q->frame, &q->client)};
    q->worker->backend.ops->sync(&q->worker->backend, &sync);
    return frame_op_wait(&q->frame, &sync.op) == 0;
}

/* ---- refusals: each ends the HTTP call, and returns false ---- */

static bool refuse(struct user_request *q, int status, const char *detail)
{
    q->frontend->refuse(q, status, detail);
    return false;
}

/* A browser gets no Basic challenge: it would ask for the password, and then add it to requests that other sites make. */
static bool challenge(struct user_request *q, const char *detail)
{
    bool is_browser = q->frontend->is_browser(q->http);
    if (!is_browser)
        http_call_add_header(q->http, "WWW-Authenticate", "Basic realm=\"merlion\", charset=\"UTF-8\"");
    if (is_browser || backend_accepts_tokens(&q->worker->backend))
        http_call_add_header(q->http, "WWW-Authenticate", "Bearer realm=\"merlion\"");
    return refuse(q, 401, detail);
}

static bool refuse_unavailable(struct user_request *q)
{
    return refuse(q, 503, "this server has no contact with its cluster; try again");
}

static bool refuse_protocol(struct user_request *q)
{
    if (q->credential.kind == CREDENTIAL_WEB_LOGIN)
        return refuse(q, 403, "webmail is turned off for this user, or the domain is suspended");
    return refuse(q, 403, q->frontend->turned_off_text);
}

static bool credential_check(struct user_request *q)
{
    struct credential credential = q->credential;
    credential.client = slice_str(q->http->client);
    enum admission verdict = session_credential_admit(q->view, &credential, q->frontend->protocol, now_ms(q));
    if (verdict == DENIED_PROTOCOL_OFF || verdict == DENIED_SUSPENDED || verdict == DENIED_OTHER_PROTOCOL)
        return refuse_protocol(q);
    if (verdict != ADMITTED && store_domain_is_elsewhere(q->view, domain_part(slice_str(q->address))))
        return refuse(q, 503, "the domain has just moved to another cluster; try again");
    return verdict == ADMITTED || challenge(q, "the login has ended");
}

/* From here on the connection is the user's, and is closed like an IMAP session when the credential ends. */
static bool accept_as(struct user_request *q, const struct login_proof *proof)
{
    q->client.account = q->credential.account;
    http_call_login(q->http, q->frontend->protocol, q->credential.account, q->address, proof);
    return http_call_admit(q->http, q->credential.account) ||
           refuse(q, 429, "too many requests of this user are in progress; try again");
}

/* ---- passwords and tokens ---- */

struct check {
    struct login_request login;
    struct frame *frame;
};

static void login_done(struct login_request *r)
{
    frame_wake(container_of(r, struct check, login)->frame);
}

static bool login_conclude(struct user_request *q, const struct login_request *r)
{
    if (r->protocol_off)
        return refuse_protocol(q);
    if (r->status == ERR_DENIED)
        return challenge(q, "the credentials are not valid");
    if (r->status == ERR_BUSY)
        return refuse(q, 429, "too many failed logins; try again later");
    if (r->status != 0)
        return refuse(q, 503, "the credentials cannot be checked now; try again");
    q->credential = session_credential_unpack(&r->proof, r->account);
    q->credential.expires_ms = r->token_expires_ms;
    snprintf(q->address, sizeof q->address, "%.*s", (int)sizeof q->address - 1, r->address);
    return accept_as(q, &r->proof);
}

_Static_assert(sizeof(struct login_memo) == HTTP_NOTE_BYTES, "the connection's note is the memo");

static void memo_take(struct user_request *q, struct login_memo *memo_r)
{
    void *note = http_call_note(q->http);
    if (!note)
        return;
    memcpy(memo_r, note, sizeof *memo_r);
    mem_wipe(note, HTTP_NOTE_BYTES);
}

/* Not for an event stream, which stays open for hours without another request. */
static void memo_leave(struct user_request *q, const struct login_request *r)
{
    void *note = http_call_note(q->http);
    if (note && r->status == 0 && !slice_eq(q->http->path, slice_str(q->frontend->stream_path)))
        memcpy(note, r->memo, sizeof *r->memo);
    mem_wipe(r->memo, sizeof *r->memo);
}

/* The password of the built-in probe is valid for one request: the properties of the DAV root. */
static bool is_probe(const struct user_request *q, struct slice user, struct slice secret)
{
    return slice_eq(user, SLICE_LITERAL(PROBE_ADDRESS)) && strcmp(q->http->method, "PROPFIND") == 0 &&
           slice_eq(q->http->path, SLICE_LITERAL("/dav/")) && !q->http->has_more_body &&
           slice_eq(http_call_header(q->http, "Depth"), SLICE_LITERAL("0")) &&
           probe_token_is_valid(q->worker->services, PROBE_TOKEN_PASSWORD, secret);
}

static bool probe_accept(struct user_request *q)
{
    if (q->client.is_read_only || !barrier_pass(q))
        return refuse_unavailable(q);
    q->credential = (struct credential){.account = PROBE_ACCOUNT};
    memcpy(q->address, PROBE_ADDRESS, sizeof PROBE_ADDRESS);
    return accept_as(q, &(struct login_proof){0});
}

static bool secret_check(struct user_request *q, struct slice user, struct slice secret, bool bearer)
{
    if (is_probe(q, user, secret))
        return probe_accept(q);
    struct login_memo memo = {0};
    struct check check = {.login = {.services = q->worker->services,
                                    .loop = q->worker->loop,
                                    .done = login_done,
                                    .user = user,
                                    .secret = secret,
                                    .bearer = bearer,
                                    .protocol = q->frontend->protocol,
                                    .client = slice_str(q->http->client),
                                    .session = q->session_id,
                                    .gone = &q->client.gone,
                                    .is_read_only = q->client.is_read_only,
                                    .memo = &memo},
                          .frame = &q->frame};
    memo_take(q, &memo);
    login_check(&check.login);
    (void)frame_wait(&q->frame);
    memo_leave(q, &check.login);
    return login_conclude(q, &check.login);
}

static bool basic_check(struct user_request *q, struct slice encoded)
{
    struct buf decoded = {0};
    bool is_valid = base64_decode(encoded, HTTP_HEAD_MAX, &decoded) == 0;
    struct slice pair = buf_slice(&decoded);
    size_t colon = slice_find(pair, ':');
    if (is_valid && colon < pair.n && slice_find(pair, 0) == pair.n)
        is_valid = secret_check(q, slice_first(pair, colon), slice_from(pair, colon + 1), false);
    else
        is_valid = challenge(q, "the Basic credentials are malformed");
    buf_wipe(&decoded);
    return is_valid;
}

/* ---- web logins ---- */

struct touch {
    struct web_login_write write;
    struct frame *frame;
};

static void touched(struct task *t)
{
    frame_wake(container_of(t, struct touch, write.task)->frame);
}

static void login_touch(struct user_request *q, const struct web_login *login)
{
    struct touch touch = {.write = {.task.run = touched,
                                    .home = home_of(q->worker),
                                    .action = WEB_LOGIN_TOUCH,
                                    .account = q->credential.account,
                                    .login.id = login->id},
                          .frame = &q->frame};
    request_view_close(q);
    web_login_write_start(q->worker->services, &touch.write);
    (void)frame_wait(&q->frame);
}

/* A GET does not keep the login from expiring, so that an event stream that reconnects does not. */
static bool cookie_check(struct user_request *q)
{
    struct web_login login;
    struct store_account account;
    bool is_get = strcmp(q->http->method, "GET") == 0;
    if (!(q->http->surfaces & HTTP_SURFACE_WEBMAIL)) /* a browser may have kept webmail from before the port changed */
        return refuse(q, 403, "webmail is turned off on this port, because it serves the admin console");
    if (!barrier_pass(q))
        return refuse_unavailable(q);
    (void)request_view_renew(q);
    uint64_t id = cookie_login_find(q->http, q->view, now_ms(q), &login);
    if (!id || store_account_get(q->view, id, &account) != 0)
        return challenge(q, "the login has ended");
    if (cookie_is_cross_origin(q->http) || (!is_get && !cookie_csrf_matches(q->http, &login)))
        return refuse(q, 403, "the request comes from another origin, or its X-CSRF-Token is missing or wrong");
    if (login.privileged) /* a browser sends the console's cookie to all ports of the host */
        return challenge(q, "a login to the admin console cannot read mail; sign in at /mail/");
    if (second_factor_of_login(q->view, id, &login) == SECOND_FACTOR_ENROLL)
        return refuse(q, 403, "the user must first set up a second factor");
    q->credential = (struct credential){.kind = CREDENTIAL_WEB_LOGIN, .account = id, .version = login.id};
    snprintf(q->address, sizeof q->address, "%.*s", (int)account.address.n, (const char *)account.address.p);
    struct login_proof proof = session_credential_pack(&q->credential);
    if (!credential_check(q) || !accept_as(q, &proof))
        return false;
    request_view_close(q);
    if (!is_get && !q->client.is_read_only && now_ms(q) >= login.seen_ms + WEB_SEEN_INTERVAL_MS)
        login_touch(q, &login);
    return true;
}

/* ---- all kinds ---- */

static void read_only_decide(struct user_request *q, bool has_secret)
{
    const struct services *s = q->worker->services;
    q->client.is_read_only = services_read_only(s) >= (has_secret ? READ_ONLY_ALL : READ_ONLY_WEBMAIL);
    if (q->client.is_read_only)
        http_call_add_header(q->http, "Merlion-Read-Only", "%lld", (long long)s->read_only.as_of_ms / 1000);
}

bool request_authenticate(struct user_request *q)
{
    struct slice field = http_call_header(q->http, "Authorization"), scheme = slice_word(&field);
    read_only_decide(q, slice_ieq(scheme, SLICE_LITERAL("Basic")) || slice_ieq(scheme, SLICE_LITERAL("Bearer")));
    if (slice_ieq(scheme, SLICE_LITERAL("Basic")))
        return basic_check(q, slice_trim(field));
    if (slice_ieq(scheme, SLICE_LITERAL("Bearer")))
        return secret_check(q, SLICE_LITERAL(""), slice_trim(field), true);
    return cookie_is_present(q->http) ? cookie_check(q) : challenge(q, "authentication is required");
}

bool request_authenticate_again(struct user_request *q)
{
    if (!barrier_pass(q))
        return refuse_unavailable(q);
    (void)request_view_renew(q);
    return credential_check(q);
}

/* Only an app password has a scope. The other kinds were admitted a moment ago, and need only the switch and the networks.
 * Webmail sends from wherever it may log in. */
bool request_may_send(const struct user_request *q)
{
    struct credential credential = q->credential;
    struct store_account account;
    credential.client = slice_str(q->http ? q->http->client : "");
    if (credential.kind == CREDENTIAL_APP_PASSWORD)
        return credential_admit(q->view, &credential, "submission", now_ms(q)) == ADMITTED;
    return store_account_get(q->view, credential.account, &account) == 0 &&
           account_admit(q->view, &account, "submission") == ADMITTED &&
           (credential.kind == CREDENTIAL_WEB_LOGIN ||
            account_allows_client(q->view, &account, "submission", credential.client));
}

void request_record(const struct user_request *q, struct access_event *e)
{
    static const struct credential link = {.kind = CREDENTIAL_LINK};
    if (!q->http)
        return;
    access_event_by(e, q->credential.account ? &q->credential : &link, q->frontend->protocol, q->http->client);
    access_record(q->worker->services, e);
}
