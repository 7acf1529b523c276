#include "node/operations/balancers/report.h"

#include "base/clock.h"
#include "node/core/cluster/questions.h"
#include "node/core/cluster/tell.h"
#include "node/frontend/listener/proxy_watch.h"
#include "node/operations/readiness/listener_match.h"
#include "node/transport/domain/topology.h"

#include <stdio.h>

enum { REPORT_MS = 1000, REPORT_VALID_MS = 3000 };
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

static void member_clear(struct member_report *m)
{
    json_decref(m->json);
    *m = (struct member_report){0};
}

void way_reports_own_set(struct way_reports *r, uint64_t id, json_t *own)
{
    const int64_t now = clock_steady_ms();
    struct buf message = {0};
    buf_put_u8(&message, TELL_WAYS);
    json_append(&message, own, JSON_COMPACT);
    const uint64_t checksum = checksum64(buf_slice(&message));
    if (checksum != r->members[0].checksum || now >= r->due_ms) {
        r->due_ms = clock_beat_ms(now, REPORT_MS);
        replication_tell(r->services->replication, 0, buf_slice(&message));
    }
    member_clear(&r->members[0]);
    r->members[0] = (struct member_report){id, own, checksum, INT64_MAX};
    buf_close(&message);
}

static struct member_report *member_find(struct way_reports *r, uint64_t id)
{
    for (struct member_report *m = r->members + 1; m < r->members + REPLICATION_MEMBERS_MAX; m++)
        if (m->id == id)
            return m;
    return NULL;
}

static void arrived(void *reports, const struct told *t)
{
    struct member_report *m = member_find(reports, t->member);
    const uint64_t checksum = checksum64(t->bytes);
    m = m ? m : member_find(reports, 0);
    if (m && m->checksum != checksum) {
        member_clear(m);
        *m = (struct member_report){t->member, json_loadb((const char *)t->bytes.p, t->bytes.n, 0, NULL), checksum, 0};
    }
    if (m)
        m->until_ms = clock_steady_ms() + REPORT_VALID_MS;
}

void way_reports_told(struct way_reports *r, uint64_t member, struct slice bytes)
{
    told_post(r->home, (struct told){.run = arrived, .arg = r, .member = member, .bytes = bytes});
}

struct census {
    struct way_reports *reports;
    bool is_complete;
};

static bool member_count(void *arg, const struct store_member *m)
{
    struct census *c = arg;
    c->is_complete = m->instance == 0 || m->id == c->reports->members[0].id || member_find(c->reports, m->id);
    return c->is_complete;
}

json_t *way_reports_all(struct way_reports *r, struct store_view *v, bool *is_complete_r)
{
    struct store_member record;
    struct census census = {r, true};
    json_t *all = json_array();
    for (struct member_report *m = r->members; m < r->members + REPLICATION_MEMBERS_MAX; m++) {
        const bool is_silent = clock_steady_ms() >= m->until_ms;
        if (m->id && is_silent && store_member_get(v, m->id, &record) != 0)
            member_clear(m);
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
    for (const struct member_report *m = r->members; m < r->members + REPLICATION_MEMBERS_MAX; m++)
        if (m->id && strcmp(json_get_text(m->json, "name"), name) == 0)
            return m->id;
    return 0;
}

void way_reports_close(struct way_reports *r)
{
    for (unsigned i = 0; i < REPLICATION_MEMBERS_MAX; i++)
        member_clear(&r->members[i]);
}
