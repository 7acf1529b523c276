/* Client addresses that stand for other clients, and so must never relay: load balancers, proxies and NAT gateways. Those in
 * proxy_trusted are known. One that hides its clients without the PROXY protocol is recognized by its behavior: it requests the health
 * check, or mail from many different servers comes from its address.
 *
 * The table is in memory, of fixed size, and each node has its own. Any thread. Times are steady milliseconds. */
#ifndef NODE_RELAY_BALANCERS_H
#define NODE_RELAY_BALANCERS_H

#include "node/core/runtime/proxy.h"

enum {
    BALANCER_HELO_NAMES = 5, /* this many different ones mark an address as shared */
    BALANCER_KEEP_MS = 24 * 3600 * 1000,
    BALANCERS_MAX = 1024,
};

enum balancer_sign { BALANCER_NONE, BALANCER_CONFIGURED, BALANCER_HEALTH_CHECK, BALANCER_MANY_CLIENTS };

struct balancers;

struct balancers *balancers_new(void);
void balancers_free(struct balancers **b); /* NULL is fine */
/* Only before other threads use the table. */
void balancers_configure(struct balancers *b, const struct network *networks, unsigned n);

void balancers_note_health_check(struct balancers *b, const char *address, int64_t now_ms);
/* A client at this address began a message from a sender outside the local domains. */
void balancers_note_inbound(struct balancers *b, const char *address, const char *helo, int64_t now_ms);
enum balancer_sign balancers_find(struct balancers *b, const char *address, int64_t now_ms);

#endif
