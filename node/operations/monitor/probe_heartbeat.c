#include "node/operations/monitor/probe_heartbeat.h"

#include "base/auto.h"
#include "base/clock.h"
#include "node/core/cluster/sealed.h"
#include "node/core/runtime/reach.h"

enum { RESPONSE_MAX = 64 * 1024 };

struct call {
    struct list link;
    struct fetch fetch;
    struct heartbeat *heartbeat;
    probe_heartbeat_done *done;
    void *arg;
    int64_t began_ms;
};

/* The message quotes nothing, because it goes to the log. */
int heartbeat_url_check(struct store_view *, const char *name, struct slice value, struct err_detail *e)
{
    bool one_word = slice_find(value, ' ') == value.n;
    if (!one_word || !(fetch_url_is_valid(value) || secret_is_sealed(value)))
        return err_set(e, ERR_INVALID, "%s: expected one HTTP or HTTPS URL, with special characters as %%XX", name);
    return 0;
}

static void call_end(struct call *c, const char *error)
{
    struct heartbeat *h = c->heartbeat;
    if (!c->fetch.only_connects)
        h->failures = error ? h->failures + 1 : 0;
    if (error)
        err_set(&h->why, 0, "%s", error);
    list_remove(&c->link);
    if (c->done)
        c->done(c->arg, error);
    mem_free(c);
}

static void call_answered(struct fetch *f, const struct fetch_response *r, const char *why)
{
    struct call *c = container_of(f, struct call, fetch);
    struct err_detail e;
    reach_note("a connection to the server of the heartbeat URL", !f->is_unreachable, c->began_ms);
    if (f->is_unreachable)
        c->heartbeat->test_ms = 0;
    if (r && !f->only_connects && r->status / 100 != 2) {
        err_set(&e, 0, "the web server responded with status %d", r->status);
        why = e.text;
    }
    call_end(c, why);
}

static int url_read(const struct services *s, struct buf *url)
{
    AUTO_VIEW v = nullptr;
    int rc = store_view_open(s->store, &v);
    if (rc)
        return rc;
    rc = secret_open(s->replication, setting_name(SETTING_HEARTBEAT_URL), setting_value(v, SETTING_HEARTBEAT_URL), url);
    buf_append_byte(url, 0);
    return rc;
}

void heartbeat_call(struct heartbeat *h, SSL_CTX *trust, bool only_connects, probe_heartbeat_done *done, void *arg)
{
    AUTO_SECRET url = {};
    struct call *c = mem_alloc(sizeof *c);
    *c = (struct call){.fetch = {.url_credentials = true,
                                 .trust = trust,
                                 .body_max = RESPONSE_MAX,
                                 .any_status = true,
                                 .only_connects = only_connects,
                                 .done = call_answered},
                       .heartbeat = h,
                       .done = done,
                       .arg = arg,
                       .began_ms = clock_steady_ms()};
    list_append(&h->calls, &c->link);
    if (url_read(h->services, &url)) {
        call_end(c, "cannot decrypt heartbeat.url; set it again");
    } else {
        c->fetch.url = (const char *)buf_slice(&url).p;
        fetch_begin(&c->fetch, h->client);
    }
}

uint64_t heartbeat_url_hash(const struct heartbeat *h)
{
    AUTO_SECRET url = {};
    return url_read(h->services, &url) ? h->url_checksum : get_le64(body_hash_of(buf_slice(&url)).b);
}

bool heartbeat_refresh(struct heartbeat *h)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(h->services->store, &v))
        return h->url_checksum != 0;
    struct slice url = setting_value(v, SETTING_HEARTBEAT_URL);
    uint64_t checksum = url.n > 0 ? checksum64(url) : 0;
    if (checksum != h->url_checksum) {
        h->url_checksum = checksum;
        h->due_ms = h->test_ms = 0;
        h->failures = 0;
    }
    return checksum != 0;
}

void heartbeat_init(struct heartbeat *h, struct services *s, uv_loop_t *loop)
{
    *h = (struct heartbeat){.services = s, .client = fetch_client_new(loop)};
    list_init(&h->calls);
}

void heartbeat_close(struct heartbeat *h)
{
    fetch_client_free(&h->client);
    LIST_EACH(it, next, &h->calls)
        call_end(container_of(it, struct call, link), "the node is stopping");
}
