/* The peers in memory: their keys, and which of their nodes answer. It follows the replicated records. Main loop, unless noted. */
#include "base/auto.h"
#include "base/clock.h"
#include "node/pairing/internal.h"

/* For how long a node that has failed is tried last. Trying a silent one costs seconds. */
enum { REFUSED_PENALTY_MS = 2000, SILENT_PENALTY_MS = 60000 };

static struct endpoint *endpoint_of(struct peer *peer, const char *address)
{
    for (unsigned i = 0; i < peer->endpoint_n; i++)
        if (strcmp(peer->endpoints[i].address, address) == 0)
            return &peer->endpoints[i];
    return NULL;
}

static void endpoints_set(struct peer *peer, struct slice addresses)
{
    struct endpoint endpoints[PAIR_ADDRESSES_MAX] = {0};
    unsigned n = 0;
    for (; n < PAIR_ADDRESSES_MAX && pair_address_next(&addresses, endpoints[n].address); n++) {
        const struct endpoint *known = endpoint_of(peer, endpoints[n].address);
        if (known)
            endpoints[n] = *known;
    }
    memcpy(peer->endpoints, endpoints, sizeof endpoints);
    peer->endpoint_n = n;
}

struct peer *pair_peer_new(const char *secret, struct slice addresses)
{
    struct peer *peer = mem_alloc(sizeof *peer);
    *peer = (struct peer){.refs = 1};
    memcpy(peer->secret, secret, TOKEN_SECRET_N);
    list_init(&peer->link);
    list_init(&peer->idle);
    list_init(&peer->waiting);
    endpoints_set(peer, addresses);
    return peer;
}

void pair_peer_unref(struct peer *peer)
{
    if (--peer->refs > 0)
        return;
    pair_idle_close(peer, INT64_MAX);
    mem_wipe(peer->secret, sizeof peer->secret);
    mem_free(peer);
}

struct peer *pair_peer_of(struct pairing *p, uint64_t cluster)
{
    LIST_EACH(it, next, &p->peers)
        if (cluster && container_of(it, struct peer, link)->id.cluster == cluster)
            return container_of(it, struct peer, link);
    return NULL;
}

bool pair_is_too_old(struct pairing *p, uint64_t cluster)
{
    AUTO_LOCK(&p->lock);
    const struct peer *peer = pair_peer_of(p, cluster);
    return peer && peer->is_too_old;
}

static struct peer *peer_ensure(struct pairing *p, const struct pair_record *r, const char *secret)
{
    LIST_EACH_OF(struct peer, peer, &p->peers, link)
        if (peer->id.cluster == r->peer.cluster && strcmp(peer->secret, secret) == 0)
            return peer;
    struct peer *peer = pair_peer_new(secret, r->addresses);
    peer->id = r->peer;
    list_append(&p->peers, &peer->link);
    return peer;
}

static unsigned records_load(struct pairing *p, struct store_view *v, const char *prefix)
{
    struct pair_record records[PAIR_PEERS_MAX];
    char secret[TOKEN_SECRET_N + 1];
    unsigned n = pair_records(v, prefix, records);
    for (unsigned i = 0; i < n; i++) {
        if (!pair_secret_open(p->services->replication, records[i].sealed, secret)) {
            p->is_stale = true; /* a new sealing key may be on its way */
            if (records[i].peer.cluster)
                memcpy(p->keyless, records[i].peer.name, PAIR_NAME_SIZE);
            continue;
        }
        struct peer *peer = peer_ensure(p, &records[i], secret);
        peer->is_revoked = false;
        endpoints_set(peer, records[i].addresses);
    }
    mem_wipe(secret, sizeof secret);
    return n;
}

/* A node that stops has no peers. */
void pair_peers_reload(struct pairing *p)
{
    struct store_view *v = NULL;
    p->is_stale = !p->stopping && store_view_open(p->services->store, &v) != 0;
    if (p->is_stale)
        return;
    bool any_revoked = p->stopping;
    p->keyless[0] = 0;
    pthread_mutex_lock(&p->lock);
    LIST_EACH(it, next, &p->peers)
        container_of(it, struct peer, link)->is_revoked = true;
    if (v) {
        p->any = records_load(p, v, PAIR_PEER_PREFIX) > 0;
        records_load(p, v, PAIR_INVITATION_PREFIX);
        store_view_close(&v);
    }
    LIST_EACH_OF(struct peer, peer, &p->peers, link)
        if (peer->is_revoked) {
            any_revoked = true;
            list_remove(&peer->link);
            pair_peer_unref(peer);
        }
    pthread_mutex_unlock(&p->lock);
    pair_tls_sweep(p, any_revoked);
}

/* ---- the health of endpoints ---- */

static int64_t penalty_end(const struct endpoint *e, int64_t now_ms)
{
    int64_t end_ms = e->failed_ms + (e->status == ERR_TIMEOUT ? SILENT_PENALTY_MS : REFUSED_PENALTY_MS);
    return e->status && end_ms > now_ms ? end_ms : 0;
}

unsigned pair_endpoints_order(struct peer *peer, struct endpoint order_r[PAIR_ADDRESSES_MAX])
{
    int64_t now_ms = clock_steady_ms();
    for (unsigned i = 0; i < peer->endpoint_n; i++) {
        const struct endpoint *e = &peer->endpoints[(peer->next_endpoint + i) % peer->endpoint_n];
        unsigned at = i;
        for (; at > 0 && penalty_end(&order_r[at - 1], now_ms) > penalty_end(e, now_ms); at--)
            order_r[at] = order_r[at - 1];
        order_r[at] = *e;
    }
    peer->next_endpoint++;
    return peer->endpoint_n;
}

bool pair_peer_is_silent(const struct peer *peer)
{
    bool any_timed_out = false;
    for (unsigned i = 0; i < peer->endpoint_n; i++) {
        if (peer->endpoints[i].status == 0)
            return false;
        any_timed_out = any_timed_out || peer->endpoints[i].status == ERR_TIMEOUT;
    }
    return any_timed_out && peer->poll_status != 0;
}

void pair_endpoint_report(struct pairing *p, uint64_t cluster, const char *address, int status)
{
    AUTO_LOCK(&p->lock);
    struct peer *peer = pair_peer_of(p, cluster);
    struct endpoint *e = peer ? endpoint_of(peer, address) : NULL;
    if (e) {
        e->status = status;
        e->failed_ms = clock_steady_ms();
    }
}
