/* The paired clusters, and which cluster has which domain. Both are replicated, so they outlast restarts and a peer's outage.
 * The leader refreshes the routes from each peer. Any thread, unless noted. */
#ifndef NODE_PAIRING_ROUTES_H
#define NODE_PAIRING_ROUTES_H

#include "node/pairing/link.h"
#include "store/pair_route.h"

enum { PAIR_PEERS_MAX = 64, PAIR_NAME_SIZE = 64 };

struct pair_peer {
    uint64_t cluster;
    char name[PAIR_NAME_SIZE]; /* what this cluster's operator calls it */
};
/* One atomic load. */
bool pair_any(const struct services *s);
bool pair_any_accepts_tokens(const struct services *s); /* for OAuth logins */
unsigned pair_peers(struct store_view *v, struct pair_peer peers_r[PAIR_PEERS_MAX]);
/* Both return 0 or ERR_NOTFOUND. The name may also be the cluster's ID in hexadecimal. */
int pair_peer_get(struct store_view *v, uint64_t cluster, struct pair_peer *peer_r);
int pair_peer_find(struct store_view *v, const char *name, struct pair_peer *peer_r);

/* pair_route_find in a view of its own. */
int pair_route_get(struct services *s, struct slice domain, struct pair_route *route_r);

/* A step of a handler: ERR_DENIED if the domain belongs to a third cluster, which does not confirm that it has given it up. */
int pair_claim_check(struct pair_request *r, struct slice domain);
/* A step of a job: asks that cluster. False also if it does not answer. */
bool pair_peer_has_domain(struct frame *job, uint64_t cluster, struct slice domain);
/* Brings this node's next poll of the peers forward. The leader polls every second anyway. */
void pair_routes_refresh(struct services *s);

/* Asks all reachable peers about a domain that the cache does not know, or has a stale route for.
 * If no peer claims the domain, or too many queries are open, the result is that of pair_route_find. Unless the query is patient,
 * a peer that remembers a move of an unclaimed domain counts as its owner. */
struct pair_route_query {
    struct task task; /* the caller sets task.run, which runs on `home` at the end */
    struct task_queue *home;
    struct slice domain;
    bool
        is_patient; /* it may take PAIR_TIMEOUT_MS instead of two seconds, and also tries peers that have just failed */
    struct pair_route route;
};
void pair_route_query_start(struct services *s, struct pair_route_query *query);

#endif
