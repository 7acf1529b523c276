#include "node/identity/directory/oidc/provider.h"

#include "base/auto.h"
#include "base/clock.h"
#include "base/json.h"
#include "base/log.h"
#include "base/percent.h"
#include "io/loop.h"
#include "node/identity/directory/oidc/hosts.h"

#include <stdio.h>

enum { DISCOVERY_URL_MAX = OIDC_URL_MAX + 64 };

const char *const provider_request_names[PROVIDER_REQUESTS] = {"discovery", "keys", "introspection", "userinfo"};

struct provider *provider_new(struct provider_context *context, const char *domain, struct slice stored)
{
    struct oidc_config config;
    if (oidc_config_parse(stored, &config) != NULL)
        return NULL;
    struct provider *p = mem_zalloc(sizeof *p);
    p->context = context;
    p->domain = mem_strdup(domain);
    p->stored = mem_strndup(stored);
    p->config = config;
    list_init(&p->waiters);
    list_init(&p->queued);
    list_init(&p->running);
    list_init(&p->exchanges);
    loop_timer_init(context->loop, &p->timer, p);
    return p;
}

/* A completion may wait again, for the next refresh. */
static void waiters_release(struct provider *p, int status)
{
    struct list released;
    list_init(&released);
    LIST_EACH(link, next, &p->waiters) {
        list_remove(link);
        list_append(&released, link);
    }
    p->waiter_n = 0;
    LIST_EACH_OF(struct refresh_wait, w, &released, link) {
        list_remove(&w->link);
        w->done(w, status);
    }
}

static void timer_closed(uv_handle_t *timer)
{
    struct provider *p = timer->data;
    oidc_config_close(&p->config);
    SSL_CTX_free(p->trust);
    jwks_free(&p->keys);
    mem_free(p->keys_endpoint.url);
    mem_free(p->introspection_endpoint.url);
    mem_free(p->authorization_endpoint.url);
    mem_free(p->token_endpoint.url);
    mem_free(p->userinfo_endpoint.url);
    mem_free(p->stored);
    mem_free(p->domain);
    mem_free(p);
}

void provider_free(struct provider **provider)
{
    struct provider *p = PTR_TAKE(*provider);
    if (!p)
        return;
    fetch_cancel(&p->fetch);
    p->discovered = false; /* no waiter may go on to introspection */
    waiters_release(p, ERR_UNAVAILABLE);
    introspections_cancel(p);
    LIST_EACH(link, next, &p->exchanges) {
        struct fetch *f = &container_of(link, struct exchange, link)->fetch;
        fetch_cancel(f);
        f->done(f, NULL, "the request was canceled");
    }
    uv_close((uv_handle_t *)&p->timer, timer_closed);
}

bool provider_is_failing(const struct provider *p)
{
    return p->refresh_failed || p->failure[REQUEST_INTROSPECTION].text[0] || p->failure[REQUEST_USERINFO].text[0];
}

/* ---- requests ---- */

/* Certificates that cannot be loaded leave nothing to trust, so verification fails. */
static SSL_CTX *trust_get(struct provider *p)
{
    if (p->config.ca && !p->trust)
        fetch_trust_pem(&p->trust, slice_str(p->config.ca));
    if (!p->config.ca && !p->context->system_trust)
        fetch_trust(&p->context->system_trust, NULL);
    return p->config.ca ? p->trust : p->context->system_trust;
}

void provider_fetch(struct provider *p, struct fetch *f)
{
    char address[INET6_ADDRSTRLEN];
    f->address = hosts_file_find("/etc/hosts", f->url, address) ? address : NULL;
    f->trust = trust_get(p);
    f->dns = p->context->dns;
    f->ms = PROVIDER_REQUEST_MS;
    fetch_begin(f, p->context->http);
    f->address = NULL;
}

/* RFC 6749 2.3.1: the client id and the secret are form-encoded before Basic authentication. */
void provider_fetch_as_client(struct provider *p, struct fetch *f, struct slice secret)
{
    AUTO_BUF user = {};
    AUTO_SECRET password = {};
    percent_encode(slice_str(p->config.client_id), PERCENT_FORM, &user);
    percent_encode(secret, PERCENT_FORM, &password);
    buf_append_byte(&user, 0);
    buf_append_byte(&password, 0);
    f->user = (const char *)buf_slice(&user).p;
    f->password = (const char *)buf_slice(&password).p;
    provider_fetch(p, f);
}

void provider_record(struct provider *p, enum provider_request kind, const char *url, const char *why)
{
    const char *name = provider_request_names[kind];
    bool was_failing = p->failure[kind].text[0] != 0;
    counter_add(why ? p->context->failed[kind] : p->context->succeeded[kind], 1);
    p->failure[kind].text[0] = 0;
    if (why)
        err_set(&p->failure[kind], 0, "%.200s%s%s", url ? url : "", url ? ": " : "", why);
    if (why)
        p->failed_ms = clock_steady_ms();
    if (why && !was_failing)
        log_event(LOG_WARN, "OIDC request failed", LOG_S("domain", p->domain), LOG_S("request", name),
                  LOG_S("why", p->failure[kind].text));
    else if (!why && was_failing)
        log_event(LOG_INFO, "OIDC requests succeed again", LOG_S("domain", p->domain), LOG_S("request", name));
}

/* ---- the refresh ---- */

static void refresh_end(struct provider *p, bool failed)
{
    p->fetching = false;
    p->refresh_failed = failed;
    p->refreshed_ms = clock_steady_ms();
    waiters_release(p, failed ? ERR_UNAVAILABLE : 0);
}

static void keys_fetched(struct fetch *f, const struct fetch_response *response, const char *why)
{
    struct provider *p = container_of(f, struct provider, fetch);
    struct jwks *keys = response ? jwks_parse(response->body) : NULL;
    if (keys) {
        jwks_free(&p->keys);
        p->keys = keys;
    }
    const char *failure = response ? "the response is not a JSON Web Key Set" : why;
    provider_record(p, REQUEST_KEYS, p->keys_endpoint.url, keys ? NULL : failure);
    refresh_end(p, !keys);
}

static void keys_fetch(struct provider *p)
{
    const struct endpoint *e = &p->keys_endpoint;
    if (!e->allowed) {
        provider_record(p, REQUEST_KEYS, e->url,
                        e->url ? "not an https URL" : "the discovery document has no jwks_uri");
        refresh_end(p, true);
        return;
    }
    p->fetch = (struct fetch){
        .url = e->url, .public_only = e->public_only, .body_max = PROVIDER_DOCUMENT_MAX, .done = keys_fetched};
    provider_fetch(p, &p->fetch);
}

static void endpoint_read(const struct provider *p, const json_t *document, const char *name, struct endpoint *e)
{
    const char *url = json_get_string(document, name);
    mem_free(e->url);
    *e = (struct endpoint){.url = url ? mem_strndup(slice_first(slice_str(url), OIDC_URL_MAX)) : NULL};
    e->allowed = oidc_endpoint_allowed(p->config.policy.issuer, url, &e->public_only);
}

/* Discovery 4.3: the document must name exactly the issuer that it was fetched for. */
static int document_read(struct provider *p, struct slice text, struct err_detail *e)
{
    json_auto_t *document = jwt_object_parse(text);
    const char *issuer = json_get_string(document, "issuer");
    int rc = 0;
    if (!issuer)
        rc = err_set(e, ERR_PROTOCOL, "the response is not a discovery document");
    else if (strcmp(issuer, p->config.policy.issuer) != 0)
        rc = err_set(e, ERR_PROTOCOL, "the provider's issuer differs from the configured one: %.200s", issuer);
    if (rc == 0) {
        endpoint_read(p, document, "jwks_uri", &p->keys_endpoint);
        endpoint_read(p, document, "introspection_endpoint", &p->introspection_endpoint);
        endpoint_read(p, document, "authorization_endpoint", &p->authorization_endpoint);
        endpoint_read(p, document, "token_endpoint", &p->token_endpoint);
        endpoint_read(p, document, "userinfo_endpoint", &p->userinfo_endpoint);
        p->discovered = true;
        /* No request will clear the failure of an endpoint that is gone. */
        if (!p->introspection_endpoint.url && !oidc_config_is_google(&p->config))
            p->failure[REQUEST_INTROSPECTION].text[0] = 0;
        if (!p->userinfo_endpoint.url)
            p->failure[REQUEST_USERINFO].text[0] = 0;
    }
    return rc;
}

static const char *discovery_url(const struct provider *p, char out[DISCOVERY_URL_MAX])
{
    struct slice issuer = slice_str(p->config.policy.issuer);
    issuer.n -= issuer.p[issuer.n - 1] == '/';
    snprintf(out, DISCOVERY_URL_MAX, "%.*s/.well-known/openid-configuration", (int)issuer.n, (const char *)issuer.p);
    return out;
}

static void document_fetched(struct fetch *f, const struct fetch_response *response, const char *why)
{
    struct provider *p = container_of(f, struct provider, fetch);
    struct err_detail e;
    char url[DISCOVERY_URL_MAX];
    int rc = response ? document_read(p, response->body, &e) : err_set(&e, ERR_UNAVAILABLE, "%s", why);
    provider_record(p, REQUEST_DISCOVERY, discovery_url(p, url), rc ? e.text : NULL);
    if (rc == 0)
        keys_fetch(p);
    else
        refresh_end(p, true);
}

static void refresh_begin(uv_timer_t *timer)
{
    struct provider *p = timer->data;
    char url[DISCOVERY_URL_MAX];
    p->fetching = true;
    p->fetch =
        (struct fetch){.url = discovery_url(p, url), .body_max = PROVIDER_DOCUMENT_MAX, .done = document_fetched};
    provider_fetch(p, &p->fetch);
}

static int64_t pause_remaining_ms(const struct provider *p)
{
    int64_t remaining = p->refreshed_ms ? p->refreshed_ms + PROVIDER_PAUSE_MS - clock_steady_ms() : 0;
    return remaining > 0 ? remaining : 0;
}

static void refresh_schedule(struct provider *p)
{
    if (!p->fetching && !uv_is_active((uv_handle_t *)&p->timer))
        uv_timer_start(&p->timer, refresh_begin, (uint64_t)pause_remaining_ms(p), 0);
}

int provider_refresh_wait(struct provider *p, struct refresh_wait *w)
{
    if (p->refresh_failed && pause_remaining_ms(p) > 0)
        return ERR_UNAVAILABLE;
    if (p->waiter_n >= PROVIDER_WAITERS_MAX)
        return ERR_BUSY;
    w->joined = p->fetching;
    list_append(&p->waiters, &w->link);
    p->waiter_n++;
    refresh_schedule(p);
    return 0;
}

void provider_maintain(struct provider *p)
{
    if (p->refreshed_ms && (p->refresh_failed || clock_steady_ms() - p->refreshed_ms >= PROVIDER_REFRESH_MS))
        refresh_schedule(p);
}
