/* Whose PROXY headers a listener accepts: those of the members' own load balancers, and those from its proxy_trusted.
 *
 * Before 0.9.0, merlion-setup wrote the whole subnet of the shared address into proxy_trusted. From format 8 on, that one entry
 * admits no other machine. Today it writes the shared address itself, and a list that has one is taken as it is.
 *
 * The members' load balancers are state of the process. Any thread. */
#ifndef NODE_RUNTIME_PROXY_TRUST_H
#define NODE_RUNTIME_PROXY_TRUST_H

#include "node/core/runtime/proxy.h"

constexpr unsigned PROXY_SOURCES_MAX = 128;

struct member_balancers {
    struct network sources[PROXY_SOURCES_MAX]; /* the addresses from which they connect */
    struct network shared[PROXY_SOURCES_MAX];  /* the first shared address of each */
    unsigned source_n, shared_n;
    bool trusts_subnets; /* before format 8 */
};

/* Copies them. Until the first call, there are none. */
void proxy_trust_set(const struct member_balancers *members);
/* listed: a listener's proxy_trusted. */
bool proxy_is_trusted(const struct network *listed, unsigned n, const char *address);
/* Whether format 8 ends the trust in this address. */
bool proxy_trust_will_end(const struct network *listed, unsigned n, const char *address);

#endif
