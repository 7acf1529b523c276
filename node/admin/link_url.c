#include "node/admin/link_url.h"

#include "node/domain/access.h"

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

const char *link_account_origin(const struct services *s, struct store_view *v, char origin_r[LINK_ORIGIN_SIZE])
{
    struct mail_access a;
    if (access_get(s, v, &a, NULL) || a.port[MAIL_HTTPS] == 0)
        return "The public HTTPS address is unknown; set it with: mailctl settings set clients.server "
               "\"mail.example.org\". Append this path to it:";
    origin_write(a.host, a.port[MAIL_HTTPS], origin_r);
    return NULL;
}

const char *link_console_origin(const struct config *c, const struct services *s, struct store_view *v,
                                char origin_r[LINK_ORIGIN_SIZE])
{
    (void)c;
    return link_account_origin(s, v, origin_r);
}
