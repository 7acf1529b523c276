/* A cached route is u64 cluster (0: none), u64 epoch, and the u64 epoch that this cluster's own ownership record had at the time.
 * A change of that epoch makes the route void. Any thread, and in apply. */
#include "store/pair_route.h"

#include "store/domains.h"
#include "store/tables/ownership_schema.h"
#include "store/views/address.h"

#include <inttypes.h>
#include <stdio.h>

static bool is_paired(struct store_view *v, uint64_t cluster)
{
    char key[sizeof PAIR_PEER_PREFIX + 16];
    struct slice record;
    snprintf(key, sizeof key, PAIR_PEER_PREFIX "%016" PRIx64, cluster);
    return cluster && store_attribute_get(v, owner_cluster(), slice_str(key), &record) == 0;
}

static struct slice key_of(struct slice domain, char key_r[ATTRIBUTE_NAME_MAX])
{
    snprintf(key_r, ATTRIBUTE_NAME_MAX, PAIR_ROUTE_PREFIX "%.*s", (int)domain.n, domain.p);
    return slice_str(key_r);
}

/* False if there is none, or it is void. */
static bool cached_get(struct store_view *v, struct slice domain, const struct ownership *o, struct pair_route *route_r)
{
    char key[ATTRIBUTE_NAME_MAX];
    struct reader in = {0};
    store_attribute_get(v, owner_cluster(), key_of(domain, key), &in.in);
    *route_r = (struct pair_route){.place = PAIR_REMOTE, .cluster = read_u64(&in)};
    route_r->epoch = read_u64(&in);
    return read_u64(&in) == o->epoch && !in.failed;
}

/* The operator can still take such a domain back. An owner that has removed it on purpose reports a current epoch. */
static bool may_be_lost(struct store_view *v, struct slice domain, const struct ownership *o)
{
    struct pair_route primary;
    return ownership_is_elsewhere(o) && (!cached_get(v, store_domain_primary(v, domain), o, &primary) ||
                                         (!primary.cluster && primary.epoch < o->epoch));
}

/* An alias of a purged copy has no record of its own, and is lost with its primary domain. */
static struct pair_route lost_alias_route(struct store_view *v, struct slice alias)
{
    struct key k;
    struct slice primary;
    if (!table_string(view_reader(v), TABLE_OWNERSHIP, key_domain_setting(&k, OWNERSHIP_ALIAS, alias), &primary))
        return (struct pair_route){0};
    const struct ownership o = store_ownership(v, primary);
    const bool is_lost = o.state == OWNERSHIP_AWAY && may_be_lost(v, primary, &o);
    return (struct pair_route){PAIR_REMOTE, is_lost ? o.peer : 0, o.epoch};
}

struct pair_route pair_route_find(struct store_view *v, struct slice domain)
{
    if (domain.n == 0 || domain.n > PAIR_DOMAIN_MAX)
        return (struct pair_route){0};
    const struct ownership o = store_ownership(v, domain);
    if (o.state == OWNERSHIP_RENEWING || (o.state != OWNERSHIP_ABSENT && !ownership_is_elsewhere(&o)))
        return (struct pair_route){PAIR_HERE, 0, o.epoch};
    struct pair_route route;
    bool is_moving = o.state == OWNERSHIP_INCOMING || o.state == OWNERSHIP_SWITCHED;
    if (!cached_get(v, domain, &o, &route) || is_moving || (!route.cluster && may_be_lost(v, domain, &o)))
        route = (struct pair_route){PAIR_REMOTE, o.state == OWNERSHIP_ABSENT ? 0 : o.peer, o.epoch};
    if (!route.cluster && store_ownership_in_use(v))
        route = lost_alias_route(v, domain);
    return is_paired(v, route.cluster) ? route : (struct pair_route){0};
}

void pair_route_put(struct arena *a, struct Merlion__AttributesSet *set, struct store_view *v, struct slice domain,
                    struct pair_route route)
{
    char key[ATTRIBUTE_NAME_MAX];
    uint8_t bytes[24];
    const struct ownership o = store_ownership(v, domain);
    put_le64(bytes, route.cluster);
    put_le64(bytes + 8, route.epoch);
    put_le64(bytes + 16, o.epoch);
    struct slice before, value = slice_make(bytes, route.cluster || ownership_is_elsewhere(&o) ? sizeof bytes : 0);
    store_attribute_get(v, owner_cluster(), key_of(domain, key), &before);
    if (!slice_eq(before, value))
        attribute_change_expect(a, attributes_command_add(a, set, owner_cluster(), slice_str(key), value), before);
}
