/* What a firewall must know about this node. mailctl makes the rules of it (ctl/firewall.h). Main loop. */
#include "base/split.h"
#include "io/resolver.h"
#include "node/admin/admin.h"
#include "node/pairing/record.h"
#include "node/transport/domain/topology.h"

#include <arpa/inet.h>

static void hosts_add(json_t *hosts, struct slice addresses)
{
    while (addresses.n) {
        AUTO_FREE char *address = mem_strndup(split_next(&addresses, ','));
        char host[RESOLVER_HOST_SIZE];
        if (resolver_split(address, host, &(uint16_t){0}))
            json_array_append_new(hosts, admin_text(slice_str(host)));
    }
}

static bool member_add(void *arg, const struct store_member *m)
{
    hosts_add(arg, m->address);
    return true;
}

static void networks_add(json_t *networks, const struct listener_config *l)
{
    for (const struct network *n = l->trusted; n < l->trusted + l->trusted_n; n++) {
        struct in6_addr address;
        char text[INET6_ADDRSTRLEN];
        memcpy(&address, n->address, sizeof address);
        const bool is_four = IN6_IS_ADDR_V4MAPPED(&address) && n->bits >= 96;
        (void)inet_ntop(is_four ? AF_INET : AF_INET6, n->address + (is_four ? 12 : 0), text, sizeof text);
        json_array_append_new(networks, json_sprintf("%s/%u", text, n->bits - (is_four ? 96 : 0)));
    }
}

static void port_add(json_t *result, const char *open_to, unsigned port)
{
    json_array_append_new(json_object_get(json_object_get(result, "ports"), open_to), json_integer(port));
}

/* With a shared address, HAProxy on this machine takes the same port for everyone. */
static void listener_add(json_t *result, const struct config *config, const struct listener_config *l)
{
    if (domain_address_is_loopback(l->address))
        return;
    if (l->proxy && !config->shared_address) {
        networks_add(json_object_get(result, "balancers"), l);
        port_add(result, "balancers", l->port);
    } else {
        port_add(result, !l->proxy && (l->protocol == LISTENER_LMTP || l->admin) ? "chosen" : "everyone", l->port);
    }
}

static void node_firewall(struct admin_call *c)
{
    const struct config *config = c->host->config;
    struct listener_config health;
    char host[RESOLVER_HOST_SIZE];
    uint16_t peer_port = 0;
    struct pair_record pairs[PAIR_PEERS_MAX];
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    (void)resolver_split(config->peer_listen, host, &peer_port);
    json_t *result = json_pack("{s:[], s:[], s:[], s:b, s:{s:[], s:[], s:[ii], s:[i], s:[]}}", "members", "paired",
                               "balancers", "vrrp", config->shared_address != NULL, "ports", "everyone", "balancers",
                               "members", peer_port, peer_port + 1, "paired", peer_port, "chosen");
    store_member_each(v, member_add, json_object_get(result, "members"));
    for (unsigned i = 0, n = pair_records(v, PAIR_PEER_PREFIX, pairs); i < n; i++)
        hosts_add(json_object_get(result, "paired"), pairs[i].addresses);
    for (size_t i = 0; config->clients && i < config->listener_n; i++)
        listener_add(result, config, &config->listeners[i].listener);
    if (config->http_listen && listener_address_parse(slice_str(config->http_listen), &health) == 0 &&
        !domain_address_is_loopback(health.address)) {
        port_add(result, "balancers", health.port);
        port_add(result, "chosen", health.port);
    }
    admin_ok(c, result);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(node_firewall, 1640, node_firewall,
    .name = "node firewall",
    .barrier = BARRIER_IF_POSSIBLE,
    .looks = true,
    .summary = "Print the nftables rules that this node needs",
    .about = "The rules admit clients, the members (invited ones too), the load balancers and paired clusters. They belong in the "
             "input chain of a firewall that denies by default, and that admits loopback, ICMP and established connections. "
             "Nothing is applied. Print them again on each node after `mailctl node add`; a new machine can begin with a member's.\n\n"
             "Host names are resolved now. A node that connects from another address than that of its name needs a rule of your own.",
    .manual = "guide/installation.md",
    .examples = "mailctl node firewall >firewall.new && mv firewall.new /etc/merlion/firewall.nft\n",
    .columns = {{"rules", "RULES", ADMIN_TEXT}},
    .access = {.flags = RULE_LOCAL})
