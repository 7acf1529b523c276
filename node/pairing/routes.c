/* Asks paired clusters who has a domain. Main loop.
 *
 * METHOD_ROUTE succeeds if the domain is there. Otherwise it returns ERR_STALE with the newer route: u64 cluster, u64 epoch, u8 the
 * domain is arriving. Without a cluster, the epoch is that at which the domain was removed there, or 0. */
#include "node/pairing/internal.h"

enum { QUERIES_MAX = 16, QUERY_MS = 2000 };

int pair_route_serve(struct pair_request *r)
{
    struct slice domain = r->payload;
    struct store_view *v;
    int rc = frame_sync_view(r->job, &v);
    if (rc)
        return rc;
    struct pair_route route = pair_route_find(v, domain);
    const bool is_name = domain.n > 0 && domain.n <= PAIR_DOMAIN_MAX;
    const struct ownership o = is_name ? store_ownership(v, domain) : (struct ownership){0};
    bool is_arriving = route.place == PAIR_REMOTE && o.state == OWNERSHIP_INCOMING;
    if (route.place == PAIR_UNKNOWN && o.state == OWNERSHIP_ABSENT)
        route.epoch = o.epoch;
    store_view_close(&v);
    if (route.place == PAIR_HERE)
        return 0;
    buf_put_u64(&r->reply, route.cluster);
    buf_put_u64(&r->reply, route.epoch);
    buf_put_u8(&r->reply, is_arriving);
    return err_set(&r->why, ERR_STALE, "the domain is not on that cluster");
}

static struct pair_call route_call(uint64_t cluster, struct slice domain)
{
    return (struct pair_call){.cluster = cluster, .method = METHOD_ROUTE, .request = domain, .timeout_ms = QUERY_MS};
}

bool pair_peer_has_domain(struct frame *job, uint64_t cluster, struct slice domain)
{
    AUTO(pair_call) call = route_call(cluster, domain);
    return pair_job_call(job, &call) == 0;
}

/* An owner that was restored to a time before it got the domain names the former owner, at an older epoch. The route then stays until
 * that one has the domain again, so that mail is deferred instead of rejected. */
int pair_route_follow(struct frame *job, struct slice domain, struct pair_route *route)
{
    struct pairing *p = job->services->pairing;
    AUTO(pair_call) call = route_call(route->cluster, domain);
    pair_job_call(job, &call);
    struct reader in = {.in = buf_slice(&call.reply)};
    struct pair_route next = {.place = PAIR_REMOTE, .cluster = read_u64(&in)};
    next.epoch = read_u64(&in);
    bool is_arriving = read_u8(&in);
    if (call.status != ERR_STALE || in.failed)
        return call.status;
    if (is_arriving || next.cluster == p->cluster) /* a switch is under way */
        return 0;
    if (!pair_peer_of(p, next.cluster))
        *route = (struct pair_route){.epoch = next.cluster ? 0 : next.epoch};
    else if (next.epoch > route->epoch || pair_peer_has_domain(job, next.cluster, domain))
        *route = next;
    return 0;
}

int pair_claim_check(struct pair_request *r, struct slice domain)
{
    AUTO_ARENA arena = {};
    struct pair_route route = {0};
    int rc = store_domain_form(&arena, domain, &domain) ? frame_sync(r->job) : ERR_INVALID;
    if (rc == 0)
        rc = pair_route_get(r->services, domain, &route);
    if (route.cluster && route.cluster != r->cluster)
        pair_route_follow(r->job, domain, &route);
    if (route.cluster && route.cluster != r->cluster)
        rc = err_set(&r->why, ERR_DENIED, "the target knows a third cluster as the domain's owner");
    return rc;
}

/* ---- queries ---- */

struct search {
    struct frame *job;
    struct pair_route_query *query;
    uint64_t next_cluster;
    unsigned open_n;
};

/* Does the peer say that the domain has moved to this cluster, or to one of its peers? */
static bool names_new_owner(struct pairing *p, const struct pair_call *call)
{
    struct reader in = {.in = buf_slice(&call->reply)};
    const uint64_t owner = read_u64(&in);
    return call->status == ERR_STALE && owner && read_u64(&in) > 0 && (owner == p->cluster || pair_peer_of(p, owner));
}

/* A restored owner may not know its domain. The peer that remembers the move then stands in, and defers the client. */
static void search_one(struct frame *job, void *arg)
{
    struct search *s = arg;
    AUTO(pair_call) call = route_call(s->next_cluster, s->query->domain);
    if (s->query->is_patient)
        call.timeout_ms = PAIR_TIMEOUT_MS;
    s->open_n++;
    pair_job_call(job, &call);
    const bool stands_in =
        !s->query->is_patient && !s->query->route.cluster && names_new_owner(job->services->pairing, &call);
    if (call.status == 0 || stands_in)
        s->query->route = (struct pair_route){PAIR_REMOTE, call.cluster, 0};
    s->open_n--;
    frame_wake(s->job);
}

static void search_all(struct frame *job, struct pairing *p, struct pair_route_query *query)
{
    struct search s = {.job = job, .query = query};
    LIST_EACH_OF(const struct peer, peer, &p->peers, link) {
        s.next_cluster = peer->id.cluster;
        if (peer->id.cluster && (peer->poll_status == 0 || query->is_patient))
            pair_job_start(p->services, search_one, &s);
    }
    while (s.open_n > 0)
        frame_wait(job);
}

static void query_run(struct frame *job, void *arg)
{
    struct pair_route_query *query = arg;
    struct pairing *p = job->services->pairing;
    bool may_ask = p->query_n++ < QUERIES_MAX || query->is_patient;
    if (may_ask && query->route.place == PAIR_REMOTE)
        pair_route_follow(job, query->domain, &query->route);
    else if (may_ask)
        search_all(job, p, query);
    p->query_n--;
    task_post(query->home, &query->task);
}

int pair_route_get(struct services *s, struct slice domain, struct pair_route *route_r)
{
    AUTO_VIEW v = nullptr;
    int rc = store_view_open(s->store, &v);
    *route_r = rc ? (struct pair_route){0} : pair_route_find(v, domain);
    return rc;
}

void pair_route_query_start(struct services *s, struct pair_route_query *query)
{
    if (pair_route_get(s, query->domain, &query->route) != 0 || query->route.place == PAIR_HERE || !pair_any(s) ||
        !pair_job_post(s, query_run, query))
        task_post(query->home, &query->task);
}
