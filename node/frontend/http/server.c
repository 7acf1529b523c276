/* The session's side of the mounts: passes a request to its handler (call.c), reads as much of the body as that asks for, and
 * writes what comes back. On the session's thread. */
#include "node/frontend/http/internal.h"

#include "node/frontend/listener/tunnel.h"
#include "node/core/runtime/client.h"
#include "protocol/autoconfig/handler.h"

#include <stdio.h>

/* The state of the present request. */
struct transfer {
    uint64_t unread;   /* bytes of a body with a Content-Length */
    size_t read_bytes; /* the piece of the body is passed on when it is this large; 0: no piece is being read */
    bool has_piece;    /* the body's buffer holds a piece that the handler has seen */
    bool is_chunked, has_whole_body;
    bool is_streaming, wants_room;
};

struct mounts_handler {
    struct http_handler handler; /* first */
    struct http_server *server;
    unsigned surfaces;
    struct task_queue *home;
    struct exchange *exchange; /* of the present request */
    struct transfer transfer;
    uint8_t note[HTTP_NOTE_BYTES];
};

static struct mounts_handler *mounts_of(struct http_handler *h)
{
    return (struct mounts_handler *)(void *)h;
}

/* From here on nothing is posted to the session's thread, which may end. */
static void let_go(struct mounts_handler *m)
{
    struct exchange *x = PTR_TAKE(m->exchange);
    x->handler = NULL;
    pthread_mutex_lock(&x->lock);
    x->home = NULL;
    pthread_mutex_unlock(&x->lock);
    exchange_unref(x);
}

static void abandon(struct mounts_handler *m)
{
    if (m->exchange->is_dispatched)
        exchange_abandon(m->exchange);
    let_go(m);
}

static void refuse(struct mounts_handler *m, int status, const char *detail)
{
    abandon(m);
    http_refuse(m->handler.session, status, detail);
}

/* err: of exchange_claim_take. */
static void refuse_for_memory(struct mounts_handler *m, int err)
{
    if (err == ERR_BUSY)
        refuse(m, 429, "too many of your large requests are in progress; try again");
    else
        refuse(m, 503, "too many large requests are in progress; try again");
}

/* ---- the request body ---- */

static void dispatch(struct mounts_handler *m)
{
    m->exchange->call.has_more_body = m->exchange->has_more_body;
    int status = exchange_dispatch(m->exchange);
    if (status)
        refuse(m, status,
               status == 429 ? "too many requests from this address are in progress; try again"
                             : "too many requests are in progress; try again");
}

/* Gives the body's buffer to the handler, and stops reading. */
static void piece_pass(struct mounts_handler *m)
{
    struct exchange *x = m->exchange;
    http_body_pause(m->handler.session);
    m->transfer.read_bytes = 0;
    m->transfer.has_piece = x->is_dispatched;
    x->has_more_body = !m->transfer.has_whole_body;
    if (x->body_claim.exchange)
        budget_keep(m->server->memory, &x->body_claim.claim);
    if (x->body_claim.claim.revoked)
        refuse_for_memory(m, ERR_UNAVAILABLE);
    else if (x->is_dispatched)
        exchange_resume(x);
    else
        dispatch(m);
}

/* Charges what the buffer holds, and refuses at once if the rest of the piece would not fit. False: it has refused. */
static bool piece_begin(struct mounts_handler *m, size_t bytes)
{
    struct exchange *x = m->exchange;
    struct transfer *t = &m->transfer;
    if (t->has_piece)
        buf_wipe(&x->body);
    t->read_bytes = bytes;
    exchange_claim_restart(x, &x->body_claim);
    int rc = exchange_claim_take(&x->body_claim, buf_len(&x->body));
    if (rc == 0)
        rc = exchange_claim_check(&x->body_claim, t->unread < bytes ? t->unread : bytes);
    if (rc)
        refuse_for_memory(m, rc);
    return rc == 0;
}

/* With a Content-Length, the last bytes wait for on_end, so that no empty piece follows them. */
static bool piece_is_full(const struct mounts_handler *m)
{
    const struct transfer *t = &m->transfer;
    return t->has_whole_body || (buf_len(&m->exchange->body) >= t->read_bytes && (t->is_chunked || t->unread > 0));
}

static void piece_read(struct mounts_handler *m, size_t bytes)
{
    if (!piece_begin(m, bytes))
        return;
    if (piece_is_full(m))
        piece_pass(m);
    else
        http_body_resume(m->handler.session);
}

static void on_body(struct http_handler *h, struct slice data)
{
    struct mounts_handler *m = mounts_of(h);
    int rc = exchange_claim_take(&m->exchange->body_claim, data.n);
    if (rc) {
        refuse_for_memory(m, rc);
        return;
    }
    buf_append_slice(&m->exchange->body, data);
    if (!m->transfer.is_chunked)
        m->transfer.unread -= data.n;
    if (piece_is_full(m))
        piece_pass(m);
}

static void on_end(struct http_handler *h, const struct http_request *)
{
    struct mounts_handler *m = mounts_of(h);
    m->transfer.has_whole_body = true;
    if (m->transfer.read_bytes || !m->exchange->is_dispatched)
        piece_pass(m);
}

/* ---- the response ---- */

static void on_drained(struct http_handler *h)
{
    struct mounts_handler *m = mounts_of(h);
    if (m->transfer.wants_room)
        exchange_resume(m->exchange);
    m->transfer.wants_room = false;
}

/* If the session calls on_abort, the exchange is not this handler's any more. */
static void stream_continue(struct mounts_handler *m, const struct http_response *head, const struct exchange_output *o)
{
    struct http_session *s = m->handler.session;
    if (o->status &&
        !(o->framing == EXCHANGE_DOWNLOAD ? http_download_begin(s, head, o->length) : http_stream_begin(s, head)))
        return;
    m->transfer.is_streaming = true;
    if (!http_stream_write(s, buf_slice(&o->data)))
        return;
    m->transfer.wants_room |= o->wants_room;
    if (o->is_complete) {
        let_go(m);
        http_stream_end(s);
    } else if (http_stream_has_room(s)) {
        on_drained(&m->handler);
    }
}

static void output_write(struct mounts_handler *m, const struct exchange_output *o)
{
    struct http_session *s = m->handler.session;
    const struct http_response head = {o->status, o->content_type, buf_slice(&o->fields)};
    bool is_revoked = o->is_revoked && !o->is_complete;
    if (o->is_aborted || (is_revoked && m->transfer.is_streaming)) {
        abandon(m);
        http_stream_abort(s);
    } else if (is_revoked) {
        refuse_for_memory(m, ERR_UNAVAILABLE);
    } else if (o->status && o->framing == EXCHANGE_WHOLE) {
        let_go(m);
        http_respond(s, &head, buf_slice(&o->data));
    } else if (o->status || m->transfer.is_streaming) {
        stream_continue(m, &head, o);
    } else {
        piece_read(m, o->read_bytes);
    }
}

static void deliver(struct task *t)
{
    struct exchange *x = container_of(t, struct exchange, deliver);
    pthread_mutex_lock(&x->lock);
    struct exchange_output output = x->output;
    x->output = (struct exchange_output){0};
    x->is_posted = false;
    pthread_mutex_unlock(&x->lock);
    if (x->handler)
        output_write(x->handler, &output);
    exchange_output_close(&output);
    exchange_unref(x);
}

/* ---- requests ---- */

static struct exchange *exchange_new(struct mounts_handler *m, const struct http_mount *mount,
                                     const struct http_request *r)
{
    const struct session_peer *peer = &http_session_base(m->handler.session)->peer;
    struct exchange *x = mem_zalloc(sizeof *x);
    atomic_init(&x->references, 1);
    pthread_mutex_init(&x->lock, NULL);
    x->server = m->server;
    x->mount = mount;
    x->handler_queue = mount->on_worker ? m->home : m->server->main;
    list_init(&x->link);
    x->client = client_number(slice_str(peer->address)) | 1; /* the budget treats 0 as nobody */
    x->handler = m;
    x->home = m->home;
    x->deliver.run = deliver;
    buf_reserve(&x->head, r->path.n + r->query.n + r->fields.n);
    buf_append_slice(&x->head, r->path);
    buf_append_slice(&x->head, r->query);
    buf_append_slice(&x->head, r->fields);
    struct slice head = buf_slice(&x->head);
    x->fields = slice_from(head, r->path.n + r->query.n);
    x->call = (struct http_call){.method = r->method,
                                 .path = slice_first(head, r->path.n),
                                 .query = slice_first(slice_from(head, r->path.n), r->query.n),
                                 .body = SLICE_LITERAL(""),
                                 .home = x->handler_queue,
                                 .tls = peer->tls,
                                 .surfaces = m->surfaces};
    snprintf(x->call.client, sizeof x->call.client, "%s", peer->address);
    return x;
}

const struct http_mount *http_mount_find(const struct http_server *server, unsigned surfaces,
                                         const struct http_request *r)
{
    struct slice path = r->path;
    for (unsigned i = 0; i < server->mount_n; i++) {
        const struct http_mount *mount = &server->mounts[i];
        struct slice pattern = slice_str(mount->path);
        size_t star = slice_find(pattern, '*');
        if ((mount->surfaces & surfaces) && (!mount->method || http_request_is(r, mount->method)) &&
            slice_eq(star < pattern.n ? slice_first(path, star) : path, slice_first(pattern, star)))
            return mount;
    }
    return NULL;
}

static size_t body_limit(const struct http_mount *mount, const struct http_request *r)
{
    size_t limit = mount->body_max_of ? mount->body_max_of(r->method, r->path) : mount->body_max;
    bool has_credential = http_field_find(r->fields, "Authorization").n || http_field_find(r->fields, "Cookie").n;
    return has_credential || limit < HTTP_BODY_SMALL ? limit : HTTP_BODY_SMALL;
}

static bool on_begin(struct http_handler *h, const struct http_request *r)
{
    struct mounts_handler *m = mounts_of(h);
    const struct http_mount *mount = http_mount_find(m->server, m->surfaces, r);
    if (!mount)
        return false;
    struct exchange *x = m->exchange = exchange_new(m, mount, r);
    m->transfer = (struct transfer){.unread = r->length, .is_chunked = r->is_chunked};
    if (!r->is_chunked && r->length == 0)
        return true;
    h->body_max = body_limit(mount, r);
    if (r->length > h->body_max) /* the session refuses it */
        return true;
    if (r->length > HTTP_BODY_SMALL)
        piece_pass(m);
    else if (piece_begin(m, HTTP_BODY_SMALL + 1))
        buf_reserve(&x->body, r->length); /* growing would leave copies of a password behind */
    return true;
}

static void on_abort(struct http_handler *h)
{
    abandon(mounts_of(h));
}

static void on_free(struct http_handler *h)
{
    mem_wipe(mounts_of(h)->note, HTTP_NOTE_BYTES);
    mem_free(h);
}

struct session *http_call_session(struct http_call *call)
{
    struct exchange *x = container_of(call, struct exchange, call);
    ENSURE(x->mount->on_worker);
    return x->handler ? http_session_base(x->handler->handler.session) : NULL;
}

void *http_call_note(struct http_call *call)
{
    return http_call_session(call) ? container_of(call, struct exchange, call)->handler->note : NULL;
}

void http_call_login(struct http_call *call, const char *protocol, uint64_t account, const char *address,
                     const struct login_proof *proof)
{
    struct session *s = http_call_session(call);
    if (s)
        http_session_login(http_session_of(s), protocol, account, address, proof);
}

void http_server_attach(struct http_server *server, struct http_session *s, unsigned surfaces, struct task_queue *home)
{
    static const struct http_handler_ops ops = {.begin = on_begin,
                                                .body = on_body,
                                                .end = on_end,
                                                .abort = on_abort,
                                                .drained = on_drained,
                                                .free = on_free,
                                                .uses_problem_json = true};
    struct mounts_handler *m = mem_alloc(sizeof *m);
    *m = (struct mounts_handler){.handler.ops = &ops, .server = server, .surfaces = surfaces, .home = home};
    http_session_add(s, &m->handler);
    http_session_add(s, http_assets_handler_new(server->assets, surfaces));
}

struct session *http_server_web_session(void *server, const struct listener_config *c, struct worker *w,
                                        struct session_host *h, const struct session_peer *peer)
{
    struct http_session *s =
        http_session_new(h, w->backend, peer, &(struct http_session_options){.idle_ms = HTTP_WEB_IDLE_MS});
    bool admin = c->admin && !session_is_tunneled(http_session_base(s)); /* a firewall may be what protects that port */
    unsigned surfaces =
        (c->self_service ? HTTP_SURFACE_ACCOUNT | HTTP_SURFACE_MAIL : 0U) | (admin ? HTTP_SURFACE_ADMIN : 0U);
    if (c->self_service && !admin)
        surfaces |= HTTP_SURFACE_WEBMAIL;
    http_session_add(s, reverse_proxy_handler_new(server, surfaces));
    if (surfaces)
        http_server_attach(server, s, surfaces, &w->loop.queue);
    http_session_add(s, autoconfig_handler_new((c->self_service ? SETUP_LINK_ACCOUNT : 0U) |
                                               (surfaces & HTTP_SURFACE_WEBMAIL ? SETUP_LINK_WEBMAIL : 0U)));
    return http_session_base(s);
}

struct http_server *http_server_new(struct loop *main_loop, const struct http_mount *mounts, unsigned mount_n)
{
    struct http_server *server = mem_zalloc(sizeof *server);
    server->main = &main_loop->queue;
    server->mounts = mounts;
    server->mount_n = mount_n;
    server->assets = http_assets_new();
    server->memory = budget_new(HTTP_MEMORY_MAX);
    server->calls_by_address = conn_counts_new();
    server->calls_by_account = conn_counts_new();
    list_init(&server->calls);
    return server;
}

void http_server_free(struct http_server **server)
{
    if (!*server)
        return;
    LIST_EACH(it, tmp, &(*server)->calls) /* their handlers waited for something that has stopped */
        http_call_abort(&container_of(it, struct exchange, link)->call);
    http_assets_free(&(*server)->assets);
    budget_free(&(*server)->memory);
    conn_counts_free(&(*server)->calls_by_account);
    conn_counts_free(&(*server)->calls_by_address);
    mem_free(PTR_TAKE(*server));
}
