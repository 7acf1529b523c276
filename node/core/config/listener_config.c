#include "node/core/config/listener_config.h"

#include <arpa/inet.h>

static const char *const protocol_names[LISTENER_PROTOCOLS] = {"imap", "pop3", "smtp", "submission",
                                                               "lmtp", "web",  "sieve"};
static const char *const tls_names[] = {"none", "starttls", "implicit"};

int listener_protocol_parse(struct slice name, enum listener_protocol *p_r)
{
    for (unsigned i = 0; i < LISTENER_PROTOCOLS; i++)
        if (slice_eq(name, slice_str(protocol_names[i]))) {
            *p_r = (enum listener_protocol)i;
            return 0;
        }
    return ERR_INVALID;
}

const char *listener_protocol_name(enum listener_protocol p)
{
    return protocol_names[p];
}

const char *listener_tls_name(enum listener_tls t)
{
    return tls_names[t];
}

int listener_tls_parse(struct slice name, enum listener_tls *t_r)
{
    for (unsigned i = 0; i <= LISTENER_TLS_IMPLICIT; i++)
        if (slice_eq(name, slice_str(tls_names[i]))) {
            *t_r = (enum listener_tls)i;
            return 0;
        }
    return ERR_INVALID;
}

int socket_address_parse(struct slice text, char *address, size_t address_n, uint16_t *port_r)
{
    size_t colon = text.n;
    while (colon > 0 && text.p[colon - 1] != ':')
        colon--;
    uint64_t port;
    if (colon < 2 || slice_u64(slice_from(text, colon), 65535, &port) < 0)
        return ERR_INVALID;
    struct slice host = slice_first(text, colon - 1);
    bool brackets = host.p[0] == '[' && host.p[host.n - 1] == ']';
    if (slice_eq(host, SLICE_LITERAL("*")))
        host = SLICE_LITERAL("::");
    else if (brackets)
        host = slice_make(host.p + 1, host.n - 2);
    else if (slice_find(host, ':') < host.n)
        return ERR_INVALID; /* IPv6 needs its brackets */
    if (host.n == 0 || !slice_copy(address, address_n, host))
        return ERR_INVALID;
    uint8_t scratch[16];
    if (inet_pton(AF_INET6, address, scratch) != 1 && (brackets || inet_pton(AF_INET, address, scratch) != 1))
        return ERR_INVALID;
    *port_r = (uint16_t)port;
    return 0;
}

int listener_address_parse(struct slice text, struct listener_config *c)
{
    return socket_address_parse(text, c->address, sizeof c->address, &c->port);
}

bool listener_is_wildcard(const struct listener_config *c)
{
    return strcmp(c->address, "::") == 0 || strcmp(c->address, "0.0.0.0") == 0;
}
