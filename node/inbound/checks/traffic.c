/* How much a network of strangers may do in an hour, over the whole cluster: a /24 in IPv4, a /64 in IPv6, as whoever rents servers, or has
 * taken over some, mostly has neighbours. A million of them cost no more memory than one (node/cluster/debts.h). */
#include "node/inbound/checks/internal.h"

#include "base/clock.h"
#include "node/runtime/client.h"
#include "node/cluster/debts.h"

enum { HOUR_MS = 3600 * 1000, LIMIT_MAX = 1000000, SITE_SHARES = 8 /* of all 65,536 networks of an IPv6 /48 */ };

static const struct {
    const char *setting;
    uint64_t otherwise;
} limits[] = {[TRAFFIC_CONNECTION] = {"network.connections", 10000},
              [TRAFFIC_MESSAGE] = {"network.messages", 10000},
              [TRAFFIC_RECIPIENT] = {"network.recipients", 20000}};

/* 0: no limit. */
static uint64_t limit_of(struct services *s, const char *client, enum traffic what)
{
    struct store_view *v;
    struct slice value;
    uint64_t n = limits[what].otherwise;
    if (store_view_open(s->store, &v))
        return 0;
    if (store_setting_get(v, slice_str(limits[what].setting), &value) == 0 && slice_u64(value, LIMIT_MAX, &n))
        n = limits[what].otherwise;
    if (store_setting_get(v, SLICE_LITERAL("check.trusted"), &value))
        value = SLICE_LITERAL("private");
    if (setting_networks_have(value, client) ||
        (store_setting_get(v, SLICE_LITERAL("network.except"), &value) == 0 && setting_networks_have(value, client)))
        n = 0;
    store_view_close(&v);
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

int traffic_setting_check(struct slice value, struct err_detail *e)
{
    uint64_t n;
    return slice_u64(value, LIMIT_MAX, &n) == 0
               ? 0
               : err_set(e, ERR_INVALID, "write how many a network may have in an hour, up to %d; 0: no limit",
                         LIMIT_MAX);
}

void traffic_metrics_open(struct checks *c, struct metrics *m)
{
    static const char help[] = "What clients were refused as their network had its share of the hour";
    static const char *const labels[] = {"what=\"connection\"", "what=\"message\"", "what=\"recipient\""};
    for (unsigned i = 0; i < TRAFFIC_KINDS; i++)
        c->limited[i] = metrics_counter(m, "merlion_network_limited_total", help, labels[i]);
}
