/* How mail reaches the nodes and leaves them: directly or through a load balancer, and from which source addresses. The MX and SPF
 * records follow from it. Main thread. */
#ifndef NODE_DOMAIN_TOPOLOGY_H
#define NODE_DOMAIN_TOPOLOGY_H

#include "node/core/cluster/questions.h"
#include "node/core/settings/settings.h"
#include "node/transport/domain/records.h"

enum { SPF_LOOKUPS_MAX = 10 /* RFC 7208 4.6.4 */ };

setting_validator spf_include_check;

/* Answers QUESTION_TOPOLOGY: u8 proxied, then as bytes the IPv4 and the IPv6 address that the kernel chooses for connections to the
 * Internet (empty: no route). proxied: this node's SMTP listener requires a PROXY header. */
void domain_topology_answer(bool proxied, struct asked *a);
/* Adds the MX and SPF records, ahead of all others. q: the answers to QUESTION_TOPOLOGY. A node that gave none is
 * taken to be configured like this one. With pools it reads all users of the domain, so call it on the compute pool. */
void domain_topology_add(struct domain_records *r, struct store_view *v, const struct replication_status *status,
                         const struct question *q);

/* This node's default source addresses, its addresses in pools, and the routes' for direct deliveries. node: its name. Some may
 * repeat. Any thread. */
void domain_sources_each(struct store_view *v, struct slice node, void (*each)(void *arg, const char *address),
                         void *arg);

/* Is it a private address, which remote servers see only after NAT? */
bool domain_source_is_private(const char *address);
bool domain_address_is_loopback(const char *address);

#endif
