/* A whole zone is destroyed under load. Main thread.
 *
 *   the zone leads ─► its links to the other site lag or are cut ─► its nodes and disks are gone ─► the rest serves
 *          ▲                                                                                              │
 *          └───────────────────────────── empty nodes join in their place ◄───────────────────────────────┘
 *
 * With a tiebreaker the rest must serve by itself. Without one, the survivor is recovered as
 * docs/runbooks/quorum-loss.md says. The workloads' checks then show whether anything acknowledged was lost. */
#include "jepsen-like/nemesis_impl.h"

#include "jepsen-like/layout.h"
#include "jepsen-like/workload.h"

enum {
    SURVIVOR = 1,
    LOAD_MS = 1500,     /* before the links are impaired */
    IMPAIRED_MS = 1500, /* shorter than the silence after which the leader refuses writes */
    LAG_MS = 200,       /* one way */
    RECENT_MIN = 10,    /* deliveries that must be acknowledged in the two periods */
    STOP_MS = 20000,
};

static bool is_doomed(unsigned node)
{
    return layout_zone(node) == ZONE_DOOMED;
}

/* ---- before ---- */

static void doomed_zone_leads(struct nemesis *n)
{
    struct text out = {0};
    unsigned node;
    do
        node = nemesis_node(n);
    while (!is_doomed(node));
    for (uint64_t end = now_ns() + RECOVERY_MAX_MS * NS_PER_MS; cluster_leader() != node; nemesis_wait(100)) {
        if (now_ns() > end) {
            nemesis_unmet(n, "n%u does not take over leadership: %.200s", node, out.p ? out.p : "");
            break;
        }
        NODE_CTL(SURVIVOR, NULL, &out, "leader", "transfer", node_name(node));
    }
    text_free(&out);
}

/* The tiebreaker keeps its links, so it alone has the newest writes when the zone is gone. */
static void sites_impair(unsigned ports, struct net_impairment how)
{
    for (unsigned a = 1; a <= nodes_count(); a++) {
        for (unsigned b = 1; b <= nodes_count(); b++) {
            if (is_doomed(a) && !is_doomed(b) && b != layout->tiebreaker) {
                net_impair(a, b, ports, how);
                net_impair(b, a, ports, how);
            }
        }
    }
}

/* ---- the loss ---- */

/* Packets that are still under way are lost too, and no FIN or RST gets out. */
static void zone_destroy(void)
{
    for (unsigned node = 1; node <= nodes_count(); node++)
        for (unsigned host = 1; is_doomed(node) && host <= nodes_count(); host++)
            net_cut(node, host, true);
    for (unsigned node = 1; node <= nodes_count(); node++)
        if (is_doomed(node))
            node_signal(node, SIGKILL);
    for (unsigned node = 1; node <= nodes_count(); node++) {
        if (is_doomed(node)) {
            node_wait(node, 1000);
            node_data_delete(node);
        }
    }
}

/* A loss proves nothing unless mail of both sizes was acknowledged just before it. */
static void load_check(struct nemesis *n, uint64_t loaded, uint64_t impaired, bool writes_continue)
{
    size_t recent = history_delivered_since(loaded, 0), large = history_delivered_since(loaded, MESSAGE_LARGE_BYTES);
    size_t last = history_delivered_since(impaired, 0);
    say("  zone %c is destroyed. Deliveries in its last %d ms: %zu, %zu of them large; over impaired links: %zu",
        ZONE_DOOMED, LOAD_MS + IMPAIRED_MS, recent, large, last);
    if (recent < RECENT_MIN || large == 0 || large == recent || (writes_continue && last == 0))
        nemesis_unmet(n, "too little was acknowledged just before the zone was destroyed");
}

static void zone_lose(struct nemesis *n, unsigned ports, struct net_impairment how)
{
    nemesis_whole(n);
    doomed_zone_leads(n);
    client_zone_preferred = ZONE_DOOMED;
    uint64_t loaded = now_ns();
    nemesis_wait(LOAD_MS);
    uint64_t impaired = now_ns();
    sites_impair(ports, how);
    nemesis_wait(IMPAIRED_MS);
    zone_destroy();
    client_zone_preferred = 0;
    load_check(n, loaded, impaired, layout->tiebreaker || how.loss == 0);
}

static const struct net_impairment lag = {.delay_ms = LAG_MS}, cut = {.loss = 1000};

static void bodies_lag(struct nemesis *n)
{
    zone_lose(n, NET_BODIES, lag);
}

static void bodies_cut(struct nemesis *n)
{
    zone_lose(n, NET_BODIES, cut);
}

static void log_lag(struct nemesis *n)
{
    zone_lose(n, NET_CONTROL, lag);
}

static void log_cut(struct nemesis *n)
{
    zone_lose(n, NET_CONTROL, cut);
}

static void all_cut(struct nemesis *n)
{
    zone_lose(n, NET_CONTROL | NET_BODIES, cut);
}

/* ---- afterwards ---- */

static bool rest_serves(void)
{
    for (unsigned node = 1; node <= nodes_count(); node++)
        if (!is_doomed(node) && layout_serves_clients(node) && !nemesis_serves(node))
            return false;
    unsigned leader = cluster_leader();
    return leader != 0 && !is_doomed(leader) && leader != layout->tiebreaker;
}

static void service_await(struct nemesis *n)
{
    uint64_t start = now_ns();
    while (!rest_serves()) {
        if (now_ns() - start > RECOVERY_MAX_MS * NS_PER_MS) {
            nemesis_unmet(n, "the other site does not lead and serve within %d ms; the leader is n%u", RECOVERY_MAX_MS,
                          cluster_leader());
            return;
        }
        nemesis_wait(50);
    }
    say("  the other site leads and serves after %llu ms", (unsigned long long)((now_ns() - start) / NS_PER_MS));
}

static void survivor_recover(struct nemesis *n)
{
    struct text out = {0};
    node_signal(SURVIVOR, SIGTERM);
    node_wait(SURVIVOR, STOP_MS);
    const int status = node_recover(SURVIVOR, &out);
    if (status != 0 && status != 3) /* 3: bodies are missing; the workloads tell whether any was acknowledged */
        nemesis_unmet(n, "maild recover --lead fails: %.800s", out.p);
    else
        say("  n%d is recovered:\n%s", SURVIVOR, out.p);
    text_free(&out);
    node_start(SURVIVOR);
    for (uint64_t end = now_ns() + RECOVERY_MAX_MS * NS_PER_MS; cluster_leader() != SURVIVOR && now_ns() < end;)
        nemesis_wait(50);
    if (nemesis_serves(SURVIVOR))
        nemesis_unmet(n, "n%d acknowledges mail alone, although acknowledge.zones is 2", SURVIVOR);
    cluster_setting_set("acknowledge.zones", "1");
}

static void zone_rebuild(struct nemesis *n)
{
    if (!layout->tiebreaker)
        survivor_recover(n);
    service_await(n);
    net_heal();
    for (unsigned node = 1; node <= nodes_count(); node++)
        if (is_doomed(node))
            cluster_node_replace(node);
    if (layout->two_zone_rule)
        cluster_setting_set("acknowledge.zones", "2");
}

static const struct fault faults[] = {
    {.name = "zone-bodies-lag", .begin = bodies_lag, .end = zone_rebuild, .zones = true, .own_time = true},
    {.name = "zone-bodies-cut", .begin = bodies_cut, .end = zone_rebuild, .zones = true, .own_time = true},
    {.name = "zone-log-lag", .begin = log_lag, .end = zone_rebuild, .zones = true, .own_time = true},
    {.name = "zone-log-cut", .begin = log_cut, .end = zone_rebuild, .zones = true, .own_time = true},
    {.name = "zone-cut", .begin = all_cut, .end = zone_rebuild, .zones = true, .own_time = true},
};
const struct fault_list faults_of_zones = {faults, sizeof faults / sizeof faults[0]};
