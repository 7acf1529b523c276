/* Finds the cluster that serves a client, by the routes of paired clusters. On the session's worker. */
#ifndef NODE_LISTENER_OWNER_SEARCH_H
#define NODE_LISTENER_OWNER_SEARCH_H

#include "node/pairing/routes.h"
#include "node/core/runtime/address.h"
#include "protocol/session.h"

/* The caller sets the first two members; the rest is zero. */
struct owner_search {
    struct session *session;
    /* cluster: 0 if no other cluster has the domain. The session may have been closed meanwhile. */
    void (*found)(struct owner_search *o, uint64_t cluster);
    char domain[ADDRESS_TEXT_MAX]; /* canonical; empty: the client is served here */
    unsigned retries;
    uv_timer_t pause;
    struct pair_route_query query;
};

/* Each of these four sets the domain. This one takes a domain or an address. */
void owner_search_name(struct owner_search *o, struct slice name);
/* name_r: the login name, completed with this cluster's default domain. */
void owner_search_login(struct owner_search *o, struct slice user, char name_r[ADDRESS_TEXT_MAX]);
/* By the unverified claims of a token that came without a user name. */
void owner_search_token(struct owner_search *o, struct slice token);
/* The host itself, or the nearest known domain above it. */
void owner_search_host(struct owner_search *o, struct slice host);

/* By the cache alone. */
struct pair_route owner_search_route(const struct owner_search *o);
/* Calls found(), at once unless the peers must be asked. */
void owner_search_start(struct owner_search *o);
/* The cluster that was found does not have the domain: asks the peers, and calls found() later. False: too many tries. */
bool owner_search_retry(struct owner_search *o);

#endif
