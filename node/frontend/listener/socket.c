#include "node/frontend/listener/socket.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

enum { BACKLOG = 1024 };

static int failed(int fd, struct err_detail *e, const char *what, const char *address, uint16_t port)
{
    int error = errno, code = error == EADDRINUSE ? ERR_EXISTS : err_from_errno(error);
    if (fd >= 0)
        close(fd);
    return err_set(e, code, "%s %s port %u: %s", what, address, port, strerror(error));
}

int socket_listen(const char *address, uint16_t port, int *fd_r, uint16_t *port_r, struct err_detail *e)
{
    struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons(port)};
    bool is_six = inet_pton(AF_INET6, address, &six.sin6_addr) == 1;
    if (!is_six && inet_pton(AF_INET, address, &four.sin_addr) != 1)
        return err_set(e, ERR_INVALID, "%s is not an IPv4 or IPv6 address", address);
    int fd = socket(is_six ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), on = 1, off = 0;
    if (fd < 0)
        return failed(fd, e, "cannot create a socket for", address, port);
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (is_six)
        setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
    const struct sockaddr *a = is_six ? (const struct sockaddr *)&six : (const struct sockaddr *)&four;
    socklen_t n = is_six ? sizeof six : sizeof four;
    if (bind(fd, a, n) != 0)
        return failed(fd, e, "cannot bind", address, port);
    if (listen(fd, BACKLOG) != 0)
        return failed(fd, e, "cannot listen on", address, port);
    struct sockaddr_in6 bound = {0};
    n = sizeof bound;
    getsockname(fd, (struct sockaddr *)&bound, &n);
    if (port_r)
        *port_r = ntohs(bound.sin6_port); /* at the same place in both families */
    *fd_r = fd;
    return 0;
}
