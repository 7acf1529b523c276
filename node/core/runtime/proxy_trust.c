#include "node/core/runtime/proxy_trust.h"

#include "base/bit_prefix.h"

#include <errno.h>
#include <netinet/in.h>
#include <pthread.h>
#include <unistd.h>

enum { HOST_BITS = 128, IPV4_OFFSET = 12 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct member_balancers members;

void proxy_trust_set(const struct member_balancers *given)
{
    pthread_mutex_lock(&lock);
    members = *given;
    pthread_mutex_unlock(&lock);
}

/* Whether an IPv4 network ends with a broadcast address of this machine, to which the kernel refuses to connect. Nothing is sent.
 * The list of interfaces would need netlink, which deploy/maild.service forbids. */
static bool ends_like_own_subnet(const struct network *n)
{
    struct sockaddr_in last = {.sin_family = AF_INET};
    struct in6_addr address;
    memcpy(&address, n->address, sizeof address);
    const int fd = IN6_IS_ADDR_V4MAPPED(&address) ? socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0) : -1;
    if (fd < 0)
        return false;
    memcpy(&last.sin_addr, n->address + IPV4_OFFSET, sizeof last.sin_addr);
    last.sin_addr.s_addr |= htonl((uint32_t)((1ULL << (HOST_BITS - n->bits)) - 1));
    const bool is_broadcast = connect(fd, (const struct sockaddr *)&last, sizeof last) != 0 && errno == EACCES;
    close(fd);
    return is_broadcast;
}

/* The entry that merlion-setup wrote for this shared address, or nullptr. Entries from --balancer may contain that address too: then
 * it is this machine's subnet, or else the narrowest. Of two equal entries, the operator has named the second. */
static const struct network *subnet_find(const struct network *listed, unsigned n, const struct network *shared)
{
    const struct network *found = nullptr;
    for (const struct network *entry = listed; entry < listed + n; entry++) {
        if (!bit_prefix_eq(shared->address, entry->address, entry->bits) || (found && found->bits == entry->bits))
            continue;
        const struct network *wide = found && found->bits < entry->bits ? found : entry;
        const struct network *narrow = wide == entry ? found : entry;
        found = !narrow || ends_like_own_subnet(wide) ? wide : narrow;
    }
    return found;
}

static bool is_setup_subnet(const struct network *listed, unsigned n, const struct network *entry)
{
    bool is_subnet = false;
    for (const struct network *shared = members.shared; shared < members.shared + members.shared_n; shared++) {
        for (unsigned i = 0; i < n; i++)
            if (memcmp(&listed[i], shared, sizeof *shared) == 0)
                return false;
        is_subnet = is_subnet || subnet_find(listed, n, shared) == entry;
    }
    return is_subnet;
}

static bool is_admitted(const struct network *listed, unsigned n, const char *address, bool trusts_subnets)
{
    for (unsigned i = 0; i < members.source_n; i++)
        if (network_has(&members.sources[i], address))
            return true;
    for (unsigned i = 0; i < n; i++)
        if (network_has(&listed[i], address) && (trusts_subnets || !is_setup_subnet(listed, n, &listed[i])))
            return true;
    return false;
}

bool proxy_is_trusted(const struct network *listed, unsigned n, const char *address)
{
    pthread_mutex_lock(&lock);
    const bool is_trusted = is_admitted(listed, n, address, members.trusts_subnets);
    pthread_mutex_unlock(&lock);
    return is_trusted;
}

bool proxy_trust_will_end(const struct network *listed, unsigned n, const char *address)
{
    pthread_mutex_lock(&lock);
    const bool ends = is_admitted(listed, n, address, true) && !is_admitted(listed, n, address, false);
    pthread_mutex_unlock(&lock);
    return ends;
}
