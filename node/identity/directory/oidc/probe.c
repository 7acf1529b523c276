#include "node/identity/directory/oidc/probe.h"

#include "base/escape.h"
#include "base/mem.h"
#include "node/identity/directory/oidc/check.h"
#include "store/attributes.h"

enum { KEY_IDS_SHOWN = 10 };

struct probe {
    struct list link;
    struct oidc_probe *request;
    struct provider *provider;
    bool canceled;
    int status; /* of the first step that has failed */
    struct refresh_wait wait;
    struct introspection introspection;
    struct token_check token;
};

/* The detail may hold a provider's or a token's text. */
static void step_add(struct probe *p, const char *step, int status, const char *detail)
{
    AUTO_BUF text = {};
    escape_text(slice_str(detail), ESCAPE_LINE, &text);
    buf_append_byte(&text, 0);
    const char *result = status == 0 ? "ok" : status == ERR_DENIED ? "refused" : "failed";
    json_array_append_new(p->request->steps, json_pack("{s:s, s:s, s:s}", "step", step, "result", result, "detail",
                                                       (const char *)buf_slice(&text).p));
    if (p->status == 0)
        p->status = status;
}

static void probe_end(struct probe *p)
{
    struct credential_check *check = &p->request->check;
    check->status = p->status;
    list_remove(&p->link);
    if (!p->canceled)
        provider_free(&p->provider);
    mem_free(p);
    task_post(check->home, &check->task);
}

static void token_checked(struct token_check *c)
{
    struct probe *p = container_of(c, struct probe, token);
    const struct credential_check *result = c->credential;
    const char *kind = c->is_jwt ? "JWT" : "opaque token";
    struct err_detail text;
    if (result->status == 0)
        err_set(&text, 0, "%s accepted for %s", kind, c->address);
    else
        err_set(&text, 0, "%s: %s%s%s", kind, result->reason, c->evidence[0] ? ": " : "", c->evidence);
    step_add(p, "token", result->status, text.text);
    probe_end(p);
}

static void token_try(struct probe *p)
{
    if (p->canceled || p->request->check.secret.n == 0) {
        probe_end(p);
        return;
    }
    p->token = (struct token_check){.credential = &p->request->check, .done = token_checked};
    token_check_open(&p->token);
    token_check_run(&p->token, p->provider);
}

static void introspection_tried(struct introspection *i, int status, const json_t *)
{
    struct probe *p = container_of(i, struct probe, introspection);
    const struct provider *provider = p->provider;
    struct err_detail text;
    err_set(&text, 0, "%.300s accepts the client %.150s", provider->introspection_endpoint.url,
            provider->config.client_id);
    step_add(p, "introspection", status, status ? provider->failure[REQUEST_INTROSPECTION].text : text.text);
    token_try(p);
}

static void keys_report(struct probe *p)
{
    const struct provider *provider = p->provider;
    size_t n = jwks_count(provider->keys);
    if (!provider->keys) {
        step_add(p, "keys", ERR_UNAVAILABLE, provider->failure[REQUEST_KEYS].text);
        return;
    }
    AUTO_BUF text = {};
    buf_printf(&text, "%s has %zu usable signing key%s", provider->keys_endpoint.url, n, n == 1 ? "" : "s");
    for (size_t i = 0; i < n && i < KEY_IDS_SHOWN; i++) {
        const char *id = jwks_key_id(provider->keys, i);
        buf_printf(&text, "%s %.64s", i ? "," : ":", id[0] ? id : "(no id)");
    }
    buf_append_byte(&text, 0);
    bool introspects = provider->config.client_id &&
                       (provider->introspection_endpoint.url || oidc_config_is_google(&provider->config));
    step_add(p, "keys", n > 0 || introspects ? 0 : ERR_UNAVAILABLE, (const char *)buf_slice(&text).p);
}

static void refreshed(struct refresh_wait *w, int status)
{
    struct probe *p = container_of(w, struct probe, wait);
    struct provider *provider = p->provider;
    struct err_detail text;
    if (!provider->discovered) {
        step_add(p, "discovery", status, provider->failure[REQUEST_DISCOVERY].text);
        probe_end(p);
        return;
    }
    err_set(&text, 0, "the provider confirms the issuer %.400s", provider->config.policy.issuer);
    step_add(p, "discovery", 0, text.text);
    keys_report(p);
    if (!provider->config.client_id || oidc_config_is_google(&provider->config)) {
        token_try(p);
        return;
    }
    if (!provider->introspection_endpoint.url) {
        step_add(p, "introspection", 0, "the provider has no introspection endpoint, so only JWTs are accepted");
        token_try(p);
        return;
    }
    /* The provider authenticates the client before it finds that this token does not exist. */
    p->introspection = (struct introspection){.token = SLICE_LITERAL("mailctl-oidc-test"), .done = introspection_tried};
    provider_introspect(provider, &p->introspection);
}

void probe_begin(struct provider_context *context, struct oidc_probe *request, struct list *running)
{
    struct probe *p = mem_zalloc(sizeof *p);
    struct store_view *v;
    struct slice stored;
    p->request = request;
    p->wait.done = refreshed;
    list_append(running, &p->link);
    if (store_view_open(context->services->store, &v) == 0) {
        if (store_attribute_get(v, owner_domain(slice_str(request->domain)), SLICE_LITERAL(ATTRIBUTE_OIDC), &stored) ==
            0)
            p->provider = provider_new(context, request->domain, stored);
        store_view_close(&v);
    }
    if (p->provider && provider_refresh_wait(p->provider, &p->wait) == 0)
        return;
    step_add(p, "configuration", ERR_UNAVAILABLE, "cannot read the configuration; set it again with mailctl oidc set");
    probe_end(p);
}

void probes_cancel(struct list *running)
{
    LIST_EACH_OF(struct probe, p, running, link) {
        struct provider *provider = p->provider;
        p->canceled = true;
        provider_free(&provider); /* ends the step in progress, and with it the probe */
    }
}
