#include "node/operations/readiness/shared_address.h"

#include "base/inside.h"

#include <stdio.h>

bool shared_address_is_held(const struct config *c)
{
    char first[64];
    if (!c->shared_address)
        return false;
    (void)snprintf(first, sizeof first, "%.*s", (int)strcspn(c->shared_address, " \t"), c->shared_address);
    return inside_machine(first);
}

/* HAProxy on this machine checks the node from the address of its listeners. */
static bool checks_itself(const struct config *c, const struct balancer_list *checkers)
{
    for (unsigned i = 0; i < c->listener_n; i++)
        for (unsigned k = 0; c->listeners[i].listener.proxy && k < checkers->n; k++)
            if (strcmp(c->listeners[i].listener.address, checkers->addresses[k]) == 0)
                return true;
    return false;
}

const char *shared_address_fault(const struct node_configs *all, const struct balancer_list *checkers)
{
    const struct node_config *own = &all->nodes[0];
    unsigned holders = 0;
    bool all_report = true;
    if (!own->config->shared_address || !(own->results.serves & DUTIES_CLIENTS))
        return NULL;
    if (!checks_itself(own->config, checkers))
        return "its load balancer is not running, so it cannot take the shared address. See: systemctl status "
               "merlion-balancer";
    for (const struct node_config *n = all->nodes; n < all->nodes + all->n; n++) {
        if (!n->config->shared_address || strcmp(n->config->shared_address, own->config->shared_address) != 0)
            continue;
        holders += n->results.holds_address;
        all_report = all_report && n->results.serves; /* a machine keeps the address while its maild restarts */
    }
    if (holders > 1 && own->results.holds_address)
        return "it has the shared address, and so does another node. Let VRRP (IP protocol 112) pass between them";
    if (holders == 0 && all_report)
        return "no node has the shared address, so clients cannot connect. See: journalctl -u keepalived";
    return NULL;
}
