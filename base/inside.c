#include "base/inside.h"

#include "base/bit_prefix.h"

#include <arpa/inet.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

struct net {
    uint8_t b[16];
    unsigned bits;
};
#define V4(a, b, c, d, bits)                                                                                           \
    {                                                                                                                  \
        {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, a, b, c, d}, 96 + (bits)                                            \
    }

static bool in_net(const uint8_t b[16], const struct net *n)
{
    return bit_prefix_eq(b, n->b, n->bits);
}

/* Where IPv4 addresses are in IPv6 ones, and at which octet. */
static const struct {
    struct net net;
    unsigned at;
} carriers[] = {
    {{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff}, 96}, 12}, /* mapped (RFC 4291 2.5.5.2) */
    {{{0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff}, 96}, 12},       /* translated (RFC 2765 2.1) */
    {{{0, 0x64, 0xff, 0x9b}, 96}, 12},                      /* NAT64 (RFC 6052 2.1) */
    {{{0x20, 0x02}, 16}, 2},                                /* 6to4 (RFC 3056 2) */
};

static void carried_take(uint8_t b[16])
{
    static const uint8_t zero[12];
    unsigned at = 0;
    for (size_t i = 0; i < sizeof carriers / sizeof carriers[0] && at == 0; i++)
        if (in_net(b, &carriers[i].net))
            at = carriers[i].at;
    if (at == 0 && memcmp(b, zero, sizeof zero) == 0 && (b[12] || b[13])) /* compatible; "::" and "::1" are not */
        at = 12;
    if (at == 0)
        return;
    uint8_t v4[4];
    memcpy(v4, b + at, 4);
    memset(b, 0, 16);
    b[10] = b[11] = 0xff;
    memcpy(b + 12, v4, 4);
}

bool inside_parse(const char *text, struct inside_address *a_r)
{
    uint8_t v4[4];
    *a_r = (struct inside_address){{0}};
    if (inet_pton(AF_INET, text, v4) == 1) {
        a_r->b[10] = a_r->b[11] = 0xff;
        memcpy(a_r->b + 12, v4, 4);
        return true;
    }
    if (inet_pton(AF_INET6, text, a_r->b) != 1)
        return false;
    carried_take(a_r->b);
    return true;
}

bool inside_loopback(const struct inside_address *a)
{
    static const struct net four = V4(127, 0, 0, 0, 8), six = {{[15] = 1}, 128};
    return in_net(a->b, &four) || in_net(a->b, &six);
}

bool inside_private(const char *text)
{
    static const struct net nets[] = {
        V4(0, 0, 0, 0, 8),                 /* this host (RFC 1122 3.2.1.3); Linux connects to itself */
        V4(10, 0, 0, 0, 8),                /* private (RFC 1918) */
        V4(100, 64, 0, 0, 10),             /* behind a carrier's NAT (RFC 6598) */
        V4(127, 0, 0, 0, 8),               /* loopback */
        V4(169, 254, 0, 0, 16),            /* link-local; clouds' metadata */
        V4(172, 16, 0, 0, 12),             /* private */
        V4(192, 0, 0, 0, 24),              /* protocols' own (RFC 6890) */
        V4(192, 168, 0, 0, 16),            /* private */
        V4(198, 18, 0, 0, 15),             /* measurements (RFC 2544) */
        V4(224, 0, 0, 0, 3),               /* multicast, reserved, broadcast */
        {{0}, 112},                        /* unspecified, loopback */
        {{0, 0x64, 0xff, 0x9b, 0, 1}, 48}, /* NAT64 of one's own network (RFC 8215) */
        {{0xfc}, 7},                       /* private (RFC 4193) */
        {{0xfe, 0x80}, 9},                 /* link-local, and site-local that was */
        {{0xff}, 8},                       /* multicast */
    };
    struct inside_address a;
    if (!inside_parse(text, &a))
        return true;
    for (size_t i = 0; i < sizeof nets / sizeof nets[0]; i++)
        if (in_net(a.b, &nets[i]))
            return true;
    return false;
}

/* The kernel sends to an address of its own from that same address. Nothing is sent; and no list of interfaces is asked for,
 * as that takes netlink, which deploy/maild.service forbids.
 * binds: a secondary IPv4 address is a source only if the socket is bound to it. With ip_nonlocal_bind, bind() takes any address,
 * but connect() then fails. */
static bool sends_to_itself(const struct sockaddr *to, socklen_t n, bool binds)
{
    struct sockaddr_storage from = {0};
    socklen_t from_n = sizeof from;
    int fd = socket(to->sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    const struct sockaddr_in source = {.sin_family = AF_INET, .sin_addr = ((const struct sockaddr_in *)to)->sin_addr};
    bool known = (!binds || bind(fd, (const struct sockaddr *)&source, sizeof source) == 0) &&
                 connect(fd, to, n) == 0 && getsockname(fd, (struct sockaddr *)&from, &from_n) == 0;
    close(fd);
    const void *mine = &((const struct sockaddr_in6 *)&from)->sin6_addr,
               *its = &((const struct sockaddr_in6 *)to)->sin6_addr;
    size_t size = sizeof(struct in6_addr);
    if (to->sa_family == AF_INET) {
        mine = &((const struct sockaddr_in *)&from)->sin_addr;
        its = &((const struct sockaddr_in *)to)->sin_addr;
        size = sizeof(struct in_addr);
    }
    return known && memcmp(mine, its, size) == 0;
}

bool inside_machine(const char *text)
{
    static const struct net mapped = V4(0, 0, 0, 0, 0);
    struct inside_address a;
    if (!inside_parse(text, &a))
        return false;
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons(25)};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons(25)};
    memcpy(&four.sin_addr, a.b + 12, sizeof four.sin_addr);
    memcpy(&six.sin6_addr, a.b, sizeof six.sin6_addr);
    const bool is_unicast = a.b[12] != 0 && a.b[12] < 224;
    return in_net(a.b, &mapped)
               ? sends_to_itself((const struct sockaddr *)&four, sizeof four, is_unicast && !inside_loopback(&a))
               : sends_to_itself((const struct sockaddr *)&six, sizeof six, false);
}
