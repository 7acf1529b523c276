#include "node/operations/balancers/report.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/hash.h"
#include "base/inside.h"
#include "base/split.h"
#include "node/frontend/listener/proxy_watch.h"
#include "node/operations/balancers/view.h"
#include "node/operations/readiness/drift.h"
#include "node/transport/domain/topology.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    FRESH_MIN_MS = 5000,
    FREQUENT_MS = 1000,
    SILENT_MS = 30000, /* a round of merlion-balancer.service waits up to 15 s for maild */
    FAILURES_MIN = 3,  /* to reach the outside */
    MARGIN_MS = 2000,  /* a cause that all nodes share reaches them within this time */
    FAULT_MS = 10000,  /* keepalived passes through its fault state when it starts */
};

/* ---- the local load balancer ---- */

/* The load balancer on this node's machine, as merlion-balancer.service (deploy/balancer) describes it in a file.
 *
 *   instance ID                changes when the service restarts
 *   keepalived STATE           MASTER, BACKUP, FAULT, STOP, STARTING or UNKNOWN
 *   own SHARED ADDRESS         HAProxy also listens on this address of the machine, in the family of a shared one
 *   unusable SHARED            the machine has no route in that family
 *   local-rejected             HAProxy rejects the operator's own lines
 *   beat SECONDS               the last line; it changes every few seconds */
#define STATE_PATH "/run/merlion-balancer/state"

/* What follows these words on their line. p is NULL if there is no such line. */
static struct slice line_find(const char *text, const char *first, const char *second)
{
    for (struct slice rest = slice_str(text); rest.n > 0;) {
        struct slice line = split_next(&rest, '\n');
        if (slice_eq(slice_word(&line), slice_str(first)) &&
            (!second || slice_eq(slice_word(&line), slice_str(second))))
            return line.n > 0 ? slice_trim(line) : SLICE_LITERAL("");
    }
    return (struct slice){0};
}

static bool keepalived_is(const struct local_balancer *b, const char *state)
{
    return line_find(b->text, "keepalived", state).p != NULL;
}

/* Reads the file. is_excused: keepalived is expected to be in its fault state. */
static void state_read(struct local_balancer *b, bool is_excused)
{
    const int64_t now = clock_steady_ms();
    char text[sizeof b->text] = "";
    (void)file_read_start(AT_FDCWD, STATE_PATH, text, sizeof text - 1);
    if (line_find(text, "beat", NULL).n > 0 && checksum64(slice_str(text)) != b->checksum) {
        const uint64_t instance = checksum64(line_find(text, "instance", NULL));
        memcpy(b->text, text, sizeof text);
        b->checksum = checksum64(slice_str(text));
        if (instance != b->instance)
            json_object_clear(b->failed);
        b->instance = instance;
        b->changed_ms = now;
    } else if (now - b->changed_ms > SILENT_MS) {
        b->text[0] = 0;
    }
    if (is_excused || !b->sound_ms || !(keepalived_is(b, "FAULT") || keepalived_is(b, "STOP")))
        b->sound_ms = now;
}

static const char *keepalived_state(const struct local_balancer *b)
{
    if (!b->text[0] || keepalived_is(b, "UNKNOWN"))
        return "unknown";
    if (keepalived_is(b, "MASTER") || keepalived_is(b, "BACKUP"))
        return keepalived_is(b, "MASTER") ? "master" : "backup";
    if (b->stands_aside && keepalived_is(b, "FAULT"))
        return "aside";
    if (clock_steady_ms() - b->sound_ms < FAULT_MS)
        return "starting";
    return keepalived_is(b, "FAULT") ? "fault" : "stopped";
}

/* It connects from the listeners' address, and from any other one of this machine from which health checks arrive. */
static json_t *sources_describe(json_t *ports, const json_t *reports)
{
    json_t *sources = json_pack("{s:b}", json_get_text(json_object_get(ports, json_first_key(ports)), "address"), true);
    ELEMENTS_EACH(report, reports)
        KEYS_EACH(address, json_object_get(report, "checkers"))
            if (!json_object_get(sources, address) && inside_machine(address))
                json_object_set_new(sources, address, json_true());
    return sources;
}

/* Takes the reference to `sources`. */
static json_t *balancer_describe(const struct local_balancer *b, const struct config *c, json_t *sources)
{
    json_t *addresses = json_object();
    for (struct slice rest = slice_str(c->shared_address), word; (word = slice_word(&rest)).n > 0;) {
        char *shared = mem_strndup(word);
        const struct slice own = line_find(b->text, "own", shared);
        json_object_set_new(addresses, shared,
                            json_pack("{s:b, s:b, s:o*, s:o*}", "holds", inside_machine(shared), "unusable",
                                      line_find(b->text, "unusable", shared).p != NULL, "own",
                                      own.n ? json_of_slice(own) : NULL, "failed",
                                      json_copy(json_object_get(b->failed, shared))));
        mem_free(shared);
    }
    return json_pack("{s:s, s:s, s:b, s:b, s:o, s:o}", "group", c->shared_address, "keepalived", keepalived_state(b),
                     "aside", b->stands_aside, "local_rejected", line_find(b->text, "local-rejected", NULL).p != NULL,
                     "addresses", addresses, "sources", sources);
}

/* It is beside the admin socket, the one directory in /run that maild may write. */
bool local_balancer_crash_order(const struct config *c, bool is_given)
{
    char path[PATH_MAX];
    const char *slash = strrchr(c->admin_socket, '/');
    (void)snprintf(path, sizeof path, "%.*sdrill-crash", slash ? (int)(slash + 1 - c->admin_socket) : 0,
                   c->admin_socket);
    if (!is_given)
        return unlink(path) == 0;
    const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    return fd >= 0 && close(fd) == 0;
}

/* ---- the outside ---- */

/* Whether a node can reach the outside (docs/reference/self-tests.md). All members share one network, so none can witness that for
 * another. They compare their routes, and their connections to what the operator has configured. */

/* Shared: it is there only with the shared address. */
enum route { ROUTE_MISSING, ROUTE_UNKNOWN, ROUTE_SHARED, ROUTE_FOUND };

/* Connects a UDP socket to a documentation address (RFC 5737, 9637), as netlink is forbidden. source: nullptr leaves it to the kernel.
 * Other errors than these may come from a route that discards just such addresses. */
static enum route route_find(const struct config *c, bool is_six, const char *source)
{
    union resolver_address to, from;
    socklen_t size = sizeof from;
    char chosen[INET6_ADDRSTRLEN], shared[RESOLVER_HOST_SIZE];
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
    for (struct slice rest = slice_str(c->shared_address ? c->shared_address : ""), word;
         !source && (word = slice_word(&rest)).n > 0;)
        if (inventory_address_next(&word, shared) && strcmp(shared, chosen) == 0)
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

/* Asks the kernel for the routes, which sends no packet. *own_r gets all results with the cluster's times; a node that neither serves
 * clients nor sends mail has none. Returns a new "outside" of its report. */
static json_t *outside_test(const struct config *c, int64_t clock_ms, struct reaches *own_r)
{
    const int64_t now = clock_steady_ms();
    json_t *outside = json_object();
    own_r->n = 0;
    if (!c->clients && !c->queue_deliveries)
        return outside;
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
        if (!r->failures)
            json_object_set_new(outside, r->name, json_integer(r->last_ms));
    }
    return outside;
}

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

static json_t *report_new(struct way_reports *r, const json_t *view, bool is_settled)
{
    const struct config *c = r->config;
    struct reaches reaches;
    json_t *outside = outside_test(c, replication_clock_ms(r->services->replication), &reaches);
    (void)snprintf(r->cut_off, sizeof r->cut_off, "%s", outside_judge(&reaches, r->all, r->cut_off));
    json_t *ports = ports_describe(c, &r->node), *balancer = NULL;
    if (c->shared_address && json_object_size(ports) > 0) {
        state_read(r->local, r->local->stands_aside || !balancer_has_ready_node(balancer_find(view, c->name)));
        balancer = balancer_describe(r->local, c, sources_describe(ports, r->all));
    }
    return json_pack("{s:s, s:s, s:b, s:b, s:b, s:o, s:o, s:b, s:o, s:o?, s:o, s:o*}", "name", c->name, "zone",
                     c->zone ? c->zone : "", "listening", r->node.is_listening, "proxied", way_is_proxied(c), "probes",
                     r->node.probes_remotely, "ports", ports, "checkers", checkers_describe(c, ports, r->watch),
                     "settled", is_settled, "outside", outside, "cut_off", json_string(r->cut_off), "knocks",
                     knocks_results(r->knocks), "balancer", balancer);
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

void way_reports_exchange(struct way_reports *r, uint64_t id, const json_t *view, bool is_settled, struct store_view *v)
{
    struct buf text = {0};
    json_t *own = report_new(r, view, is_settled);
    json_array_clear(r->all);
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
            json_array_append(r->all, m->json);
        }
    }
    r->is_complete = true;
    store_member_each(v, has_report, r);
}

void way_reports_close(struct way_reports *r)
{
    for (unsigned i = 0; i < REPLICATION_MEMBERS_MAX; i++) {
        json_decref(r->members[i].json);
        bytes_unref(&r->members[i].part.bytes);
    }
    json_decref(r->all);
}
