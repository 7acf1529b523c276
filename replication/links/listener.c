#include "replication/links/internal.h"

#include "base/log.h"
#include "io/loop.h"
#include "io/resolver.h"

#include <netdb.h>
#include <stdlib.h>
#include <unistd.h>

/* Connections in their handshake at a time. A member's takes some milliseconds; a stranger may keep silent for
 * LINK_HANDSHAKE_MS. So when all places are taken, the newcomer gets the oldest one of the network that has the most:
 * whoever fills them pushes himself out, and members come in. */
enum { PENDING_MAX = 64, BACKLOG = 128 };

static bool is_local(const union resolver_address *a)
{
    int fd = socket(a->any.sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    bool bound = bind(fd, &a->any, sizeof *a) == 0;
    close(fd);
    return bound;
}

static int address_resolve(const char *address, union resolver_address *out, struct err_detail *e)
{
    char host[RESOLVER_HOST_SIZE];
    uint16_t port;
    struct resolver_answer found;
    if (!resolver_split(address, host, &port))
        return err_set(e, ERR_INVALID, "%s: expected HOST:PORT", address);
    const char *name = host[0] && strcmp(host, "*") != 0 ? host : "0.0.0.0";
    resolver_wait(name, (struct resolver_wait_options){0}, &found);
    if (found.n > 0 && !is_local(&found.addresses[0])) /* a remembered address, from before the machine moved */
        resolver_wait(name, (struct resolver_wait_options){.patient = true}, &found);
    if (found.n == 0)
        return err_set(e, ERR_INVALID, "%s: %s", address, found.error);
    *out = resolver_address_with_port(found.addresses[0], port);
    return 0;
}

/* An IPv4 address, or an IPv6 client's /64, as a number. */
static uint64_t network_of(const uv_tcp_t *tcp)
{
    struct sockaddr_storage at = {0};
    const struct sockaddr_in *v4 = (const struct sockaddr_in *)&at;
    const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)&at;
    int n = sizeof at;
    if (uv_tcp_getpeername(tcp, (struct sockaddr *)&at, &n) != 0)
        return 0;
    if (at.ss_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr))
        return get_le32(v6->sin6_addr.s6_addr + 12);
    return at.ss_family == AF_INET6 ? get_le64(v6->sin6_addr.s6_addr) : v4->sin_addr.s_addr;
}

static unsigned pending_of(struct link_listener *l, uint64_t from)
{
    unsigned n = 0;
    LIST_EACH(it, next, &l->pending)
        n += container_of(it, struct link, item)->from == from;
    return n;
}

static void place_make(struct link_listener *l)
{
    struct link *out = NULL;
    unsigned most = 0;
    LIST_EACH_OF(struct link, pending, &l->pending, item) {
        unsigned n = out && pending->from == out->from ? most : pending_of(l, pending->from);
        if (n > most) {
            most = n;
            out = pending;
        }
    }
    link_close(&out);
}

static void connection_new(uv_stream_t *server, int status)
{
    struct link_listener *l = server->data;
    if (status != 0) {
        log_event(LOG_WARN, "peer not accepted", LOG_S("why", uv_strerror(status)));
        return;
    }
    uv_tcp_t *tcp = mem_alloc(sizeof(*tcp));
    if (uv_tcp_init(server->loop, tcp) != 0) {
        mem_free(tcp);
        return;
    }
    if (uv_accept(server, (uv_stream_t *)tcp) != 0) {
        uv_close((uv_handle_t *)tcp, loop_free_handle);
        return;
    }
    if (l->pending_n >= PENDING_MAX)
        place_make(l);
    link_accept(l, tcp, network_of(tcp));
}

static void listener_freed(uv_handle_t *h)
{
    mem_free(container_of(h, struct link_listener, tcp));
}

int link_listen(uv_loop_t *loop, const struct link_identity *id, const char *address, enum link_class class,
                const struct link_listener_events *ev, void *arg, struct link_listener **l_r, struct err_detail *e)
{
    union resolver_address at;
    int rv = address_resolve(address, &at, e);
    if (rv != 0)
        return rv;
    struct link_listener *l = mem_zalloc(sizeof(*l));
    l->id = id;
    l->class = class;
    l->ev = *ev;
    l->arg = arg;
    list_init(&l->pending);
    rv = uv_tcp_init(loop, &l->tcp);
    if (rv != 0) {
        mem_free(l);
        return err_set(e, ERR_IO, "%s: %s", address, uv_strerror(rv));
    }
    l->tcp.data = l;
    rv = uv_tcp_bind(&l->tcp, &at.any, 0);
    if (rv == 0)
        rv = uv_listen((uv_stream_t *)&l->tcp, BACKLOG, connection_new);
    if (rv != 0) {
        uv_close((uv_handle_t *)&l->tcp, listener_freed);
        return err_set(e, rv == UV_EADDRINUSE ? ERR_BUSY : ERR_IO, "cannot listen on %s: %s", address, uv_strerror(rv));
    }
    *l_r = l;
    return 0;
}

void link_listener_divert(struct link_listener *l, struct divert divert)
{
    l->divert = divert;
}

unsigned link_listener_port(const struct link_listener *l)
{
    struct sockaddr_storage at;
    int n = sizeof(at);
    char port[8];
    if (uv_tcp_getsockname(&l->tcp, (struct sockaddr *)&at, &n) != 0 ||
        getnameinfo((const struct sockaddr *)&at, (socklen_t)n, NULL, 0, port, sizeof(port), NI_NUMERICSERV) != 0)
        return 0;
    return (unsigned)strtoul(port, NULL, 10);
}

void link_listener_close(struct link_listener **l)
{
    struct link_listener *it = PTR_TAKE(*l);
    if (!it)
        return;
    while (!list_empty(&it->pending)) {
        struct link *pending = container_of(it->pending.next, struct link, item);
        link_close(&pending);
    }
    uv_close((uv_handle_t *)&it->tcp, listener_freed);
}
