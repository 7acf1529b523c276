/* Keeps a cluster from adding a domain that a paired cluster has. Main loop. */
#include "node/admin/domains/domain_claim.h"

#include "node/pairing/routes.h"

struct claim {
    struct pair_route_query query;
    struct admin_call *call;
    admin_handler *then;
};

static bool is_free(struct admin_call *c, const struct pair_route_query *query)
{
    struct pair_peer owner;
    struct store_view *v = admin_view(c);
    if (!v)
        return false;
    bool is_taken = pair_peer_get(v, query->route.cluster, &owner) == 0;
    if (is_taken)
        admin_fail(c, ERR_EXISTS, "to bring it here, run on that cluster: mailctl domain move",
                   "%.*s belongs to the paired cluster %s", (int)query->domain.n, query->domain.p, owner.name);
    return !is_taken;
}

static void answered(struct task *t)
{
    struct claim *claim = container_of(t, struct claim, query.task);
    admin_turn_begin(claim->call);
    if (claim->query.route.place != PAIR_REMOTE || is_free(claim->call, &claim->query))
        claim->then(claim->call);
    admin_turn_end(claim->call);
    mem_free(claim);
}

void domain_claim_check(struct admin_call *c, const char *argument, admin_handler *then)
{
    struct claim *claim = mem_alloc(sizeof *claim);
    *claim = (struct claim){
        .query = {.task.run = answered, .home = &c->host->loop->queue, .is_patient = true}, .call = c, .then = then};
    if (pair_any(c->host->services) &&
        store_domain_form(admin_arena(c), slice_str(arg(c, argument)), &claim->query.domain))
        pair_route_query_start(c->host->services, &claim->query);
    else
        answered(&claim->query.task);
}
