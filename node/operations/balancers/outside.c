#include "node/operations/balancers/outside.h"

#include "base/clock.h"
#include "base/inside.h"
#include "base/mem.h"
#include "io/resolver.h"
#include "node/operations/balancers/inventory.h"
#include "node/transport/domain/topology.h"

#include <errno.h>
#include <unistd.h>

constexpr unsigned FAILURES_MIN = 3;
constexpr int64_t MARGIN_MS = 2000; /* a cause that all share reaches them within this time */

/* ---- routes ---- */

enum route {
    ROUTE_MISSING,
    ROUTE_UNKNOWN,
    ROUTE_SHARED,
    ROUTE_FOUND
}; /* shared: it is there only with the shared address */

/* Connects a UDP socket to a documentation address (RFC 5737, 9637), as netlink is forbidden. source: nullptr leaves it to the kernel.
 * Other errors than these may come from a route that discards just such addresses. */
static enum route route_find(const struct config *c, bool is_six, const char *source)
{
    union resolver_address to, from;
    socklen_t size = sizeof from;
    char chosen[INET6_ADDRSTRLEN];
    ENSURE(resolver_address_parse(is_six ? "3fff::1" : "203.0.113.254", &to));
    to = resolver_address_with_port(to, 9);
    const int fd = socket(to.any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    const bool is_bound = fd >= 0 && (!source || (resolver_address_parse(source, &from) && !bind(fd, &from.any, size)));
    const bool is_found = is_bound && !connect(fd, &to.any, size) && !getsockname(fd, &from.any, &size);
    const bool is_missing = !is_found && (errno == ENETUNREACH || errno == EAFNOSUPPORT || errno == EADDRNOTAVAIL);
    if (fd >= 0)
        close(fd);
    if (!is_found)
        return is_missing ? ROUTE_MISSING : ROUTE_UNKNOWN;
    resolver_address_text(&from, chosen);
    for (struct slice rest = slice_str(c->shared_address ? c->shared_address : ""); !source && rest.n > 0;)
        if (slice_eq(slice_word(&rest), slice_str(chosen)))
            return ROUTE_SHARED;
    return ROUTE_FOUND;
}

/* With policy routing, only a listener's address may have a route. */
static enum route own_route_find(const struct config *c, bool is_six)
{
    const enum route route = route_find(c, is_six, nullptr);
    for (unsigned i = 0; route != ROUTE_FOUND && i < c->listener_n; i++) {
        const struct listener_config *l = &c->listeners[i].listener;
        if (!listener_is_wildcard(l) && !strchr(l->address, ':') != is_six && !domain_address_is_loopback(l->address) &&
            route_find(c, is_six, l->address) == ROUTE_FOUND)
            return ROUTE_FOUND;
    }
    return route;
}

/* The kernel answers only for an address that the machine has. */
static bool has_reply_routes(const struct config *c)
{
    bool has_all = true;
    for (struct slice rest = slice_str(c->shared_address), word; (word = slice_word(&rest)).n > 0;) {
        char *shared = mem_strndup(word);
        const bool is_six = strchr(shared, ':');
        has_all &= !inside_machine(shared) || route_find(c, is_six, shared) != ROUTE_MISSING ||
                   own_route_find(c, is_six) == ROUTE_MISSING;
        mem_free(shared);
    }
    return has_all;
}

void outside_test(const struct config *c, int64_t clock_ms, struct reaches *own_r)
{
    const int64_t now = clock_steady_ms();
    own_r->n = 0;
    if (!c->clients && !c->queue_deliveries)
        return;
    for (unsigned is_six = 0; is_six < 2; is_six++) {
        const enum route route = own_route_find(c, is_six);
        if (route == ROUTE_MISSING || route == ROUTE_FOUND)
            reach_note(is_six ? OUTSIDE_IPV6 : OUTSIDE_IPV4, route == ROUTE_FOUND, now);
    }
    if (c->shared_address)
        reach_note(OUTSIDE_SHARED, has_reply_routes(c), now);
    reaches_get(own_r);
    for (struct reach *r = own_r->list; r < own_r->list + own_r->n; r++) {
        r->failing_ms += clock_ms - now;
        r->last_ms += clock_ms - now;
    }
}

json_t *outside_describe(const struct reaches *own)
{
    json_t *outside = json_object();
    for (const struct reach *r = own->list; r < own->list + own->n; r++)
        if (!r->failures)
            json_object_set_new(outside, r->name, json_integer(r->last_ms));
    return outside;
}

/* ---- the comparison ---- */

/* The other node must have succeeded between two failures of this one, or the destination may have been down for both. Another site
 * has another uplink, so it shows only that something which has worked here should still work. */
static bool is_ahead(const json_t *other, const json_t *own, const struct reach *r, bool was_cut_off)
{
    const json_t *outside = json_object_get(other, "outside");
    const int64_t ms = json_get_int(outside, r->name);
    const bool is_near =
        json_member_is(other, "zone", json_get_text(own, "zone")) || inventory_share_address(other, own);
    const bool has_route = json_object_get(outside, OUTSIDE_IPV4) || json_object_get(outside, OUTSIDE_IPV6);
    return ms && has_route && !json_get_bool(other, "silent") && (is_near || r->has_succeeded) &&
           (was_cut_off || (ms > r->failing_ms + MARGIN_MS && ms < r->last_ms));
}

const char *outside_judge(const struct reaches *own, const json_t *reports, const char *before)
{
    const json_t *report = json_array_get(reports, 0);
    const bool needs_six = strchr(json_get_text(json_object_get(report, "balancer"), "group"), ':') ||
                           !json_at(report, "outside", OUTSIDE_IPV4);
    for (const struct reach *r = own->list; r < own->list + own->n; r++) {
        if (r->failures < FAILURES_MIN || (!needs_six && strcmp(r->name, OUTSIDE_IPV6) == 0))
            continue;
        ELEMENTS_EACH(other, reports)
            if (is_ahead(other, report, r, strcmp(before, r->name) == 0))
                return r->name;
    }
    return "";
}
