/* Posts a message to a push service (RFC 8030 section 5). On the push sender's loop. */
#include "base/json.h"
#include "base/log.h"
#include "io/dns.h"
#include "node/frontend/jmap/push.h"
#include "node/core/runtime/fetch.h"
#include "protocol/jmap/webpush.h"

enum { RESPONSE_BYTES_MAX = 16 * 1024, RETRY_MAX_S = 24 * 3600 };

struct push_post {
    struct fetch fetch;
    struct push_poster *poster;
    uint64_t account;
    push_post_done *done;
    void *arg;
};

bool push_poster_trust(struct push_poster *p)
{
    if (!p->trust && fetch_trust(&p->trust, p->ca_file) != 0) {
        SSL_CTX_free(PTR_TAKE(p->trust));
    }
    return p->trust != NULL;
}

/* Users choose the names, so they do not go to getaddrinfo, where slow ones would occupy a thread each. */
bool push_poster_open(struct push_poster *p)
{
    struct err_detail e;
    if (!push_poster_trust(p))
        return false;
    if (!p->dns && dns_new(p->loop, &(struct dns_config){.servers = p->resolvers}, &p->dns, &e) != 0)
        return false;
    if (!p->client)
        p->client = fetch_client_new(p->loop);
    return true;
}

void push_poster_close(struct push_poster *p)
{
    fetch_client_free(&p->client);
    if (p->dns)
        dns_free(&p->dns);
    SSL_CTX_free(PTR_TAKE(p->trust));
}

/* The URL is the device's secret, and is not logged. */
static void fetched(struct fetch *f, const struct fetch_response *r, const char *why)
{
    struct push_post post = *container_of(f, struct push_post, fetch);
    uint64_t retry_s = 0;
    if (!r || r->status / 100 != 2)
        log_event(LOG_INFO, "jmap push failed", LOG_U("account", post.account), LOG_I("http_status", r ? r->status : 0),
                  LOG_E("error", f->error), LOG_S("reason", r ? "" : why));
    if (r && slice_u64(fetch_header(r, "Retry-After"), RETRY_MAX_S, &retry_s) != 0)
        retry_s = 0;
    mem_free(container_of(f, struct push_post, fetch));
    post.poster->posting--;
    post.done(post.arg, r ? r->status : 0, (unsigned)retry_s);
}

static bool body_make(const json_t *keys, const json_t *message, struct buf *out)
{
    struct webpush_keys parsed;
    AUTO_BUF plain = {};
    jmap_json_write(message, json_is_object(keys) ? &plain : out);
    bool is_made = !json_is_object(keys) || (webpush_keys_parse(json_slice(json_object_get(keys, "p256dh")),
                                                                json_slice(json_object_get(keys, "auth")), &parsed) &&
                                             webpush_encrypt(&parsed, buf_slice(&plain), out));
    mem_wipe(&parsed, sizeof parsed);
    return is_made;
}

struct push_post *push_post_begin(struct push_poster *p, uint64_t account, const json_t *subscription,
                                  const json_t *message, const char *authorization, push_post_done *done, void *arg)
{
    const json_t *keys = json_object_get(subscription, "keys");
    AUTO_BUF body = {}, fields = {};
    struct push_post *post = NULL;
    buf_printf(&fields, "TTL: 86400\r\n%s", json_is_object(keys) ? "Content-Encoding: aes128gcm\r\n" : "");
    if (authorization)
        buf_printf(&fields, "Authorization: %s\r\n", authorization);
    buf_append_byte(&fields, 0);
    if (push_poster_open(p) && body_make(keys, message, &body)) {
        post = mem_alloc(sizeof *post);
        *post = (struct push_post){.poster = p, .account = account, .done = done, .arg = arg};
        post->fetch = (struct fetch){.url = json_get_string(subscription, "url"),
                                     .type = "application/json",
                                     .post = buf_slice(&body),
                                     .headers = (const char *)buf_slice(&fields).p,
                                     .trust = p->trust,
                                     .dns = p->dns,
                                     .public_only = true,
                                     .body_max = RESPONSE_BYTES_MAX,
                                     .any_status = true,
                                     .done = fetched};
        p->posting++;
        fetch_begin(&post->fetch, p->client);
    }
    return post;
}

void push_post_cancel(struct push_post **post)
{
    if (!*post)
        return;
    fetch_cancel(&(*post)->fetch);
    (*post)->poster->posting--;
    mem_free(PTR_TAKE(*post));
}
