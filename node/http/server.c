/* The session's side of the mounts: buffers a request, passes it to the main loop (call.c), and writes what comes back. On the
 * session's thread. */
#include "node/http/internal.h"

#include "node/runtime/client.h"
#include "protocol/autoconfig/handler.h"

#include <stdio.h>

struct mounts_handler {
    struct http_handler handler; /* first */
    struct http_server *server;
    unsigned surfaces;
    struct task_queue *home;
    struct exchange *exchange; /* of the present request */
};

static struct mounts_handler *mounts_of(struct http_handler *h)
{
    return (struct mounts_handler *)(void *)h;
}

static void output_close(struct exchange_output *o)
{
    mem_free(o->content_type);
    buf_wipe(&o->fields);
    buf_wipe(&o->data);
}

void exchange_ref(struct exchange *x)
{
    atomic_fetch_add(&x->references, 1);
}

void exchange_unref(struct exchange *x)
{
    if (atomic_fetch_sub(&x->references, 1) > 1)
        return;
    buf_wipe(&x->head);
    buf_wipe(&x->response_fields);
    output_close(&x->output);
    pthread_mutex_destroy(&x->lock);
    mem_free(x);
}

bool exchange_notify(struct exchange *x)
{
    if (x->home && !x->is_posted) {
        x->is_posted = true;
        exchange_ref(x);
        task_post(x->home, &x->deliver);
    }
    return x->home != NULL;
}

void exchange_body_release(struct exchange *x)
{
    buf_wipe(&x->body);
    if (x->has_claim)
        budget_leave(x->server->bodies, &x->claim);
    x->has_claim = false;
}

/* From here on nothing is posted to the session's thread, which may end. */
static void let_go(struct mounts_handler *m)
{
    struct exchange *x = m->exchange;
    m->exchange = NULL;
    x->handler = NULL;
    pthread_mutex_lock(&x->lock);
    x->home = NULL;
    pthread_mutex_unlock(&x->lock);
    if (!x->is_dispatched)
        exchange_body_release(x);
    exchange_unref(x);
}

static void refuse(struct mounts_handler *m, int status, const char *detail)
{
    let_go(m);
    http_refuse(m->handler.session, status, detail);
}

static void refuse_for_memory(struct mounts_handler *m)
{
    refuse(m, 503, "too many large requests are in progress; try again");
}

static void output_write(struct mounts_handler *m, const struct exchange_output *o)
{
    struct http_session *s = m->handler.session;
    const struct http_response response = {o->status, o->content_type, buf_slice(&o->fields)};
    if (o->is_revoked) {
        refuse_for_memory(m);
    } else if (o->status && !o->is_stream) {
        let_go(m);
        http_respond(s, &response, buf_slice(&o->data));
    } else if ((!o->status || http_stream_begin(s, &response)) && http_stream_write(s, buf_slice(&o->data)) &&
               o->is_complete) {
        let_go(m);
        http_stream_end(s);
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
    output_close(&output);
    exchange_unref(x);
}

static void claim_revoked(struct budget_claim *claim)
{
    struct exchange *x = container_of(claim, struct exchange, claim);
    pthread_mutex_lock(&x->lock);
    x->output.is_revoked = true;
    exchange_notify(x);
    pthread_mutex_unlock(&x->lock);
}

static struct exchange *exchange_new(struct mounts_handler *m, const struct http_mount *mount,
                                     const struct http_request *r)
{
    const struct session_peer *peer = &http_session_base(m->handler.session)->peer;
    struct exchange *x = mem_zalloc(sizeof *x);
    atomic_init(&x->references, 1);
    pthread_mutex_init(&x->lock, NULL);
    x->server = m->server;
    x->mount = mount;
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
                                 .tls = peer->tls,
                                 .surfaces = m->surfaces};
    snprintf(x->call.client, sizeof x->call.client, "%s", peer->address);
    return x;
}

static const struct http_mount *mount_find(const struct mounts_handler *m, struct slice path)
{
    for (unsigned i = 0; i < m->server->mount_n; i++) {
        const struct http_mount *mount = &m->server->mounts[i];
        struct slice pattern = slice_str(mount->path);
        size_t star = slice_find(pattern, '*');
        if ((mount->surfaces & m->surfaces) &&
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
    const struct http_mount *mount = mount_find(m, r->path);
    if (!mount)
        return false;
    struct exchange *x = m->exchange = exchange_new(m, mount, r);
    if (!r->is_chunked && r->length == 0)
        return true;
    h->body_max = body_limit(mount, r);
    if (r->length <= h->body_max && !budget_has(m->server->bodies, x->client, r->length)) {
        refuse_for_memory(m);
        return true;
    }
    budget_join(m->server->bodies, &x->claim, x->client, claim_revoked);
    x->has_claim = true;
    if (r->length <= HTTP_BODY_SMALL) /* growing would leave copies of a password behind */
        buf_reserve(&x->body, r->length);
    return true;
}

static void on_body(struct http_handler *h, struct slice piece)
{
    struct mounts_handler *m = mounts_of(h);
    if (budget_take(m->server->bodies, &m->exchange->claim, piece.n))
        buf_append_slice(&m->exchange->body, piece);
    else
        refuse_for_memory(m);
}

static void on_end(struct http_handler *h, const struct http_request *r)
{
    struct mounts_handler *m = mounts_of(h);
    struct exchange *x = m->exchange;
    (void)r;
    if (x->has_claim)
        budget_keep(m->server->bodies, &x->claim);
    if (x->has_claim && x->claim.revoked) {
        refuse_for_memory(m);
        return;
    }
    x->call.body = buf_len(&x->body) ? buf_slice(&x->body) : SLICE_LITERAL("");
    int status = exchange_dispatch(x);
    if (status)
        refuse(m, status,
               status == 429 ? "too many requests from this address are in progress; try again"
                             : "too many requests are in progress; try again");
}

static void on_abort(struct http_handler *h)
{
    struct mounts_handler *m = mounts_of(h);
    if (m->exchange->is_dispatched)
        exchange_abandon(m->exchange);
    let_go(m);
}

static void on_free(struct http_handler *h)
{
    mem_free(h);
}

void http_server_attach(struct http_server *server, struct http_session *s, unsigned surfaces, struct task_queue *home)
{
    static const struct http_handler_ops ops = {.begin = on_begin,
                                                .body = on_body,
                                                .end = on_end,
                                                .abort = on_abort,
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
    unsigned surfaces = (c->self_service ? HTTP_SURFACE_ACCOUNT : 0U) | (c->admin ? HTTP_SURFACE_ADMIN : 0U);
    struct http_session *s =
        http_session_new(h, w->backend, peer, &(struct http_session_options){.idle_ms = HTTP_WEB_IDLE_MS});
    if (surfaces)
        http_server_attach(server, s, surfaces, &w->loop.queue);
    http_session_add(s, autoconfig_handler_new(c->self_service));
    return http_session_base(s);
}

struct http_server *http_server_new(struct loop *main_loop, const struct http_mount *mounts, unsigned mount_n)
{
    struct http_server *server = mem_zalloc(sizeof *server);
    server->main = &main_loop->queue;
    server->mounts = mounts;
    server->mount_n = mount_n;
    server->assets = http_assets_new();
    server->bodies = budget_new(HTTP_BODIES_BUDGET);
    server->calls_by_address = conn_counts_new();
    list_init(&server->calls);
    return server;
}

void http_server_free(struct http_server **server)
{
    if (!*server)
        return;
    LIST_EACH(it, tmp, &(*server)->calls) /* their handlers waited for something that has stopped */
        http_call_stream_end(&container_of(it, struct exchange, link)->call);
    http_assets_free(&(*server)->assets);
    budget_free(&(*server)->bodies);
    conn_counts_free(&(*server)->calls_by_address);
    mem_free(*server);
    *server = NULL;
}
