#include "node/frontend/http/http.h"

#include "base/clock.h"
#include "base/list.h"
#include "base/mem.h"
#include "io/stream.h"
#include "node/frontend/http/server.h"
#include "node/frontend/listener/socket.h"
#include "node/core/runtime/client.h"
#include "node/core/runtime/proxy.h"
#include "node/core/config/listener_config.h"

#include <unistd.h>

enum { CONNECTIONS_MAX = 64, IDLE_MS = 60000, LINGER_MS = 1000, TICK_MS = 1000 };
enum { QUEUED_MAX = 1024 * 1024 }; /* answers to pipelined requests that may wait */
enum { TURN_US = 5000 }; /* for all connections' requests, one each at least; then the loop's other work goes on */

struct http {
    struct loop *loop;
    uv_tcp_t *listener;
    uv_timer_t tick; /* runs while there are connections */
    uint16_t port;
    const struct http_route *routes;
    struct http_server *server; /* NULL: the routes only */
    unsigned surfaces, route_n, count;
    struct list connections;
};

struct connection {
    struct session_host host; /* first */
    struct list link;         /* the oldest first */
    struct http *http;
    uint64_t client; /* client_number */
    struct stream *stream;
    struct session *session;
    uv_idle_t turn; /* active when the session has woken its host */
    struct http_handler routes;
    const struct http_route *route; /* of the request that is being read */
    int64_t active_ms;              /* uv_now of the last traffic */
    uint64_t traffic;
    bool has_input; /* that the session has not taken yet */
    bool has_begun; /* no PROXY header can come any more */
};

static void connection_close(struct connection *c, unsigned linger_ms)
{
    list_remove(&c->link);
    c->http->count--;
    c->session->ops->close(c->session);
    c->session->ops->free(c->session);
    stream_close(c->stream, linger_ms);
    uv_close((uv_handle_t *)&c->turn, loop_free_data);
}

/* ---- the routes ---- */

static bool route_begin(struct http_handler *handler, const struct http_request *r)
{
    struct connection *c = container_of(handler, struct connection, routes);
    if (!http_request_is(r, "GET")) {
        http_refuse(handler->session, 405, NULL);
        return true;
    }
    for (unsigned i = 0; i < c->http->route_n && !c->route; i++)
        if (slice_eq(r->path, slice_str(c->http->routes[i].path)))
            c->route = &c->http->routes[i];
    return c->route != NULL;
}

static void route_end(struct http_handler *handler, const struct http_request *)
{
    struct connection *c = container_of(handler, struct connection, routes);
    const struct http_route *route = PTR_TAKE(c->route);
    struct http_reply reply = {
        .status = 200, .content_type = HTTP_TEXT_PLAIN, .fields = "", .client = c->session->peer.address};
    route->handle(route->arg, &reply);
    http_respond(c->routes.session, &(struct http_response){reply.status, reply.content_type, slice_str(reply.fields)},
                 buf_slice(&reply.body));
    buf_close(&reply.body);
}

static void route_abort(struct http_handler *handler)
{
    container_of(handler, struct connection, routes)->route = NULL;
}

static const struct http_handler_ops route_ops = {.begin = route_begin, .end = route_end, .abort = route_abort};

/* ---- the session's host ---- */

static void output_send(struct connection *c)
{
    struct buf *out = &c->session->out;
    size_t most = c->session->blocked ? STREAM_OUT_LOW : QUEUED_MAX; /* a stream waits for its client */
    if (buf_len(out) == 0 || stream_queued(c->stream) >= most)
        return;
    stream_write(c->stream, buf_slice(out));
    buf_close(out);
    c->session->ops->go_on(c->session);
}

static bool takes_input(const struct session *s)
{
    return !s->blocked && !s->closing && buf_len(&s->out) == 0;
}

static void pump(uv_idle_t *turn)
{
    struct connection *c = turn->data;
    struct session *s = c->session;
    uv_idle_stop(turn);
    output_send(c);
    if (c->has_input && takes_input(s))
        stream_resume(c->stream);
    else if (buf_len(&s->out) == 0 && (s->closing || (s->hung_up && !s->blocked)))
        connection_close(c, LINGER_MS);
}

static void host_wake(struct session_host *h)
{
    uv_idle_start(&((struct connection *)h)->turn, pump);
}

static int64_t host_now_ms(struct session_host *h)
{
    (void)h;
    return clock_wall_ms();
}

/* Some load balancers send a PROXY header with their health checks too. Anyone may, so its address is not used. Returns false
 * while more input is needed. A malformed header is left for HTTP to refuse. */
static bool proxy_skip(struct connection *c, struct slice in, size_t *used_r)
{
    struct proxy_header ignored;
    size_t n;
    int rc = proxy_parse(in, &ignored, &n);
    *used_r = rc == 0 ? n : 0;
    c->has_begun = rc <= 0;
    return c->has_begun;
}

static size_t on_read(void *arg, struct slice in)
{
    struct connection *c = arg;
    size_t used = 0;
    if (!c->has_begun && !proxy_skip(c, in, &used))
        return 0;
    int64_t until = clock_steady_us() + TURN_US / (int64_t)c->http->count;
    while (used < in.n && takes_input(c->session) && (used == 0 || clock_steady_us() < until)) {
        used += c->session->ops->input(c->session, slice_from(in, used));
        output_send(c);
    }
    c->has_input = used < in.n;
    host_wake(&c->host);
    return used;
}

static void on_drained(void *arg)
{
    host_wake(arg);
}

static void on_closed(void *arg, int status, const char *why)
{
    struct connection *c = arg;
    (void)why;
    if (status < 0) {
        connection_close(c, 0);
        return;
    }
    c->session->hung_up = true;
    host_wake(&c->host);
}

static const struct stream_events events = {.read = on_read, .drained = on_drained, .closed = on_closed};

static void connection_tick(struct connection *c, int64_t now)
{
    struct session *s = c->session;
    uint64_t in, out;
    stream_traffic(c->stream, &in, &out);
    bool has_output = stream_queued(c->stream) > 0, handler_works = s->blocked && !c->route && !has_output;
    if (in + out != c->traffic || handler_works)
        c->active_ms = now;
    c->traffic = in + out;
    http_session_tick(http_session_of(s), has_output);
    if (now - c->active_ms < s->ops->idle_timeout_ms(s))
        return;
    if (has_output)
        connection_close(c, 0);
    else
        s->ops->timed_out(s);
}

static void tick(uv_timer_t *t)
{
    struct http *h = t->data;
    LIST_EACH(it, tmp, &h->connections)
        connection_tick(container_of(it, struct connection, link), (int64_t)uv_now(t->loop));
    if (h->count > 0)
        loop_timer_beat(t, tick, TICK_MS);
}

/* ---- accepting ---- */

static void connection_open(struct http *h, uv_tcp_t *tcp)
{
    struct connection *c = mem_zalloc(sizeof *c);
    c->host = (struct session_host){.wake = host_wake, .now_ms = host_now_ms};
    c->http = h;
    c->active_ms = (int64_t)uv_now(&h->loop->uv);
    list_append(&h->connections, &c->link);
    h->count++;
    uv_idle_init(&h->loop->uv, &c->turn);
    c->turn.data = c;
    c->stream = stream_accept(&h->loop->uv, tcp, &events, c);
    struct session_peer peer = {0};
    stream_peer_address(c->stream, peer.address, sizeof peer.address, &peer.port);
    c->client = client_number(slice_str(peer.address));
    /* Health checks written with echo and netcat end their lines in LF. */
    const struct http_session_options options = {.idle_ms = IDLE_MS, .accepts_bare_lf = true};
    struct http_session *s = http_session_new(&c->host, NULL, &peer, &options);
    if (h->server)
        http_server_attach(h->server, s, h->surfaces, &h->loop->queue);
    c->routes.ops = &route_ops;
    http_session_add(s, &c->routes);
    c->session = http_session_base(s);
    if (!uv_is_active((uv_handle_t *)&h->tick))
        loop_timer_beat(&h->tick, tick, TICK_MS);
}

static unsigned connections_from(const struct http *h, uint64_t client)
{
    unsigned n = 0;
    LIST_EACH(it, tmp, &h->connections)
        n += container_of(it, struct connection, link)->client == client;
    return n;
}

/* The oldest one of the address that has most: silent connections do not keep a balancer out that asks now and then. */
static void room_make(struct http *h)
{
    struct connection *found = NULL;
    unsigned most = 0;
    LIST_EACH_OF(struct connection, c, &h->connections, link) {
        unsigned n = connections_from(h, c->client);
        if (n > most) {
            most = n;
            found = c;
        }
    }
    connection_close(found, 0);
}

static void on_connection(uv_stream_t *listener, int status)
{
    struct http *h = listener->data;
    if (status < 0)
        return;
    uv_tcp_t *tcp = mem_alloc(sizeof *tcp);
    uv_tcp_init(&h->loop->uv, tcp);
    if (uv_accept(listener, (uv_stream_t *)tcp) < 0) {
        uv_close((uv_handle_t *)tcp, loop_free_handle);
        return;
    }
    if (h->count >= CONNECTIONS_MAX)
        room_make(h);
    connection_open(h, tcp);
}

int http_open(struct loop *loop, const char *address, const struct http_route *routes, unsigned route_n,
              struct http **h_r, struct err_detail *e)
{
    char host[64];
    uint16_t port;
    int fd;
    *h_r = NULL;
    if (socket_address_parse(slice_str(address), host, sizeof host, &port) < 0)
        return err_set(e, ERR_INVALID, "%s: expected ADDRESS:PORT, such as 127.0.0.1:8080 or [::]:8080", address);
    int rc = socket_listen(host, port, &fd, &port, e);
    if (rc < 0)
        return rc;
    struct http *h = mem_zalloc(sizeof *h);
    *h = (struct http){.loop = loop, .port = port, .routes = routes, .route_n = route_n};
    list_init(&h->connections);
    loop_timer_init(&loop->uv, &h->tick, h);
    h->listener = mem_alloc(sizeof *h->listener);
    uv_tcp_init(&loop->uv, h->listener);
    h->listener->data = h;
    rc = uv_tcp_open(h->listener, fd);
    if (rc < 0)
        close(fd);
    else
        rc = uv_listen((uv_stream_t *)h->listener, 128, on_connection);
    if (rc < 0) {
        http_close(&h);
        return err_set(e, err_from_errno(-rc), "%s: %s", address, uv_strerror(rc));
    }
    *h_r = h;
    return 0;
}

void http_serve(struct http *h, struct http_server *server, bool admin)
{
    h->server = server;
    h->surfaces = HTTP_SURFACE_OPERATOR | (admin ? HTTP_SURFACE_ADMIN : 0U);
}

uint16_t http_port(const struct http *h)
{
    return h->port;
}

void http_close(struct http **h)
{
    if (!*h)
        return;
    LIST_EACH(it, tmp, &(*h)->connections)
        connection_close(container_of(it, struct connection, link), 0);
    uv_close((uv_handle_t *)(*h)->listener, loop_free_handle);
    uv_close((uv_handle_t *)&(*h)->tick, loop_free_data);
    *h = NULL;
}
