/* Questions about the configured listeners as a whole. */
#include "node/core/config/config.h"

#include "base/inside.h"

static bool is_loopback(const char *address)
{
    struct inside_address a;
    return inside_parse(address, &a) && inside_loopback(&a);
}

bool config_smtp_is_proxied(const struct config *c)
{
    const struct listener_config *chosen = NULL;
    for (unsigned i = 0; i < c->listener_n; i++) {
        const struct listener_config *l = &c->listeners[i].listener;
        bool is_better = !chosen || (l->port == 25 && (chosen->port != 25 || is_loopback(chosen->address)));
        if (l->protocol == LISTENER_RELAY && is_better)
            chosen = l;
    }
    return chosen && chosen->proxy;
}

bool config_has_legacy_listener(const struct config *c)
{
    for (unsigned i = 0; i < c->listener_n; i++)
        if (c->listeners[i].listener.tls_legacy && c->listeners[i].listener.tls != LISTENER_TLS_NONE)
            return true;
    return false;
}
