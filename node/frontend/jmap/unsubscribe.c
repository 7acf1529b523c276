/* Email/unsubscribe, an extension: the POST of RFC 8058, which a web page cannot make without contacting the sender's site itself.
 * On the request's coroutine. */
#include "protocol/dkim/unsubscribe.h"
#include "base/log.h"
#include "node/frontend/jmap/blob.h"
#include "node/frontend/jmap/email.h"
#include "node/frontend/jmap/internal.h"
#include "node/frontend/jmap/push.h"
#include "node/core/runtime/fetch.h"
#include "node/core/settings/settings.h"

enum { HEADER_MAX = 64 * 1024, RESPONSE_MAX = 1 << 20, POLL_MS = 25 };

struct posting {
    struct fetch fetch;
    struct push_poster poster;
    bool is_done;
    int status; /* 0: no response */
};

/* NULL: the call has failed. */
static const char *url_find(struct jmap_call *c)
{
    struct store_email e;
    AUTO_BUF header = {}, url = {};
    const char *found = NULL;
    struct sender_verdict verdict = {0};
    int rc = ERR_NOTFOUND;
    if (jmap_email_find(c, &c->arena, jmap_account(c), jmap_arg_string(c, "id"), &e)) {
        struct jmap_blob blob = jmap_blob_of_email(&e);
        verdict = jmap_email_verdict(c, &e);
        if (jmap_failed(c))
            return NULL;
        rc = jmap_blob_load(c, &blob, HEADER_MAX, &header);
    }
    const char *why = unsubscribe_url_find(buf_slice(&header), &verdict, &url);
    if (rc != 0)
        jmap_fail(c, "notFound", "there is no such Email");
    else if (why || (why = jmap_push_url_check(buf_slice(&url))))
        jmap_fail(c, "notOneClick", "%s", why);
    else
        found = arena_str(&c->arena, buf_slice(&url));
    return found;
}

static bool trust_load(void *poster)
{
    (void)push_poster_trust(poster);
    return false;
}

static void response_drop(struct fetch *, struct slice)
{
}

static void fetched(struct fetch *f, const struct fetch_response *r, const char *)
{
    struct posting *p = container_of(f, struct posting, fetch);
    p->status = r ? r->status : 0;
    p->is_done = true;
}

/* Polls, so that a client that is gone, or a shutdown, need not wait for the other server. */
static void post(struct jmap_context *x, struct posting *p, const char *url)
{
    p->fetch = (struct fetch){.url = url,
                              .type = "application/x-www-form-urlencoded",
                              .post = SLICE_LITERAL(UNSUBSCRIBE_POST),
                              .trust = p->poster.trust,
                              .dns = p->poster.dns,
                              .public_only = true,
                              .body_max = RESPONSE_MAX,
                              .any_status = true,
                              .write = response_drop,
                              .done = fetched};
    request_view_close(&x->request);
    fetch_begin(&p->fetch, p->poster.client);
    while (!p->is_done && !request_is_abandoned(&x->request))
        (void)frame_sleep(&x->request.frame, POLL_MS);
    fetch_cancel(&p->fetch);
    (void)request_view_renew(&x->request);
}

/* The URL identifies the subscriber, and is not logged. */
static void unsubscribe(struct jmap_context *x, const char *url)
{
    struct jmap_call *c = &x->call;
    struct posting p = {.poster = {.loop = &x->request.worker->loop->uv,
                                   .resolvers = x->server->resolvers,
                                   .ca_file = x->server->ca_file}};
    if (jmap_compute(c, trust_load, &p.poster) && p.poster.trust && push_poster_open(&p.poster))
        post(x, &p, url);
    push_poster_close(&p.poster);
    log_event(LOG_INFO, "jmap unsubscribe", LOG_S("session", x->request.session_id), LOG_S("user", x->request.address),
              LOG_I("http_status", p.status), LOG_E("error", p.fetch.error));
    if (p.status / 100 == 2)
        jmap_respond(c, json_pack("{s:O}", "id", jmap_arg(c, "id")));
    else /* without the reason, which would tell what a name resolves to inside the network */
        jmap_fail(c, "unsubscribeFailed", "the sender's server has not confirmed the request");
}

void jmap_email_unsubscribe(struct jmap_call *c)
{
    static const struct jmap_field args[] = {{"id", JMAP_ID, JMAP_REQUIRED, NULL}, {0}};
    const char *url = NULL;
    if (!jmap_args_check(c, args, NULL))
        return;
    if (c->is_read_only)
        jmap_fail(c, "serverUnavailable", READ_ONLY_REFUSAL);
    else if (!setting_equals(jmap_view(c), SETTING_JMAP_UNSUBSCRIBE, "yes"))
        jmap_fail(c, "forbidden", "the operator has turned one-click unsubscription off (jmap.unsubscribe)");
    else if (!request_may_send(jmap_request_of(c)))
        jmap_fail(c, "forbidden", "this login may not send mail");
    else
        url = url_find(c);
    if (url)
        unsubscribe(jmap_context_of(c), url);
}
