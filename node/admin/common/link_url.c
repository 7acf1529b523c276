#include "node/admin/common/link_url.h"

#include "node/transport/domain/access.h"

#include <stdio.h>

enum { HTTPS_PORT = 443 };

static void origin_write(const char *host, uint16_t port, char origin_r[LINK_ORIGIN_SIZE])
{
    bool ipv6 = strchr(host, ':') != NULL;
    char suffix[8] = "";
    if (port != HTTPS_PORT)
        snprintf(suffix, sizeof suffix, ":%u", port);
    snprintf(origin_r, LINK_ORIGIN_SIZE, "https://%s%.253s%s%s", ipv6 ? "[" : "", host, ipv6 ? "]" : "", suffix);
}

/* No host name leads to such a listener. */
static bool is_loopback(const struct listener_config *l)
{
    return !l->proxy && (strncmp(l->address, "127.", strlen("127.")) == 0 || strcmp(l->address, "::1") == 0);
}

const char *link_account_origin(const struct config *c, const struct services *s, struct store_view *v,
                                char origin_r[LINK_ORIGIN_SIZE])
{
    struct mail_access a;
    bool configured = false;
    int rc = access_get(s, v, &a, &configured);
    for (unsigned i = 0; rc == 0 && !configured && i < c->listener_n; i++) {
        const struct listener_config *l = &c->listeners[i].listener;
        if (l->port == a.port[MAIL_HTTPS] && is_loopback(l))
            snprintf(a.host, sizeof a.host, "%s", l->address);
    }
    if (rc || a.port[MAIL_HTTPS] == 0)
        return "The public HTTPS address is unknown; set it with: mailctl settings set clients.server "
               "\"mail.example.org\". Append this path to it:";
    origin_write(a.host, a.port[MAIL_HTTPS], origin_r);
    return NULL;
}

const char *link_console_origin(const struct config *c, const struct services *s, struct store_view *v,
                                char origin_r[LINK_ORIGIN_SIZE])
{
    for (unsigned i = 0; i < c->listener_n; i++) {
        const struct listener_config *l = &c->listeners[i].listener;
        if (!l->admin || l->tls != LISTENER_TLS_IMPLICIT)
            continue;
        /* Browsers reach such a listener only through the load balancer. */
        if (l->proxy && l->port == s->access->port[MAIL_HTTPS])
            return link_account_origin(c, s, v, origin_r);
        if (l->proxy)
            return "The console is behind a proxy. Append this path to its address:";
        origin_write(listener_is_wildcard(l) ? c->hostname : l->address, l->port, origin_r);
        return NULL;
    }
    if (c->http_admin)
        return "Append this path to the address at which you reach the port in [http] listen:";
    return "This node serves no console. Set admin = yes on an HTTPS listener (see maild.conf(5)), and append this "
           "path "
           "to its address:";
}
