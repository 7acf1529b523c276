#include "node/core/runtime/client.h"

#include "base/hash.h"

#include <arpa/inet.h>

static uint64_t number(struct slice address, size_t ipv4_octets, size_t ipv6_octets)
{
    char text[INET6_ADDRSTRLEN] = "";
    uint8_t raw[16] = {0}, key[8] = {0}; /* 0 and an IPv4 address, or an IPv6 prefix */
    if (address.n < sizeof text)
        memcpy(text, address.p, address.n);
    if (inet_pton(AF_INET, text, raw) == 1)
        memcpy(key + 4, raw, ipv4_octets);
    else if (inet_pton(AF_INET6, text, raw) == 1)
        memcpy(key, raw, ipv6_octets);
    return checksum64(slice_make(key, sizeof key));
}

uint64_t client_number(struct slice address)
{
    return number(address, 4, 8);
}

uint64_t client_network(struct slice address)
{
    return number(address, 3, 8);
}

uint64_t client_site(struct slice address)
{
    return number(address, 3, 6);
}
