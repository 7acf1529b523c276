/* Keeps the cached routes equal to what the peers have. A peer's claim counts only for a domain that has no owner, or whose owner
 * confirms that it has given the domain up. Main loop.
 *
 * METHOD_DOMAINS takes the last name so far, and returns a page of {u32 length and name, u64 epoch}; an empty one ends the list. */
#include "node/pairing/internal.h"

enum {
    PAGE = 256,
    ROUTES_MAX = 200000, /* of all peers; the rest of the cluster's attributes is for other uses */
};

struct page {
    struct store_view *view;
    struct buf *out;
    unsigned n;
};

static bool domain_write(void *arg, const struct store_domain *d)
{
    struct page *page = arg;
    struct pair_route route = pair_route_find(page->view, d->name);
    if (route.place != PAIR_HERE)
        return true;
    buf_put_bytes(page->out, d->name);
    buf_put_u64(page->out, route.epoch);
    return ++page->n < PAGE;
}

int pair_domains_serve(struct pair_request *r)
{
    struct page page = {.out = &r->reply};
    struct pair_record caller;
    int rc = r->payload.n > PAIR_DOMAIN_MAX ? ERR_INVALID : frame_sync_view(r->job, &page.view);
    if (rc)
        return rc;
    rc = pair_caller_record(r, page.view, &caller);
    if (rc == 0)
        store_domain_each(page.view, r->payload, domain_write, &page);
    store_view_close(&page.view);
    return rc;
}

/* Returns the last name, in the arena; an empty one if the page is malformed. */
static struct slice page_read(struct arena *a, struct slice page, json_t *domains)
{
    struct reader in = {.in = page};
    struct slice canonical = {0};
    for (unsigned n = 0; in.in.n > 0; n++) {
        struct slice name = read_bytes(&in, PAIR_DOMAIN_MAX);
        uint64_t epoch = read_u64(&in);
        const char *key = arena_str(a, name);
        if (in.failed || n == PAGE || !store_domain_form(a, name, &canonical) || !slice_eq(name, canonical) ||
            json_object_get(domains, key) || json_object_set_new(domains, key, json_integer((json_int_t)epoch)) != 0)
            return (struct slice){0};
    }
    return arena_copy(a, canonical);
}

int pair_domains_fetch(struct frame *job, struct peer *peer, json_t *domains, struct err_detail *e)
{
    AUTO_ARENA arena = {};
    AUTO(pair_call) call = {.method = METHOD_DOMAINS};
    while (call.status == 0 && pair_peer_call(job, peer, &call) == 0 && buf_len(&call.reply) > 0) {
        arena_reset(&arena);
        call.request = page_read(&arena, buf_slice(&call.reply), domains);
        buf_close(&call.reply);
        if (call.request.n == 0 || json_object_size(domains) > ROUTES_MAX)
            call.status = err_set(&call.why, ERR_PROTOCOL, "its list of domains is malformed or too long");
    }
    return call.status ? err_set(e, call.status, "%s", call.why.text) : 0;
}

/* ---- updating the cache ---- */

struct update {
    struct frame *job;
    struct services *services;
    struct err_detail *why;
    struct arena arena;
    Merlion__Command command;
    Merlion__AttributesSet *set;
    unsigned visited_n;
};

static int update_flush(struct update *u)
{
    bool has_changes = u->set && u->set->n_changes > 0;
    int rc = has_changes ? frame_commit(u->job, &u->command, NULL, u->why) : frame_sleep(u->job, 1);
    u->services->pairing->generation += has_changes; /* another peer's claim may now be valid */
    arena_close(&u->arena);
    u->set = NULL;
    return rc;
}

static int update_add(struct update *u, struct slice domain, struct pair_route route)
{
    struct store_view *v;
    int rc = store_view_open(u->services->store, &v);
    if (rc)
        return rc;
    if (!u->set)
        u->set = attributes_command(&u->arena, &u->command);
    if (route.cluster && store_attribute_count(v, owner_cluster()) >= ROUTES_MAX &&
        pair_route_find(v, domain).place == PAIR_UNKNOWN)
        rc = err_set(u->why, ERR_TOOBIG, "the paired clusters have too many domains");
    else
        pair_route_put(&u->arena, u->set, v, domain, route);
    store_view_close(&v);
    return rc == 0 && ++u->visited_n % PAGE == 0 ? update_flush(u) : rc;
}

struct walk {
    uint64_t cluster;
    json_t *names;
    struct buf after;
    unsigned n;
};

static bool cached_visit(void *arg, struct slice name, struct slice value)
{
    struct walk *w = arg;
    struct slice domain = slice_from(name, strlen(PAIR_ROUTE_PREFIX));
    if (read_u64(&(struct reader){.in = value}) == w->cluster)
        json_array_append_new(w->names, json_stringn((const char *)domain.p, domain.n));
    if (++w->n < 8 * PAGE)
        return true;
    buf_append_slice(&w->after, name);
    return false;
}

int pair_routes_cached(struct frame *job, uint64_t cluster, json_t *names)
{
    struct buf after = {0};
    struct store_view *v;
    int rc;
    while ((rc = store_view_open(job->services->store, &v)) == 0) {
        struct walk w = {.cluster = cluster, .names = names};
        store_attribute_each(v, owner_cluster(), SLICE_LITERAL(PAIR_ROUTE_PREFIX), buf_slice(&after), cached_visit, &w);
        store_view_close(&v);
        buf_close(&after);
        after = w.after;
        if (buf_len(&after) == 0 || (rc = frame_sleep(job, 1)) != 0)
            break;
    }
    buf_close(&after);
    return rc;
}

int pair_routes_prune(struct frame *job, uint64_t cluster, const json_t *claimed, struct err_detail *e)
{
    struct update u = {.job = job, .services = job->services, .why = e};
    json_auto_t *cached = json_array();
    int rc = pair_routes_cached(job, cluster, cached);
    for (size_t i = 0; rc == 0 && i < json_array_size(cached); i++) {
        const char *name = json_string_value(json_array_get(cached, i));
        struct pair_route route;
        if (json_object_get(claimed, name))
            continue;
        rc = pair_route_get(u.services, slice_str(name), &route);
        if (rc == 0 && route.cluster == cluster)
            rc = pair_route_follow(job, slice_str(name), &route);
        if (rc == 0)
            rc = update_add(&u, slice_str(name), route);
    }
    int flushed = update_flush(&u);
    return rc ? rc : flushed;
}

static int claim_take(struct update *u, struct peer *peer, const char *name, uint64_t epoch)
{
    struct pair_route route;
    int rc = pair_route_get(u->services, slice_str(name), &route);
    if (rc)
        return rc;
    if (route.place == PAIR_REMOTE && route.cluster != peer->id.cluster)
        pair_route_follow(u->job, slice_str(name), &route); /* an owner that does not answer keeps the domain */
    if (route.place == PAIR_UNKNOWN || route.cluster == peer->id.cluster)
        route = (struct pair_route){PAIR_REMOTE, peer->id.cluster, epoch};
    else
        err_set(u->why, 0, "it has %s, which belongs to %s", name,
                route.place == PAIR_HERE ? "this cluster" : "another paired cluster");
    return update_add(u, slice_str(name), route);
}

int pair_routes_sync(struct frame *job, struct peer *peer, struct err_detail *e)
{
    struct update u = {.job = job, .services = job->services, .why = e};
    json_auto_t *claimed = json_object();
    int rc = pair_domains_fetch(job, peer, claimed, e);
    if (rc == 0)
        rc = frame_sync(job);
    if (rc == 0)
        rc = pair_routes_prune(job, peer->id.cluster, claimed, e);
    for (void *it = json_object_iter(claimed); rc == 0 && it && !peer->is_revoked;
         it = json_object_iter_next(claimed, it))
        rc = claim_take(&u, peer, json_object_iter_key(it), (uint64_t)json_integer_value(json_object_iter_value(it)));
    peer->domain_n = json_object_size(claimed);
    int flushed = update_flush(&u);
    return rc ? rc : flushed;
}
