/* A browser's login at a provider. OIDC thread.
 *
 *   discovery, if it is still needed ─┬► the URL of the authorization request
 *                                     └► token request ─► UserInfo, if the ID token does not name the user ─► check.h */
#include "node/identity/directory/oidc/authorization.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/hash.h"
#include "base/json.h"
#include "base/log.h"
#include "base/percent.h"
#include "node/identity/directory/oidc/check.h"

enum { RESPONSE_MAX = 3 * JWT_BYTES_MAX };

static const char unavailable[] = "the OIDC provider is unavailable";

struct flow {
    struct oidc_authorization *authorization;
    struct provider *provider;
    struct refresh_wait wait;
    struct exchange exchange;
    json_t *tokens; /* the token response */
    struct credential_check id_token;
    struct token_check check;
};

void authorization_end(struct oidc_authorization *a, int status, const char *reason)
{
    a->check.status = status;
    a->check.reason = reason;
    task_post(a->check.home, &a->check.task);
}

static void flow_end(struct flow *f, int status, const char *reason)
{
    authorization_end(f->authorization, status, reason);
    jwt_close(&f->check.jwt);
    json_decref(f->tokens);
    mem_free(f);
}

static void parameter_append(struct buf *out, const char *name, struct slice value)
{
    buf_printf(out, "&%s=", name);
    percent_encode(value, PERCENT_FORM, out);
}

/* ---- the authorization request ---- */

static void url_make(struct flow *f)
{
    struct oidc_authorization *a = f->authorization;
    const struct endpoint *e = &f->provider->authorization_endpoint;
    struct body_hash challenge = body_hash_of(slice_str(a->verifier));
    if (!e->allowed) {
        flow_end(f, ERR_UNAVAILABLE, "the discovery document has no usable authorization_endpoint");
        return;
    }
    buf_printf(&a->url, "%s%cresponse_type=code&scope=openid%%20email%%20profile", e->url,
               strchr(e->url, '?') ? '&' : '?');
    parameter_append(&a->url, "client_id", slice_str(f->provider->config.client_id));
    parameter_append(&a->url, "redirect_uri", slice_str(a->redirect_uri));
    parameter_append(&a->url, "state", slice_str(a->state));
    parameter_append(&a->url, "nonce", slice_str(a->nonce));
    parameter_append(&a->url, "login_hint", slice_str(a->login_hint));
    buf_append_str(&a->url, "&code_challenge_method=S256&code_challenge=");
    base64url_encode(slice_make(challenge.b, sizeof challenge.b), &a->url);
    if (a->authenticated_since_s)
        buf_append_str(&a->url, "&prompt=login&max_age=0"); /* max_age makes auth_time required */
    flow_end(f, 0, NULL);
}

/* ---- requests ---- */

static void request_start(struct flow *f, const struct endpoint *e,
                          void (*done)(struct fetch *, const struct fetch_response *, const char *))
{
    struct fetch *fetch = &f->exchange.fetch;
    fetch->url = e->url;
    fetch->public_only = e->public_only;
    fetch->body_max = RESPONSE_MAX;
    fetch->any_status = true;
    fetch->done = done;
    list_append(&f->provider->exchanges, &f->exchange.link);
    f->provider->exchange_n++;
}

/* Returns the response's object. NULL: the flow has ended. */
static json_t *request_finish(struct flow *f, const char *name, const struct fetch_response *response, const char *why)
{
    list_remove(&f->exchange.link);
    f->provider->exchange_n--;
    json_t *object = response ? jwt_object_parse(response->body) : NULL;
    if (object && response->status == 200)
        return object;
    struct slice error = json_get_slice(object, "error");
    if (slice_eq(error, SLICE_LITERAL("invalid_grant"))) {
        flow_end(f, ERR_DENIED, "the provider has refused the authorization code");
    } else {
        struct err_detail e;
        err_set(&e, 0, "HTTP status %d %.*s", response ? response->status : 0, (int)slice_first(error, 100).n,
                error.n ? (const char *)error.p : "");
        log_event(LOG_WARN, "OIDC request failed", LOG_S("domain", f->provider->domain), LOG_S("request", name),
                  LOG_S("why", response ? e.text : why));
        flow_end(f, ERR_UNAVAILABLE, unavailable);
    }
    json_decref(object);
    return NULL;
}

/* ---- the ID token ---- */

static void id_token_checked(struct token_check *c)
{
    struct flow *f = container_of(c, struct flow, check);
    f->authorization->check.issued_s = f->id_token.issued_s;
    if (f->id_token.status == 0)
        f->authorization->check.account = f->id_token.account;
    flow_end(f, f->id_token.status, f->id_token.reason);
}

static void userinfo_fetched(struct fetch *fetch, const struct fetch_response *response, const char *why)
{
    struct flow *f = container_of(fetch, struct flow, exchange.fetch);
    json_auto_t *info = request_finish(f, "userinfo", response, why);
    if (!info)
        return;
    (void)claims_add_userinfo(f->check.jwt.claims, info, f->provider->config.policy.user_claim);
    token_check_run(&f->check, f->provider);
}

static void userinfo_request(struct flow *f, const char *access_token)
{
    AUTO_SECRET header = {};
    buf_printf(&header, "Authorization: Bearer %s\r\n", access_token);
    f->exchange.fetch = (struct fetch){.headers = buf_terminate(&header)};
    request_start(f, &f->provider->userinfo_endpoint, userinfo_fetched);
    provider_fetch(f->provider, &f->exchange.fetch);
}

static void tokens_fetched(struct fetch *fetch, const struct fetch_response *response, const char *why)
{
    struct flow *f = container_of(fetch, struct flow, exchange.fetch);
    struct provider *p = f->provider;
    const struct oidc_authorization *a = f->authorization;
    json_t *tokens = request_finish(f, "token", response, why);
    if (!tokens)
        return;
    const char *access_token = json_get_string(tokens, "access_token");
    f->tokens = tokens;
    f->id_token.account = a->check.account;
    f->id_token.secret = json_get_slice(tokens, "id_token");
    f->check = (struct token_check){.credential = &f->id_token,
                                    .done = id_token_checked,
                                    .nonce = a->nonce,
                                    .authenticated_since_s = a->authenticated_since_s};
    token_check_open(&f->check);
    if (!f->check.is_jwt || !f->check.jwt.claims)
        flow_end(f, ERR_DENIED, "the provider has not sent a signed ID token");
    else if (!json_object_get(f->check.jwt.claims, p->config.policy.user_claim) && p->userinfo_endpoint.allowed &&
             token_is_b64token(slice_str(access_token)))
        userinfo_request(f, access_token);
    else
        token_check_run(&f->check, p);
}

static void tokens_request(struct flow *f, struct slice client_secret)
{
    const struct oidc_authorization *a = f->authorization;
    AUTO_SECRET body = {};
    buf_append_str(&body, "grant_type=authorization_code");
    parameter_append(&body, "code", a->check.secret);
    parameter_append(&body, "redirect_uri", slice_str(a->redirect_uri));
    parameter_append(&body, "code_verifier", slice_str(a->verifier));
    f->exchange.fetch = (struct fetch){.type = "application/x-www-form-urlencoded", .post = buf_slice(&body)};
    request_start(f, &f->provider->token_endpoint, tokens_fetched);
    provider_fetch_as_client(f->provider, &f->exchange.fetch, client_secret);
}

static void code_redeem(struct flow *f)
{
    const struct provider *p = f->provider;
    const char *issuer = f->authorization->issuer;
    AUTO_SECRET secret = {};
    if (issuer && strcmp(issuer, p->config.policy.issuer) != 0)
        flow_end(f, ERR_DENIED, "the response is from another issuer");
    else if (!p->token_endpoint.allowed)
        flow_end(f, ERR_UNAVAILABLE, "the discovery document has no usable token_endpoint");
    else if (p->exchange_n >= PROVIDER_EXCHANGES_MAX)
        flow_end(f, ERR_BUSY, "too many logins are waiting for the OIDC provider");
    else if (oidc_secret_open(p->context->services->replication, &p->config, &secret) != 0)
        flow_end(f, ERR_UNAVAILABLE, "cannot decrypt the client secret; set it again with mailctl oidc set");
    else
        tokens_request(f, buf_slice(&secret));
}

static void discovered(struct refresh_wait *w, int status)
{
    struct flow *f = container_of(w, struct flow, wait);
    if (!f->provider->discovered)
        flow_end(f, status ? status : ERR_UNAVAILABLE, unavailable);
    else if (f->authorization->check.secret.n)
        code_redeem(f);
    else
        url_make(f);
}

void authorization_begin(struct provider *p, struct oidc_authorization *a)
{
    struct flow *f = mem_zalloc(sizeof *f);
    f->authorization = a;
    f->provider = p;
    f->wait.done = discovered;
    int rc = p->discovered ? 0 : provider_refresh_wait(p, &f->wait);
    if (p->discovered || rc != 0)
        discovered(&f->wait, rc);
}
