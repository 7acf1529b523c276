/* The first handler of a web listener: passes each request for a paired cluster's domain through a tunnel. A small request is
 * kept until it is answered, so that it can follow a domain that has moved. On the session's worker. */
#include "node/frontend/http/internal.h"

#include "node/frontend/http/request_owner.h"
#include "node/frontend/listener/tunnel.h"
#include "node/core/runtime/worker_backend.h"
#include "protocol/http/upstream.h"

/* The owner's pages share this cluster's origin, where a script could act for any user who is logged in. */
#define NO_SCRIPTS "Content-Security-Policy: script-src 'none'; form-action 'self'\r\n"

enum { MISDIRECTED = 421, REUSE_MS = HTTP_WEB_IDLE_MS * 2 / 3 };

struct proxy {
    struct http_handler handler; /* first */
    struct http_server *server;
    unsigned surfaces;
    struct tunnel *tunnel;
    uint64_t cluster; /* of the tunnel */

    const struct http_request *request; /* NULL between requests */
    struct owner_search search;
    struct buf credentials, body;
    struct http_upstream_response *response;
    bool keeps_body, is_sent, is_responding;
};

static struct proxy *proxy_of(struct http_handler *h)
{
    return (struct proxy *)(void *)h;
}

static void request_clear(struct proxy *p)
{
    p->request = NULL;
    p->is_sent = p->is_responding = false;
    buf_wipe(&p->credentials);
    buf_wipe(&p->body);
    http_upstream_response_free(&p->response);
}

static void on_abort(struct http_handler *h)
{
    tunnel_close(&proxy_of(h)->tunnel);
    request_clear(proxy_of(h));
}

static void fail(struct proxy *p, int status)
{
    if (p->is_responding)
        http_stream_abort(p->handler.session);
    else if (p->request)
        http_refuse(p->handler.session, status, "the cluster that has this domain is unavailable; try again");
    on_abort(&p->handler);
}

/* ---- the response ---- */

static void response_end(struct proxy *p)
{
    if (p->response->keep_alive && p->is_sent)
        tunnel_expire(p->tunnel, REUSE_MS);
    else
        tunnel_close(&p->tunnel);
    request_clear(p);
}

/* False: the request has ended. */
static bool response_begin(struct proxy *p)
{
    struct http_upstream_response *r = p->response;
    struct http_session *s = p->handler.session;
    buf_append_str(&r->fields, NO_SCRIPTS);
    const struct http_response head = {r->status, r->content_type[0] ? r->content_type : NULL, buf_slice(&r->fields)};
    if (r->is_complete && !p->request->is_head) {
        http_respond(s, &head, buf_slice(&r->content));
        response_end(p);
        return false;
    }
    p->is_responding = true;
    tunnel_await(p->tunnel, !slice_istarts(slice_str(r->content_type), SLICE_LITERAL("text/event-stream")));
    return r->has_length ? http_download_begin(s, &head, r->length) : http_stream_begin(s, &head);
}

static void response_continue(struct proxy *p)
{
    struct http_upstream_response *r = p->response;
    if ((!p->is_responding && !response_begin(p)) || !http_stream_write(p->handler.session, buf_slice(&r->content)))
        return;
    buf_clear(&r->content);
    if (r->is_complete) {
        http_stream_end(p->handler.session);
        response_end(p);
    }
}

static void misdirected(struct proxy *p)
{
    tunnel_close(&p->tunnel);
    http_upstream_response_free(&p->response);
    pair_routes_refresh(worker_of(p->search.session->backend)->services);
    if (!p->keeps_body || !owner_search_retry(&p->search))
        fail(p, 503);
}

static void on_data(void *arg, struct slice data)
{
    struct proxy *p = arg;
    const struct http_upstream_response *r = p->response;
    if (!r || !http_upstream_response_feed(p->response, data))
        fail(p, 502);
    else if (r->status == MISDIRECTED)
        misdirected(p);
    else if (r->status && (r->is_complete || !r->has_length || r->length > HTTP_BODY_SMALL))
        response_continue(p);
}

static void on_drained(void *arg)
{
    struct proxy *p = arg;
    if (p->response)
        http_body_resume(p->handler.session);
}

/* 502 leaves it open whether the request was carried out. */
static void on_ended(void *arg, enum tunnel_end)
{
    struct proxy *p = arg;
    if (p->response)
        fail(p, tunnel_is_connected(p->tunnel) ? 502 : 503);
    else
        tunnel_close(&p->tunnel);
}

/* ---- the request ---- */

/* Sends what `out` holds, then the piece, and wipes `out`. */
static void piece_send(struct proxy *p, struct buf *out, struct slice piece, bool is_last)
{
    http_upstream_body_write(out, p->request, piece, is_last);
    p->is_sent = is_last;
    if (buf_len(out) > 0 && !tunnel_write(p->tunnel, buf_slice(out)))
        http_body_pause(p->handler.session);
    buf_wipe(out);
}

static void forward(struct proxy *p, uint64_t cluster)
{
    static const struct tunnel_events events = {.data = on_data, .drained = on_drained, .ended = on_ended};
    struct buf out = {0};
    if (cluster != p->cluster)
        tunnel_close(&p->tunnel);
    if (!p->tunnel)
        p->tunnel = tunnel_open(p->search.session, cluster, &(struct handover){0}, &events, p);
    if (!p->tunnel) {
        fail(p, 503);
        return;
    }
    p->cluster = cluster;
    p->response = http_upstream_response_new(p->request->is_head);
    tunnel_await(p->tunnel, true);
    http_body_resume(p->handler.session);
    http_upstream_head_write(&out, p->request, buf_slice(&p->credentials));
    piece_send(p, &out, buf_slice(&p->body), p->keeps_body);
}

static void found(struct owner_search *o, uint64_t cluster)
{
    struct proxy *p = container_of(o, struct proxy, search);
    if (!p->request)
        return;
    if (!cluster) {
        http_request_pass(p->handler.session, buf_slice(&p->body));
        request_clear(p);
    } else if (session_is_tunneled(o->session)) {
        fail(p, MISDIRECTED);
    } else {
        forward(p, cluster);
    }
}

static void domain_find(struct proxy *p)
{
    const struct http_mount *mount = http_mount_find(p->server, p->surfaces, p->request);
    p->search = (struct owner_search){.session = http_session_base(p->handler.session), .found = found};
    request_owner_find(&p->search, p->request, buf_slice(&p->body), p->surfaces, mount ? mount->surfaces : 0,
                       &p->credentials);
}

static bool on_begin(struct http_handler *h, const struct http_request *r)
{
    struct proxy *p = proxy_of(h);
    if (!session_may_tunnel(http_session_base(h->session)))
        return false;
    p->request = r;
    p->keeps_body = request_owner_needs_body(r);
    if (!p->keeps_body) {
        domain_find(p);
        if (owner_search_route(&p->search).place == PAIR_HERE) {
            request_clear(p);
            return false;
        }
        p->keeps_body = !r->is_chunked && r->length <= HTTP_BODY_SMALL;
    }
    h->body_max = p->keeps_body ? HTTP_BODY_SMALL : UINT64_MAX;
    if (!p->keeps_body) {
        http_body_pause(h->session);
        owner_search_start(&p->search);
    }
    return true;
}

static void on_body(struct http_handler *h, struct slice piece)
{
    struct proxy *p = proxy_of(h);
    if (p->keeps_body)
        buf_append_slice(&p->body, piece);
    else
        piece_send(p, &(struct buf){0}, piece, false);
}

static void on_end(struct http_handler *h, const struct http_request *r)
{
    struct proxy *p = proxy_of(h);
    if (request_owner_needs_body(r))
        domain_find(p);
    if (p->keeps_body)
        owner_search_start(&p->search);
    else
        piece_send(p, &(struct buf){0}, SLICE_LITERAL(""), true);
}

static void on_free(struct http_handler *h)
{
    mem_free(h);
}

struct http_handler *reverse_proxy_handler_new(struct http_server *server, unsigned surfaces)
{
    static const struct http_handler_ops ops = {.begin = on_begin,
                                                .body = on_body,
                                                .end = on_end,
                                                .abort = on_abort,
                                                .free = on_free,
                                                .uses_problem_json = true};
    struct proxy *p = mem_alloc(sizeof *p);
    *p = (struct proxy){.handler.ops = &ops, .server = server, .surfaces = surfaces};
    return &p->handler;
}
