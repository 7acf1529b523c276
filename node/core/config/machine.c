#include "node/core/config/machine.h"

#include "node/core/config/internal.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <unistd.h>

enum { SOCKETS_MAX = CONFIG_LISTENERS_MAX + 3 };

struct endpoint {
    char section[CONFIG_SECTION_MAX + 16], address[64];
    uint16_t port;
};

static unsigned endpoint_parse(const char *section, const char *text, struct endpoint *out)
{
    (void)snprintf(out->section, sizeof out->section, "%s", section);
    return text && socket_address_parse(slice_str(text), out->address, sizeof out->address, &out->port) == 0;
}

static unsigned endpoints_list(const struct config *c, struct endpoint all[SOCKETS_MAX])
{
    unsigned n = endpoint_parse("peer", c->peer_listen, all);
    if (n == 1) { /* the port for message bodies */
        all[n] = all[0];
        all[n++].port++;
    }
    n += endpoint_parse("http", c->http_listen, &all[n]);
    for (unsigned i = 0; c->clients && i < c->listener_n; i++, n++) {
        (void)snprintf(all[n].section, sizeof all[n].section, "listener %s", c->listeners[i].name);
        (void)snprintf(all[n].address, sizeof all[n].address, "%s", c->listeners[i].listener.address);
        all[n].port = c->listeners[i].listener.port;
    }
    return n;
}

/* Returns 0 or an errno. The socket does not listen, so it takes the port from nobody. */
static int bind_try(const char *address, uint16_t port)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
    struct addrinfo *at;
    char service[8];
    (void)snprintf(service, sizeof service, "%u", port);
    if (getaddrinfo(address, service, &hints, &at) != 0)
        return 0;
    int fd = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;
    bool is_bound = fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
                    bind(fd, at->ai_addr, at->ai_addrlen) == 0;
    int error = is_bound ? 0 : errno;
    if (fd >= 0)
        close(fd);
    freeaddrinfo(at);
    return error;
}

/* The text of the warning that was added last for that line. */
static const char *warning_at(const struct config *c, unsigned line)
{
    for (unsigned i = c->problem_n; i-- > 0;)
        if (c->problems[i].line == line)
            return c->problems[i].text;
    return "maild.conf has too many problems to list";
}

const char *config_addresses_check(struct config *c)
{
    struct endpoint all[SOCKETS_MAX];
    const char *first = NULL;
    for (unsigned i = 0, n = endpoints_list(c, all); i < n; i++) {
        bool is_repeat = i > 0 && strcmp(all[i].section, all[i - 1].section) == 0;
        int error = is_repeat ? 0 : bind_try(all[i].address, 0);
        if (error != EADDRNOTAVAIL && error != EAFNOSUPPORT)
            continue;
        unsigned line = config_line(c, all[i].section, "listen");
        config_report(c, CONFIG_WARNING, line, "[%s] listen: this machine does not have the address %s", all[i].section,
                      all[i].address);
        first = first ? first : warning_at(c, line);
    }
    return first;
}

static bool has_port(const struct endpoint *all, unsigned n, uint16_t port)
{
    for (unsigned i = 0; i < n; i++)
        if (all[i].port == port)
            return true;
    return false;
}

const char *config_ports_check(struct config *c, const struct config *running)
{
    struct endpoint all[SOCKETS_MAX], own[SOCKETS_MAX];
    const unsigned own_n = running ? endpoints_list(running, own) : 0;
    const char *first = NULL;
    for (unsigned i = 0, n = endpoints_list(c, all); i < n; i++) {
        if (has_port(own, own_n, all[i].port) || bind_try(all[i].address, all[i].port) != EADDRINUSE)
            continue;
        unsigned line = config_line(c, all[i].section, "listen");
        config_report(c, CONFIG_WARNING, line, "[%s] listen: another program has port %u", all[i].section, all[i].port);
        first = first ? first : warning_at(c, line);
    }
    return first;
}

const char *config_sockets_check(struct config *c, const struct config *running)
{
    const char *why = config_addresses_check(c);
    return why ? why : config_ports_check(c, running);
}
