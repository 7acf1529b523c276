#include "node/operations/balancers/report.h"

#include "base/clock.h"
#include "node/frontend/listener/proxy_watch.h"
#include "node/operations/balancers/inventory.h"
#include "node/operations/readiness/listener_match.h"
#include "node/transport/domain/topology.h"

#include <stdio.h>
#include <stdlib.h>

enum { FRESH_MIN_MS = 5000, FREQUENT_MS = 1000 };

/* ---- this node's report ---- */

/* A load balancer is on loopback, and can use a listener there, only if the shared address is there too. */
static bool is_usable(const struct config *c, const char *address)
{
    return !domain_address_is_loopback(address) || (c->shared_address && domain_address_is_loopback(c->shared_address));
}

static json_t *ports_describe(const struct config *c, const struct ways_node *node)
{
    json_t *ports = json_object();
    for (const struct config_listener *l = c->listeners; l < c->listeners + c->listener_n; l++) {
        char port[6];
        const bool takes_mail = listener_duties(&l->listener) == DUTIES_WRITE;
        (void)snprintf(port, sizeof port, "%u", l->listener.port);
        if (c->clients && l->listener.proxy && is_usable(c, l->listener.address) && !json_object_get(ports, port))
            json_object_set_new(ports, port,
                                json_pack("{s:s, s:s, s:b}", "service", l->name, "address",
                                          listener_is_wildcard(&l->listener) ? "" : l->listener.address, "ready",
                                          takes_mail ? node->is_write_ready : node->is_read_ready));
    }
    return ports;
}

/* Of several listeners on one port, such as for IPv4 and IPv6, one must trust the address. */
static json_t *untrusted_describe(const struct config *c, json_t *ports, const char *address)
{
    json_t *untrusted = json_object();
    KEYS_EACH(port, ports) {
        bool is_trusted = false;
        for (const struct config_listener *l = c->listeners; l < c->listeners + c->listener_n; l++)
            is_trusted |= l->listener.port == strtol(port, NULL, 10) && listener_takes_header_from(l, address);
        if (!is_trusted)
            json_object_set_new(untrusted, port, json_true());
    }
    return untrusted;
}

static json_t *checkers_describe(const struct config *c, json_t *ports, struct proxy_watch *watch)
{
    struct balancer_list list;
    json_t *checkers = json_object();
    proxy_watch_balancers(watch, &list);
    for (unsigned i = 0; json_object_size(ports) > 0 && i < list.n; i++) {
        const struct health_checks *h = &list.checks[i];
        const int64_t span_ms = h->last_ms - h->first_ms, age_ms = clock_steady_ms() - h->last_ms;
        const int64_t interval_ms = h->count > 1 ? span_ms / (h->count - 1) : INT32_MAX;
        if (is_usable(c, list.addresses[i]))
            json_object_set_new(checkers, list.addresses[i],
                                json_pack("{s:b, s:b, s:b, s:o}", "fresh", age_ms < FRESH_MIN_MS + 4 * interval_ms,
                                          "steady", health_checks_are_steady(h), "frequent", interval_ms <= FREQUENT_MS,
                                          "untrusted", untrusted_describe(c, ports, list.addresses[i])));
    }
    return checkers;
}

bool way_is_proxied(const struct config *c)
{
    for (unsigned i = 0; c->clients && i < c->listener_n; i++)
        if (c->listeners[i].listener.proxy)
            return true;
    return false;
}

json_t *way_report_new(const struct config *c, const struct ways_node *node, struct proxy_watch *watch)
{
    json_t *ports = ports_describe(c, node), *checkers = checkers_describe(c, ports, watch);
    return json_pack("{s:s, s:s, s:b, s:b, s:b, s:o, s:o}", "name", c->name, "zone", c->zone ? c->zone : "",
                     "listening", node->is_listening, "proxied", way_is_proxied(c), "probes", node->probes_remotely,
                     "ports", ports, "checkers", checkers);
}

/* ---- the exchange ---- */

static bool has_report(void *arg, const struct store_member *m)
{
    struct way_reports *r = arg;
    bool has = m->instance == 0;
    for (unsigned i = 0; i < REPLICATION_MEMBERS_MAX; i++)
        has |= r->members[i].part.member == m->id;
    r->is_complete &= has;
    return has;
}

json_t *way_reports_exchange(struct way_reports *r, uint64_t id, json_t *own, struct store_view *v)
{
    struct buf text = {0};
    json_t *all = json_array();
    json_append(&text, own, JSON_COMPACT);
    replication_part_set(r->services->replication, PART_WAYS, buf_slice(&text));
    buf_close(&text);
    json_decref(r->members[0].json);
    r->members[0] = (struct way_report){.part.member = id, .json = own};
    for (unsigned i = 0; i < REPLICATION_MEMBERS_MAX; i++) {
        struct way_report *m = &r->members[i];
        if (i > 0 && replication_part_update(r->services->replication, i - 1, PART_WAYS, &m->part)) {
            json_decref(m->json);
            m->json = m->part.bytes ? json_loadb((const char *)m->part.bytes->p, m->part.bytes->n, 0, NULL) : NULL;
        }
        if (json_get_string(m->json, "name")) {
            json_object_set_new(m->json, "id", json_integer((json_int_t)m->part.member));
            json_object_set_new(m->json, "silent", json_boolean(i > 0 && !report_part_is_fresh(&m->part)));
            json_array_append(all, m->json);
        }
    }
    r->is_complete = true;
    store_member_each(v, has_report, r);
    return all;
}

void way_reports_close(struct way_reports *r)
{
    for (unsigned i = 0; i < REPLICATION_MEMBERS_MAX; i++) {
        json_decref(r->members[i].json);
        bytes_unref(&r->members[i].part.bytes);
    }
}
