/* How much a network of strangers may do in an hour, over the whole cluster: a /24 in IPv4, a /64 in IPv6, as whoever rents servers, or has
 * taken over some, mostly has neighbours. A million of them cost no more memory than one (node/core/cluster/debts.h). */
#include "node/transport/inbound/checks/internal.h"

#include "base/clock.h"
#include "node/core/runtime/client.h"
#include "node/core/cluster/debts.h"
#include "node/transport/inbound/checks/private_clients.h"

enum { HOUR_MS = 3600 * 1000, SITE_SHARES = 8 /* of all 65,536 networks of an IPv6 /48 */ };

static const enum setting_id limits[] = {[TRAFFIC_CONNECTION] = SETTING_NETWORK_CONNECTIONS,
                                         [TRAFFIC_MESSAGE] = SETTING_NETWORK_MESSAGES,
                                         [TRAFFIC_RECIPIENT] = SETTING_NETWORK_RECIPIENTS};

/* 0: no limit. */
static uint64_t limit_of(struct services *s, const char *client, enum traffic what)
{
    AUTO_VIEW v = nullptr;
    if (client_is_private(client) || store_view_open(s->store, &v))
        return 0;
    uint64_t n = setting_number(v, limits[what], CHECK_TRAFFIC_MAX);
    if (setting_networks_have(setting_value(v, SETTING_CHECK_TRUSTED), client) ||
        setting_networks_have(setting_value(v, SETTING_NETWORK_EXCEPT), client))
        n = 0;
    return n;
}

bool checks_traffic(struct services *s, const char *client, enum traffic what)
{
    uint64_t n = limit_of(s, client, what);
    if (n == 0)
        return true;
    struct price price = price_limit(LIMIT_NETWORK + what, n, HOUR_MS);
    struct price site = price_limit(LIMIT_NETWORK + TRAFFIC_KINDS + what, n * SITE_SHARES, HOUR_MS);
    struct payment both[] = {{.price = &price, .a = client_network(slice_str(client))},
                             {.price = &site, .a = client_site(slice_str(client))}};
    if (debts_pay(s->limits, both, strchr(client, ':') ? 2 : 1, clock_steady_ms()))
        return true;
    if (s->checks)
        counter_add(s->checks->limited[what], 1);
    return false;
}

void traffic_metrics_open(struct checks *c, struct metrics *m)
{
    static const char help[] = "Connections, messages and recipients rejected by the hourly per-network rate limits";
    static const char *const labels[] = {"what=\"connection\"", "what=\"message\"", "what=\"recipient\""};
    for (unsigned i = 0; i < TRAFFIC_KINDS; i++)
        c->limited[i] = metrics_counter(m, "merlion_network_limited_total", help, labels[i]);
}
