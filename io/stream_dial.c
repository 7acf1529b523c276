/* Connecting: names through io/resolver.h, numeric addresses without it; every address of a name is tried in turn. */
#include "base/clock.h"
#include "base/task.h"
#include "io/resolver.h"
#include "io/stream_internal.h"

#include <stdio.h>

struct dial {
    struct stream *s; /* NULL once the stream let go */
    struct resolver_request *lookup;
    uv_connect_t connect;
    char host[RESOLVER_HOST_SIZE];
    uint16_t port;
    struct resolver_answer found;
    unsigned tried;
    SSL_CTX *ctx;
    char *server_name;
    void (*connected)(void *arg);
    struct sockaddr_storage source; /* ss_family 0: any */
    bool connecting;
};

static void dial_free(struct dial *d)
{
    if (d->connecting)
        return;
    SSL_CTX_free(d->ctx);
    mem_free(d->server_name);
    mem_free(d);
}

/* Gives the dial up: its callbacks find no stream. */
void stream_dial_cancel(struct stream *s)
{
    struct dial *d = PTR_TAKE(s->dial);
    if (!d)
        return;
    d->s = NULL;
    resolver_cancel(&d->lookup);
    dial_free(d);
}

static void dial_failed(struct stream *s, int status)
{
    char why[160];
    snprintf(why, sizeof why, "connect: %s", uv_strerror(status));
    stream_dial_cancel(s);
    s->connect_error = status;
    stream_fail(s, err_from_errno(-status), why);
}

int stream_connect_error(const struct stream *s)
{
    return s->connect_error;
}

int64_t stream_lookup_end_ms(const struct stream *s)
{
    return s->dial && s->dial->lookup ? clock_steady_ms() : s->lookup_end_ms;
}

static void dial_done(struct stream *s)
{
    struct dial *d = s->dial;
    SSL_CTX *ctx = d->ctx;
    d->ctx = NULL;
    char *name = PTR_TAKE(d->server_name);
    void (*connected)(void *) = d->connected;
    stream_dial_cancel(s);
    stream_open(s);
    if (ctx) {
        s->connected = connected;
        if (stream_tls_connect(s, ctx, name) < 0)
            stream_fail(s, ERR_INVALID, "cannot start TLS");
        s->plain_left = 0; /* what was written while connecting is not for the wire in plaintext */
        stream_reading_update(s);
    } else if (connected) {
        connected(s->arg);
    }
    SSL_CTX_free(ctx);
    mem_free(name);
}

static void attempt_closed(uv_handle_t *h)
{
    struct stream *s = h->data;
    mem_free(h);
    stream_unref(s);
}

static int attempt(struct stream *s, const struct sockaddr *a);

/* status: of the attempt before. */
static void attempt_next(struct stream *s, int status)
{
    struct dial *d = s->dial;
    while (d->tried < d->found.n) {
        union resolver_address next = resolver_address_with_port(d->found.addresses[d->tried++], d->port);
        status = attempt(s, &next.any);
        if (status == 0)
            return;
    }
    dial_failed(s, status);
}

static void connect_cb(uv_connect_t *r, int status)
{
    struct dial *d = container_of(r, struct dial, connect);
    d->connecting = false;
    struct stream *s = d->s;
    if (!s) {
        dial_free(d);
        return;
    }
    if (status == 0) {
        dial_done(s);
        return;
    }
    uv_close((uv_handle_t *)s->tcp, attempt_closed);
    s->tcp = NULL;
    attempt_next(s, status);
}

static int source_bind(struct stream *s, uv_tcp_t *tcp, const struct sockaddr *to)
{
    const struct sockaddr_storage *source = &s->dial->source;
    if (source->ss_family == 0)
        return 0;
    return source->ss_family == to->sa_family ? uv_tcp_bind(tcp, (const struct sockaddr *)source, 0) : UV_EAFNOSUPPORT;
}

/* One try; 0 or a libuv error. */
static int attempt(struct stream *s, const struct sockaddr *a)
{
    uv_tcp_t *tcp = mem_alloc(sizeof *tcp);
    int rc = uv_tcp_init(s->loop, tcp);
    if (rc < 0) {
        mem_free(tcp);
        return rc;
    }
    tcp->data = s;
    s->refs++;
    rc = source_bind(s, tcp, a);
    if (rc == 0)
        rc = uv_tcp_connect(&s->dial->connect, tcp, a, connect_cb);
    if (rc < 0) {
        uv_close((uv_handle_t *)tcp, attempt_closed);
        return rc;
    }
    s->dial->connecting = true;
    s->tcp = tcp;
    return 0;
}

/* A socket of this machine: all but its name is as with TCP. */
static int attempt_local(struct stream *s, const char *path)
{
    uv_pipe_t *local = mem_alloc(sizeof *local);
    int rc = uv_pipe_init(s->loop, local, 0);
    if (rc < 0) {
        mem_free(local);
        return rc;
    }
    local->data = s;
    s->refs++;
    s->tcp = (uv_tcp_t *)(void *)local;
    s->dial->connecting = true;
    uv_pipe_connect(&s->dial->connect, local, path, connect_cb);
    return 0;
}

static void resolved(void *arg, const struct resolver_answer *answer)
{
    struct stream *s = arg;
    s->lookup_end_ms = clock_steady_ms();
    s->dial->lookup = NULL;
    s->dial->found = *answer;
    if (answer->n > 0) {
        attempt_next(s, 0);
        return;
    }
    struct err_detail e;
    err_set(&e, 0, "cannot resolve %s: %s", s->dial->host, answer->error);
    stream_dial_cancel(s);
    s->connect_error = UV_EAI_FAIL;
    stream_fail(s, ERR_UNAVAILABLE, e.text);
}

static int dial_start(struct stream *s, const char *host, uint16_t port)
{
    struct sockaddr_in four;
    struct sockaddr_in6 six;
    if (uv_ip4_addr(host, port, &four) == 0)
        return attempt(s, (const struct sockaddr *)&four);
    if (uv_ip6_addr(host, port, &six) == 0)
        return attempt(s, (const struct sockaddr *)&six);
    s->dial->lookup = resolver_start(s->loop, host, resolved, s);
    return 0;
}

static int source_set(struct dial *d, const char *source)
{
    if (!source || uv_ip4_addr(source, 0, (struct sockaddr_in *)&d->source) == 0)
        return 0;
    return uv_ip6_addr(source, 0, (struct sockaddr_in6 *)&d->source);
}

struct stream *stream_connect(uv_loop_t *loop, const char *address, SSL_CTX *ctx, const char *server_name,
                              const struct stream_events *ev, void *arg, void (*connected)(void *arg))
{
    return stream_connect_from(loop, NULL, address, ctx, server_name, ev, arg, connected);
}

struct stream *stream_connect_from(uv_loop_t *loop, const char *source, const char *address, SSL_CTX *ctx,
                                   const char *server_name, const struct stream_events *ev, void *arg,
                                   void (*connected)(void *arg))
{
    struct stream *s = stream_make(loop, ev, arg);
    struct dial *d = mem_zalloc(sizeof *d);
    s->dial = d;
    d->s = s;
    d->connected = connected;
    d->server_name = server_name ? mem_strdup(server_name) : NULL;
    if (ctx) {
        SSL_CTX_up_ref(ctx);
        d->ctx = ctx;
    }
    static const char local[] = "unix:";
    if (strncmp(address, local, sizeof local - 1) == 0) {
        int failed = attempt_local(s, address + sizeof local - 1);
        if (failed < 0)
            dial_failed(s, failed);
        return s;
    }
    if (!resolver_split(address, d->host, &d->port) || !d->host[0] || d->port == 0) {
        stream_dial_cancel(s);
        stream_fail(s, ERR_INVALID, "address must be HOST:PORT or [IPV6]:PORT");
        return s;
    }
    int rc = source_set(d, source);
    if (rc == 0)
        rc = dial_start(s, d->host, d->port);
    if (rc < 0)
        dial_failed(s, rc);
    return s;
}
