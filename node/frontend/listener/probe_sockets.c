#include "node/frontend/listener/probe_sockets.h"

#include "base/auto.h"
#include "base/list.h"
#include "base/mem.h"
#include "base/task.h"
#include "io/resolver.h"

#include <pthread.h>
#include <unistd.h>

struct probe_socket {
    struct list link;
    const void *owner;
    int fd;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct list sockets = {&sockets, &sockets};

int probe_socket_open(const void *owner, int family)
{
    int fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -1;
    struct probe_socket *s = mem_alloc(sizeof *s);
    *s = (struct probe_socket){.owner = owner, .fd = fd};
    AUTO_LOCK(&lock);
    list_append(&sockets, &s->link);
    return fd;
}

void probe_socket_close(int fd)
{
    pthread_mutex_lock(&lock);
    LIST_EACH(it, next, &sockets) {
        struct probe_socket *s = container_of(it, struct probe_socket, link);
        if (s->fd == fd) {
            list_remove(it);
            mem_free(s);
        }
    }
    pthread_mutex_unlock(&lock);
    close(fd);
}

void probe_sockets_shutdown(const void *owner)
{
    AUTO_LOCK(&lock);
    LIST_EACH_OF(const struct probe_socket, s, &sockets, link)
        if (s->owner == owner)
            shutdown(s->fd, SHUT_RDWR);
}

/* An IPv4 address has the same bytes whether or not it is mapped to IPv6. */
static struct slice address_bytes(const union resolver_address *a)
{
    if (a->any.sa_family == AF_INET)
        return slice_make(&a->four.sin_addr, sizeof a->four.sin_addr);
    struct slice all = slice_make(&a->six.sin6_addr, sizeof a->six.sin6_addr);
    return IN6_IS_ADDR_V4MAPPED(&a->six.sin6_addr) ? slice_from(all, all.n - sizeof a->four.sin_addr) : all;
}

static bool is_connected_to(int from, int to)
{
    union resolver_address remote = {.six = {0}}, local = {.six = {0}};
    return getpeername(from, &remote.any, &(socklen_t){sizeof remote}) == 0 &&
           getsockname(to, &local.any, &(socklen_t){sizeof local}) == 0 &&
           remote.four.sin_port == local.four.sin_port && slice_eq(address_bytes(&remote), address_bytes(&local));
}

bool probe_socket_is_peer(int accepted)
{
    bool found = false;
    AUTO_LOCK(&lock);
    LIST_EACH(it, next, &sockets) {
        int fd = container_of(it, struct probe_socket, link)->fd;
        found = found || (is_connected_to(accepted, fd) && is_connected_to(fd, accepted));
    }
    return found;
}
