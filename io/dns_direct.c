/* A DNS query over UDP without c-ares, whose newer versions refuse to send any name that is not a host name. SPF macros
 * produce such names from local parts and EHLO arguments (RFC 7208 7.3). The loop's thread. */
#include "io/dns_internal.h"

#include "base/mem.h"
#include "io/loop.h"

#include <arpa/nameser.h>
#include <string.h>

enum { SERVERS_MAX = 3, RESPONSE_MAX = 4096, FLAG_RESPONSE = 0x80, FLAG_TRUNCATED = 0x02 };

struct dns_direct {
    uv_timer_t retry;
    uv_udp_t sockets[SERVERS_MAX]; /* each connected to one server; active until that server has failed */
    unsigned socket_n, handles;
    struct slice query;
    int status; /* of the last failure */
    ares_callback done;
    void *arg;
    unsigned char response[RESPONSE_MAX];
};

static bool any_server_left(const struct dns_direct *d)
{
    for (unsigned i = 0; i < d->socket_n; i++)
        if (uv_is_active((const uv_handle_t *)&d->sockets[i]))
            return true;
    return false;
}

static void query_send(uv_timer_t *t)
{
    struct dns_direct *d = t->data;
    uv_buf_t packet = uv_buf_init((char *)(uintptr_t)d->query.p, (unsigned)d->query.n);
    for (unsigned i = 0; i < d->socket_n; i++)
        if (uv_is_active((uv_handle_t *)&d->sockets[i]) && uv_udp_try_send(&d->sockets[i], &packet, 1, NULL) < 0)
            uv_udp_recv_stop(&d->sockets[i]);
    if (!any_server_left(d))
        d->done(d->arg, d->status, 0, NULL, 0);
}

/* The response must repeat the ID and the question. */
static bool response_matches(struct slice query, struct slice in)
{
    size_t question_n = strlen((const char *)query.p + NS_HFIXEDSZ) + 1 + NS_QFIXEDSZ;
    return in.n >= NS_HFIXEDSZ + question_n && memcmp(in.p, query.p, 2) == 0 && (in.p[2] & FLAG_RESPONSE) &&
           slice_ieq(slice_make(in.p + NS_HFIXEDSZ, question_n), slice_make(query.p + NS_HFIXEDSZ, question_n));
}

static void buffer_give(uv_handle_t *h, size_t, uv_buf_t *out)
{
    struct dns_direct *d = h->data;
    *out = uv_buf_init((char *)d->response, sizeof d->response);
}

static void received(uv_udp_t *socket, ssize_t n, const uv_buf_t *, const struct sockaddr *, unsigned flags)
{
    struct dns_direct *d = socket->data;
    if (n >= 0 && !response_matches(d->query, slice_make(d->response, (size_t)n)))
        return;
    if (n < 0)
        d->status = ARES_ECONNREFUSED;
    else if ((flags & UV_UDP_PARTIAL) || (d->response[2] & FLAG_TRUNCATED))
        d->status = ARES_EBADRESP;
    else
        d->status = dns_answer_status(ARES_SUCCESS, d->response, (int)n);
    uv_udp_recv_stop(socket);
    if (d->status == ARES_SUCCESS || d->status == ARES_ENODATA || d->status == ARES_ENOTFOUND)
        d->done(d->arg, ARES_SUCCESS, 0, d->response, (int)n);
    else if (!any_server_left(d))
        d->done(d->arg, d->status, 0, NULL, 0);
}

static void server_add(struct dns_direct *d, uv_loop_t *loop, const struct ares_addr_port_node *server)
{
    uint16_t port = htons((uint16_t)(server->udp_port ? server->udp_port : NS_DEFAULTPORT));
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = port, .sin_addr = server->addr.addr4};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = port};
    uv_udp_t *socket = &d->sockets[d->socket_n++];
    memcpy(&six.sin6_addr, &server->addr.addr6, sizeof six.sin6_addr);
    uv_udp_init(loop, socket);
    socket->data = d;
    if (uv_udp_connect(socket, server->family == AF_INET ? (struct sockaddr *)&four : (struct sockaddr *)&six) == 0)
        uv_udp_recv_start(socket, buffer_give, received);
}

struct dns_direct *dns_direct_new(uv_loop_t *loop, ares_channel ares, struct slice query, unsigned retry_ms,
                                  ares_callback done, void *arg)
{
    struct dns_direct *d = mem_alloc(sizeof *d);
    struct ares_addr_port_node *servers = NULL;
    *d = (struct dns_direct){.query = query, .status = ARES_ECONNREFUSED, .done = done, .arg = arg};
    if (ares_get_servers_ports(ares, &servers) == ARES_SUCCESS) {
        for (const struct ares_addr_port_node *s = servers; s && d->socket_n < SERVERS_MAX; s = s->next)
            server_add(d, loop, s);
        ares_free_data(servers);
    }
    d->handles = d->socket_n + 1;
    loop_timer_init(loop, &d->retry, d);
    uv_timer_start(&d->retry, query_send, 0, retry_ms);
    return d;
}

static void handle_closed(uv_handle_t *h)
{
    struct dns_direct *d = h->data;
    if (--d->handles == 0)
        mem_free(d);
}

void dns_direct_free(struct dns_direct **dp)
{
    struct dns_direct *d = PTR_TAKE(*dp);
    if (!d)
        return;
    for (unsigned i = 0; i < d->socket_n; i++)
        uv_close((uv_handle_t *)&d->sockets[i], handle_closed);
    uv_close((uv_handle_t *)&d->retry, handle_closed);
}
