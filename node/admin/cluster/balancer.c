/* What a load balancer must know about the cluster. mailctl makes the configuration files of it (ctl/balancer.h). Main thread. */
#include "node/admin/cluster/balancer.h"

#include "node/core/settings/settings.h"
#include "node/operations/balancers/view.h"
#include "node/operations/balancers/report.h"
#include "node/operations/readiness/readiness.h"
#include "node/transport/domain/topology.h"

struct survey {
    struct node_configs all;
    const struct config *model; /* has the services; also stands for members whose configuration is unknown */
    const json_t *view;         /* view.h */
    json_t *nodes;
};

static void survey_init(const struct admin_call *c, struct survey *s)
{
    *s = (struct survey){.all = readiness_configs(c->host->readiness)};
    for (unsigned i = 0; !s->model && i < s->all.n; i++)
        if (way_is_proxied(s->all.nodes[i].config))
            s->model = s->all.nodes[i].config;
}

static bool is_loopback(const char *address)
{
    return strcmp(address, "localhost") == 0 || domain_address_is_loopback(address);
}

/* host: of the member's peer address. A listener on loopback is left out, unless the whole cluster is there. */
static void endpoint_add(json_t *endpoints, const char *service, const struct listener_config *l, const char *host,
                         bool is_own)
{
    bool is_specific = is_own && !listener_is_wildcard(l);
    if (!is_loopback(l->address) || is_loopback(host))
        json_object_set_new(endpoints, service,
                            json_pack("{s:s, s:i}", "address", is_specific ? l->address : host, "port", l->port));
}

/* Fills in "listeners", by service, and "health". own: NULL if it is unknown. */
static void endpoints_add(const struct survey *s, const struct config *own, const char *host, json_t *row)
{
    const struct config *c = own ? own : s->model;
    struct listener_config health;
    json_t *listeners = json_object();
    for (unsigned i = 0; i < s->model->listener_n; i++) {
        const struct config_listener *service = &s->model->listeners[i], *l = listener_counterpart(c, service);
        if (service->listener.proxy && l && l->listener.proxy)
            endpoint_add(listeners, service->name, &l->listener, host, own != NULL);
    }
    const char *address = json_get_text(json_object_iter_value(json_object_iter(listeners)), "address");
    json_object_set_new(row, "address", json_string(*address ? address : host));
    if (c->http_listen && listener_address_parse(slice_str(c->http_listen), &health) == 0)
        endpoint_add(row, "health", &health, json_get_text(row, "address"), own != NULL);
    json_object_set_new(row, "listeners", listeners);
}

static bool member_add(void *arg, const struct store_member *m)
{
    struct survey *s = arg;
    const struct node_config *n = NULL;
    for (unsigned i = 0; i < s->all.n; i++)
        n = slice_eq(m->name, slice_str(s->all.nodes[i].config->name)) ? &s->all.nodes[i] : n;
    if (n && !n->config->clients)
        return true;
    const struct config *own = n ? n->config : NULL;
    char *address = mem_strndup(m->address), host[RESOLVER_HOST_SIZE];
    uint16_t port;
    const bool has_port = resolver_split(address, host, &port);
    json_t *row = json_pack("{s:o, s:s, s:b, s:b, s:s, s:O?}", "name", admin_text(m->name), "zone",
                            own && own->zone ? own->zone : "", "self", n == s->all.nodes, "known", n != NULL,
                            "shared_address", own && own->shared_address ? own->shared_address : "", "holds",
                            json_object_get(own ? balancer_find(s->view, own->name) : NULL, "holds"));
    endpoints_add(s, own, has_port ? host : address, row);
    json_array_append_new(s->nodes, row);
    mem_free(address);
    return true;
}

static void balancer_status(struct admin_call *c)
{
    struct survey s;
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    survey_init(c, &s);
    if (!s.model) {
        admin_fail(c, ERR_NOTFOUND, "see /usr/share/doc/merlion/guide/load-balancers.md#add-a-load-balancer-later",
                   "the nodes expect no load balancer: no listener has proxy_protocol");
        return;
    }
    json_t *services = json_array();
    for (const struct config_listener *l = s.model->listeners; l < s.model->listeners + s.model->listener_n; l++)
        if (l->listener.proxy)
            json_array_append_new(services,
                                  json_pack("{s:s, s:s, s:i, s:b}", "name", l->name, "protocol",
                                            listener_protocol_name(l->listener.protocol), "port", l->listener.port,
                                            "takes_mail", listener_duties(&l->listener) == DUTIES_WRITE));
    s.nodes = json_array();
    s.view = ways_view(c->host->services->ways);
    store_member_each(v, member_add, &s);
    json_t *data = json_pack("{s:o, s:o}", "services", services, "nodes", s.nodes);
    const int failing = (int)elements_count(s.view, "state", WAY_FAILS); /* each has the state of its worst way in */
    if (strcmp(c->request.verb->name, "balancer status") == 0) /* merlion-balancer.service keeps asking for the rest */
        json_object_update_new(data, json_pack("{s:o*, s:i}", "balancers", json_deep_copy(s.view), "failing", failing));
    else
        json_object_set_new(data, "read_only", json_boolean(!setting_equals(v, SETTING_QUORUM_LOSS_READ, "off")));
    admin_ok(c, data);
}

void balancer_note(const struct admin_call *c, json_t *data)
{
    struct survey s;
    survey_init(c, &s);
    if (s.model && !s.model->shared_address)
        admin_note(data, json_string("Unless the nodes' IP addresses stay the same, the load balancers' configuration "
                                     "is now out of date. Print a new one: mailctl balancer config haproxy"));
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define ENDPOINT "{address, port:int}"

ADMIN_OPERATION(balancer_status, 135, balancer_status,
    .name = "balancer status",
    .barrier = BARRIER_IF_POSSIBLE,
    .looks = true,
    .summary = "Show the load balancers, and whether each way in works",
    .about = "The first table lists the nodes behind the load balancers. SHARED ADDRESS is that of a node that runs a load "
             "balancer itself, and HAS IT shows where that address is now.\n\n"
             "The second has the ways in: each load balancer, address and port, standbys included. A way `works` only if another "
             "node, the WITNESS, has just reached it. Otherwise it `fails` or is `not-tested`, and the cause and the fix follow. "
             "The exit status is 1 if a way fails. `mailctl cluster drill` proves what these tests cannot.\n\n"
             "With --json, the result also has each node's ports, for configuring another kind of load balancer.",
    .manual = "guide/load-balancers.md",
    .examples = "mailctl balancer status\n",
    .rows = "nodes",
    .columns = {{"name", "NODE", ADMIN_TEXT}, {"zone", "ZONE", ADMIN_TEXT}, {"address", "ADDRESS", ADMIN_TEXT},
                {"shared_address", "SHARED ADDRESS", ADMIN_TEXT}, {"holds", "HAS IT", ADMIN_TEXT}},
    .fails_if = "failing",
    .route = {"GET", "/balancers",
              "{failing:int, services:[{name, protocol, port:int, takes_mail:bool}], nodes:[{name, zone, self:bool, known:bool, shared_address, "
              "holds:bool|null, address, health?:" ENDPOINT ", listeners:{*:" ENDPOINT "}}], balancers:[{name, kind, address, "
              "shared_address, state, holds:bool|null, keepalived, uses:[string], unused:[string], cut_off:bool, blocked_port:int|null, cause, fix, ways:[{address, "
              "family, port:int, service, state, witness:string|null, age_ms:int|null, cause, fix, only_shared?:bool, only_node?}]}]}"},
    .access = {.roles = AUDITOR})

ADMIN_OPERATION(balancer_config, 136, balancer_status,
    .name = "balancer config",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "Print the configuration of HAProxy or keepalived",
    .about = "The HAProxy configuration has every member that serves clients, also invited ones, and every listener that "
             "expects the PROXY protocol. Print it again after you add, remove or move a node. Your own lines in "
             "/etc/merlion/haproxy-local.cfg are merged into it.\n\n"
             "keepalived gives two or more load balancers in one network a shared address. It needs --shared-address, "
             "--interface and --balancers, and each machine gets a file of its own.\n\n"
             "To run both on the nodes, use `merlion-setup --shared-address` instead, which keeps the files up to date.",
    .manual = "guide/load-balancers.md",
    .examples = "mailctl balancer config haproxy >haproxy.cfg\nmailctl balancer config haproxy --zone sg1\n"
                "mailctl balancer config keepalived --shared-address 192.0.2.10 --interface eth0 --balancers 192.0.2.8 192.0.2.9\n",
    .args = {{"program", ADMIN_STRING, REQUIRED, .choices = "haproxy keepalived", .help = "whose configuration to print"},
             {"zone", ADMIN_STRING,
              .help = "for the load balancer of this zone: other zones' nodes are used only while none of its own is ready"},
             {"shared_address", ADMIN_LIST, .variadic = true,
              .help = "the addresses to which clients connect (default for haproxy: all IPv4 addresses of its machine)"},
             {"interface", ADMIN_STRING, .help = "for keepalived: the network interface that gets the shared address"},
             {"balancers", ADMIN_LIST, .variadic = true,
              .help = "the load balancers' own addresses. For keepalived, start with the one that gets this file. HAProxy with "
                      "--shared-address listens on them too, so that the nodes can test a standby"},
             {"on_node", ADMIN_BOOL, .help = "for this node's own load balancer; merlion-balancer.service uses it"}},
    .columns = {{"config", "CONFIGURATION", ADMIN_TEXT}},
    .access = {.flags = RULE_LOCAL})
