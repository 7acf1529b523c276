/* The ways in to the cluster: each load balancer, address and port, as other machines see it (docs/guide/load-balancers.md). The
 * state is in memory only, except for DATA/balancers, which has the addresses of the members' load balancers. Main thread, unless noted.
 *
 *   knock ─────────┐                                     ┌──► mailctl balancer status, conditions
 *   health checks ─┼──► report ──► all members ──► view ─┼──► node ok-to-stop
 *   outside ───────┤                                     │
 *   keepalived ────┘                                     └──► aside ──► HAProxy's /alive ──► keepalived */
#ifndef NODE_BALANCERS_WAYS_H
#define NODE_BALANCERS_WAYS_H

#include "node/core/config/config.h"
#include "node/core/runtime/services.h"
#include "node/core/settings/settings.h"

#include <jansson.h>

struct loop;
struct metrics;
struct proxy_watch;

/* What the rest of the node knows. */
struct ways_node {
    bool is_listening;
    bool is_read_ready, is_write_ready; /* its answers to health checks */
    bool probes_remotely;               /* probe_is_witness */
};

/* The arguments outlive the result. */
struct ways *ways_new(struct services *s, const struct config *c, struct loop *loop, struct proxy_watch *watch,
                      struct metrics *m);
void ways_stop(struct ways *w);  /* while the loop still runs; no tick may follow */
void ways_free(struct ways **w); /* after it has ended */

/* A few times a second, on a member. */
void ways_tick(struct ways *w, const struct replication_now *now, const struct ways_node *node,
               struct conditions *problems);

/* The load balancers, as view.h describes them. Borrowed until the next tick. */
const json_t *ways_view(const struct ways *w);
/* The ID of the member that reports under this name, or 0. */
uint64_t ways_member(const struct ways *w, const char *name);
/* Visits the machines that request this node's health checks, and whose PROXY headers format 8 no longer accepts. Any thread. */
void ways_each_losing_trust(const struct ways *w, void (*visit)(void *arg, const char *address), void *arg);
/* This node's load balancer must not have the shared address now. */
bool ways_stands_aside(const struct ways *w);
/* Another node's probe reaches the service from outside the machine of the load balancer. */
bool ways_has_witness(const struct ways *w);
/* This node, or the one with its shared address, cannot reach the outside, so a successful probe proves nothing. */
bool ways_are_cut_off(const struct ways *w);

/* What the failover drill wants of this node's load balancer. Each effect ends by itself. */
struct ways_order {
    /* For every node. For 3 s, the load balancers that share an address with that of the named node leave it to that one, even if it
     * is worse. They give up if none has had the address for 3 s. The next order renews or ends this. */
    const char *give_to;
    bool leaves;     /* it gives the address to any other one, which takes about 3 s */
    bool has_failed; /* with that, the ways that have not worked with the address count as failed from now on */
    bool crashes;    /* the machine loses the address within 0.3 s, as in a power cut; keepalived returns after 10 s */
};
/* False: it cannot crash, as the node runs no load balancer, or merlion-balancer.service does not listen. */
bool ways_obey(struct ways *w, const struct ways_order *o);

setting_validator balancer_addresses_check;

#endif
