#include "node/core/runtime/proxy_trust.h"

#include "base/auto.h"
#include "base/bit_prefix.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct member_balancers members;

void proxy_trust_set(const struct member_balancers *given)
{
    AUTO_LOCK(&lock);
    members = *given;
}

/* The entry that merlion-setup wrote for this shared address, or nullptr. Those from --balancer follow it. */
static const struct network *subnet_find(const struct network *listed, unsigned n, const struct network *shared)
{
    for (const struct network *entry = listed; entry < listed + n; entry++)
        if (bit_prefix_eq(shared->address, entry->address, entry->bits))
            return entry;
    return nullptr;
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
    AUTO_LOCK(&lock);
    return is_admitted(listed, n, address, members.trusts_subnets);
}

bool proxy_trust_will_end(const struct network *listed, unsigned n, const char *address)
{
    AUTO_LOCK(&lock);
    return is_admitted(listed, n, address, true) && !is_admitted(listed, n, address, false);
}
