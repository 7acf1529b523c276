/* Token introspection (RFC 7662), Google's tokeninfo endpoint, and UserInfo. A provider gets a few requests at a time; the others
 * wait in its queue for a limited time. OIDC thread. */
#include "base/auto.h"
#include "node/identity/directory/oidc/provider.h"

#include "base/clock.h"
#include "base/percent.h"

static const char google_tokeninfo[] = "https://oauth2.googleapis.com/tokeninfo";

static void queue_run(struct provider *p);

static bool is_tokeninfo(const struct introspection *i)
{
    return !i->userinfo && oidc_config_is_google(&i->provider->config);
}

static const struct endpoint *endpoint_of(const struct introspection *i)
{
    return i->userinfo ? &i->provider->userinfo_endpoint : &i->provider->introspection_endpoint;
}

static const char *endpoint_url(const struct introspection *i)
{
    return is_tokeninfo(i) ? google_tokeninfo : endpoint_of(i)->url;
}

static void outcome_record(const struct introspection *i, const char *why)
{
    provider_record(i->provider, i->userinfo ? REQUEST_USERINFO : REQUEST_INTROSPECTION, endpoint_url(i), why);
}

/* RFC 6750 3.1: these three statuses are about the token. */
static int userinfo_read(const struct fetch_response *response, json_t **claims_r, struct err_detail *e)
{
    if (response->status == 400 || response->status == 401 || response->status == 403)
        return ERR_DENIED;
    if (response->status != 200)
        return err_set(e, ERR_UNAVAILABLE, "HTTP status %d", response->status);
    *claims_r = jwt_object_parse(response->body);
    return *claims_r ? 0 : err_set(e, ERR_UNAVAILABLE, "the response is not a JSON object");
}

static int response_read(const struct provider *p, const struct fetch_response *response, json_t **claims_r,
                         struct err_detail *e)
{
    bool google = oidc_config_is_google(&p->config);
    if (google && response->status == 400)
        return ERR_DENIED;
    if (response->status != 200)
        return err_set(e, ERR_UNAVAILABLE, "HTTP status %d%s", response->status,
                       response->status == 401 || response->status == 403 ? "; check the client id and secret" : "");
    *claims_r = jwt_object_parse(response->body);
    if (google ? !*claims_r : !json_is_boolean(json_object_get(*claims_r, "active")))
        return err_set(e, ERR_UNAVAILABLE, "the response is not an introspection result");
    return 0;
}

static void request_done(struct fetch *f, const struct fetch_response *response, const char *why)
{
    struct introspection *i = container_of(f, struct introspection, fetch);
    struct provider *p = i->provider;
    struct err_detail e;
    json_auto_t *claims = NULL;
    int rc = !response     ? err_set(&e, ERR_UNAVAILABLE, "%s", why)
             : i->userinfo ? userinfo_read(response, &claims, &e)
                           : response_read(p, response, &claims, &e);
    outcome_record(i, rc == ERR_UNAVAILABLE ? e.text : NULL);
    list_remove(&i->link);
    p->running_n--;
    queue_run(p);
    i->done(i, rc, claims);
}

static void bearer_send(struct provider *p, struct introspection *i)
{
    AUTO_SECRET header = {};
    buf_printf(&header, "Authorization: Bearer %.*s\r\n", (int)i->token.n, (const char *)i->token.p);
    i->fetch.headers = buf_terminate(&header);
    provider_fetch(p, &i->fetch);
}

static void introspection_send(struct provider *p, struct introspection *i, struct slice secret)
{
    AUTO_SECRET body = {};
    buf_append_str(&body, "token_type_hint=access_token&token=");
    percent_encode(i->token, PERCENT_FORM, &body);
    i->fetch.post = buf_slice(&body);
    provider_fetch_as_client(p, &i->fetch, secret);
}

/* Returns NULL, or why no request can be made. */
static const char *request_begin(struct provider *p, struct introspection *i)
{
    i->fetch = (struct fetch){.url = endpoint_url(i),
                              .public_only = is_tokeninfo(i) || endpoint_of(i)->public_only,
                              .type = "application/x-www-form-urlencoded",
                              .body_max = PROVIDER_INTROSPECTION_MAX,
                              .any_status = true,
                              .done = request_done};
    if (!is_tokeninfo(i) && !endpoint_of(i)->allowed)
        return i->fetch.url ? "not an https URL" : "the discovery document no longer has the endpoint";
    if (i->userinfo || is_tokeninfo(i)) {
        bearer_send(p, i);
        return NULL;
    }
    AUTO_SECRET secret = {};
    int rc = oidc_secret_open(p->context->services->replication, &p->config, &secret);
    if (rc == 0)
        introspection_send(p, i, buf_slice(&secret));
    return rc ? "cannot decrypt the client secret; set it again with mailctl oidc set" : NULL;
}

static struct introspection *queue_take(struct provider *p)
{
    struct introspection *i = container_of(p->queued.next, struct introspection, link);
    list_remove(&i->link);
    p->queued_n--;
    return i;
}

/* It runs whenever a request ends, so nothing stays queued for longer than one request deadline. */
static void queue_run(struct provider *p)
{
    while (p->queued_n > 0 && p->running_n < PROVIDER_INTROSPECTIONS_MAX) {
        struct introspection *i = queue_take(p);
        if (clock_steady_ms() - i->queued_ms > PROVIDER_REQUEST_MS / 2) {
            i->done(i, ERR_BUSY, NULL);
            continue;
        }
        const char *why = request_begin(p, i);
        if (why) {
            outcome_record(i, why);
            i->done(i, ERR_UNAVAILABLE, NULL);
            continue;
        }
        list_append(&p->running, &i->link);
        p->running_n++;
    }
}

void provider_introspect(struct provider *p, struct introspection *i)
{
    if (p->queued_n >= PROVIDER_WAITERS_MAX) {
        i->done(i, ERR_BUSY, NULL);
        return;
    }
    i->provider = p;
    i->queued_ms = clock_steady_ms();
    list_append(&p->queued, &i->link);
    p->queued_n++;
    queue_run(p);
}

void introspections_cancel(struct provider *p)
{
    while (p->queued_n > 0) {
        struct introspection *i = queue_take(p);
        i->done(i, ERR_UNAVAILABLE, NULL);
    }
    LIST_EACH_OF(struct introspection, i, &p->running, link) {
        list_remove(&i->link);
        fetch_cancel(&i->fetch);
        i->done(i, ERR_UNAVAILABLE, NULL);
    }
    p->running_n = 0;
}
