/* Finds the paired cluster that answers for a recipient. The worker's thread. */
#include "node/transport/relay/paired.h"

#include "node/transport/delivery/notes.h"
#include "node/transport/outbound/queue/plan/destination.h"
#include "node/pairing/move/address_changes.h"
#include "node/pairing/routes.h"
#include "node/transport/relay/mail_link.h"
#include "node/core/runtime/worker_backend.h"
#include "store/address_history.h"
#include "store/queue_handover.h"

struct lookup {
    struct pair_route_query query;
    struct backend_locate *op;
    char domain[ADDRESS_TEXT_MAX];
};

static bool any(struct backend *b)
{
    return pair_any(worker_of(b)->services);
}

static struct pair_route route_of(struct backend *b, struct slice address)
{
    char domain[ADDRESS_TEXT_MAX];
    AUTO_VIEW v = nullptr;
    if (store_view_open(worker_of(b)->services->store, &v))
        return (struct pair_route){0};
    return pair_route_find(v, slice_str(queue_destination(address, domain)));
}

static uint64_t owner(struct backend *b, struct slice address)
{
    const struct pair_route route = route_of(b, address);
    return route.place == PAIR_REMOTE ? route.cluster : 0;
}

static bool is_unconfirmed(struct backend *b)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(worker_of(b)->services->store, &v))
        return true;
    return store_unconfirmed(v) != 0;
}

/* The routes of a restored cluster are as old as its backup. */
static bool is_hosted(struct backend *b, struct slice address)
{
    return is_unconfirmed(b) || route_of(b, address).place != PAIR_UNKNOWN;
}

static void located(struct task *t)
{
    struct lookup *l = container_of(t, struct lookup, query.task);
    struct backend_locate *op = l->op;
    if (l->query.route.place == PAIR_REMOTE)
        op->cluster = l->query.route.cluster;
    mem_free(l);
    op->op.done(&op->op);
}

static void locate(struct backend *b, struct backend_locate *op)
{
    struct worker_backend *w = worker_of(b);
    struct lookup *l = mem_zalloc(sizeof *l);
    l->op = op;
    l->query = (struct pair_route_query){
        .task.run = located, .home = home_of(w), .domain = slice_str(queue_destination(op->address, l->domain))};
    op->cluster = op->is_stale ? 0 : owner(b, op->address);
    if (op->cluster)
        task_post(home_of(w), &l->query.task);
    else
        pair_route_query_start(w->services, &l->query);
}

/* Only a domain's owner knows which clusters have had it. */
static uint64_t srs_issuer(struct backend *b, struct slice address, unsigned n)
{
    char text[ADDRESS_TEXT_MAX];
    struct pair_peer peers[PAIR_PEERS_MAX];
    uint64_t issuers[PAIR_PEERS_MAX + 1];
    unsigned count = 0;
    AUTO_VIEW v = nullptr;
    if (!slice_istarts(address, SLICE_LITERAL("SRS0=")) || store_view_open(worker_of(b)->services->store, &v))
        return 0;
    const struct slice domain = slice_str(queue_destination(address, text));
    const struct pair_route route = pair_route_find(v, domain);
    if (route.place == PAIR_REMOTE)
        issuers[count++] = route.cluster;
    for (unsigned i = 0, all = route.epoch > 0 ? pair_peers(v, peers) : 0; i < all; i++)
        if (route.place == PAIR_REMOTE ? peers[i].cluster != route.cluster
                                       : store_was_owner(v, domain, peers[i].cluster))
            issuers[count++] = peers[i].cluster;
    return n < count ? issuers[n] : 0;
}

static void trace(struct backend *b, uint64_t cluster, const struct backend_refusal *r)
{
    struct services *s = worker_of(b)->services;
    struct pair_peer peer = {0};
    struct store_view *v;
    if (store_view_open(s->store, &v))
        return;
    (void)pair_peer_get(v, cluster, &peer);
    store_view_close(&v);
    notes_proxied(s->trace, peer.name, r);
}

static bool has_new_owner(struct backend *b, uint64_t cluster, struct slice address, int64_t age_ms, bool is_forward)
{
    struct services *s = worker_of(b)->services;
    AUTO_VIEW v = nullptr;
    if (store_view_open(s->store, &v))
        return false;
    int64_t since_ms = replication_time_ms(s->replication) - age_ms;
    if (is_forward)
        since_ms = address_changes_known_until(v, cluster, since_ms);
    return store_address_is_reassigned(v, address, since_ms);
}

const struct backend_paired_ops backend_paired = {.any = any,
                                                  .owner = owner,
                                                  .is_hosted = is_hosted,
                                                  .locate = locate,
                                                  .srs_issuer = srs_issuer,
                                                  .open = mail_link_open,
                                                  .is_broken = mail_link_is_broken,
                                                  .send = mail_link_send,
                                                  .wait = mail_link_wait,
                                                  .close = mail_link_close,
                                                  .trace = trace,
                                                  .has_new_owner = has_new_owner};
