#include "node/operations/balancers/report.h"

#include "base/clock.h"
#include "node/frontend/listener/proxy_watch.h"
#include "node/operations/readiness/listener_match.h"
#include "node/transport/domain/topology.h"

#include <stdio.h>

enum { FRESH_MIN_MS = 5000, FREQUENT_MS = 1000 };

/* ---- this node's report ---- */

/* A load balancer cannot use a listener on loopback, unless the shared address is there too. */
static bool is_offered(const struct config *c, const struct listener_config *l)
{
    const bool is_shared_here = c->shared_address && domain_address_is_loopback(c->shared_address);
    return c->clients && l->proxy && (is_shared_here || !domain_address_is_loopback(l->address));
}

static json_t *ports_describe(const struct config *c, const struct ways_node *node)
{
    json_t *ports = json_object();
    for (const struct config_listener *l = c->listeners; l < c->listeners + c->listener_n; l++) {
        char port[6];
        const bool takes_mail = listener_duties(&l->listener) == DUTIES_WRITE;
        (void)snprintf(port, sizeof port, "%u", l->listener.port);
        if (is_offered(c, &l->listener) && !json_object_get(ports, port))
            json_object_set_new(ports, port,
                                json_pack("{s:s, s:s, s:b}", "service", l->name, "address",
                                          listener_is_wildcard(&l->listener) ? "" : l->listener.address, "ready",
                                          takes_mail ? node->is_write_ready : node->is_read_ready));
    }
    return ports;
}

/* Of several listeners on one port, such as for IPv4 and IPv6, one must trust the address. */
static json_t *untrusted_describe(const struct config *c, const json_t *ports, const char *address)
{
    json_t *untrusted = json_object();
    for (unsigned pass = 0; pass < 2; pass++)
        for (const struct config_listener *l = c->listeners; l < c->listeners + c->listener_n; l++) {
            char port[6];
            (void)snprintf(port, sizeof port, "%u", l->listener.port);
            if (pass == 0 && json_object_get(ports, port))
                json_object_set_new(untrusted, port, json_true());
            else if (listener_takes_header_from(l, address))
                json_object_del(untrusted, port);
        }
    return untrusted;
}

static json_t *checkers_describe(const struct config *c, const json_t *ports, struct proxy_watch *watch)
{
    struct balancer_list list;
    json_t *checkers = json_object();
    proxy_watch_balancers(watch, &list);
    for (unsigned i = 0; json_object_size(ports) > 0 && i < list.n; i++) {
        const struct health_checks *h = &list.checks[i];
        const int64_t span_ms = h->last_ms - h->first_ms, age_ms = clock_steady_ms() - h->last_ms;
        const int64_t interval_ms = h->count > 1 ? span_ms / (h->count - 1) : INT32_MAX;
        if (!domain_address_is_loopback(list.addresses[i]))
            json_object_set_new(checkers, list.addresses[i],
                                json_pack("{s:b, s:b, s:b, s:o}", "fresh", age_ms < FRESH_MIN_MS + 4 * interval_ms,
                                          "steady", health_checks_are_steady(h), "frequent", interval_ms <= FREQUENT_MS,
                                          "untrusted", untrusted_describe(c, ports, list.addresses[i])));
    }
    return checkers;
}

json_t *way_report_new(const struct config *c, const struct ways_node *node, struct proxy_watch *watch)
{
    json_t *ports = ports_describe(c, node), *checkers = checkers_describe(c, ports, watch);
    bool is_proxied = false;
    for (unsigned i = 0; i < c->listener_n; i++)
        is_proxied |= c->clients && c->listeners[i].listener.proxy;
    return json_pack("{s:s, s:b, s:b, s:b, s:o, s:o}", "name", c->name, "listening", node->is_listening, "proxied",
                     is_proxied, "probes", node->probes_remotely, "ports", ports, "checkers", checkers);
}

/* ---- the exchange ---- */

void way_reports_own_set(struct way_reports *r, uint64_t id, json_t *own)
{
    struct buf text = {0};
    json_append(&text, own, JSON_COMPACT);
    replication_part_set(r->services->replication, PART_WAYS, buf_slice(&text));
    buf_close(&text);
    json_decref(r->members[0].json);
    r->members[0] = (struct way_report){.part.member = id, .json = own};
    for (unsigned slot = 0; slot < REPLICATION_MEMBERS_MAX - 1; slot++) {
        struct way_report *m = &r->members[slot + 1];
        if (!replication_part_update(r->services->replication, slot, PART_WAYS, &m->part))
            continue;
        json_decref(m->json);
        m->json = m->part.bytes ? json_loadb((const char *)m->part.bytes->p, m->part.bytes->n, 0, NULL) : NULL;
    }
}

struct census {
    struct way_reports *reports;
    bool is_complete;
};

static bool member_count(void *arg, const struct store_member *m)
{
    struct census *c = arg;
    c->is_complete = m->instance == 0;
    for (unsigned i = 0; i < REPLICATION_MEMBERS_MAX; i++)
        c->is_complete |= c->reports->members[i].part.member == m->id;
    return c->is_complete;
}

json_t *way_reports_all(struct way_reports *r, struct store_view *v, bool *is_complete_r)
{
    struct census census = {r, true};
    json_t *all = json_array();
    for (struct way_report *m = r->members; m < r->members + REPLICATION_MEMBERS_MAX; m++) {
        const bool is_silent = m > r->members && !report_part_is_fresh(&m->part);
        if (json_get_string(m->json, "name")) {
            json_object_set_new(m->json, "silent", json_boolean(is_silent));
            json_array_append(all, m->json);
        }
    }
    store_member_each(v, member_count, &census);
    *is_complete_r = census.is_complete;
    return all;
}

uint64_t way_reports_member(const struct way_reports *r, const char *name)
{
    for (const struct way_report *m = r->members; m < r->members + REPLICATION_MEMBERS_MAX; m++)
        if (m->json && strcmp(json_get_text(m->json, "name"), name) == 0)
            return m->part.member;
    return 0;
}

void way_reports_close(struct way_reports *r)
{
    for (unsigned i = 0; i < REPLICATION_MEMBERS_MAX; i++) {
        json_decref(r->members[i].json);
        bytes_unref(&r->members[i].part.bytes);
    }
}
