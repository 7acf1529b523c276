/* Gray failures: disks, links and CPUs that work, but badly. Main thread.
 *
 * Each fault lasts until the cluster has reacted, and is checked for liveness: the healthy nodes keep acknowledging mail,
 * mailctl status names the cause, no node exits, and all are ready again afterwards without any help. */
#include "jepsen-like/nemesis_impl.h"

#include "jepsen-like/progress.h"

#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

enum {
    REACTION_MS = 30000,  /* until a fault is named and its node has left service */
    GAP_MAX_MS = 15000,   /* without an acknowledgement on a healthy node */
    PACE_DELIVERIES = 8,  /* after the reaction, each healthy node acknowledges so many */
    PACE_MS = 6000,       /* within this time, which is too short if each waits for a slow sync */
    RETURN_MS = 75000,    /* the window of a link's probes, and the longest hold time after a relapse */
    LINK_HOLD_MS = 12000, /* several reconnections, and more than the shortest time out of service */
    POLL_MS = 400,
    SLOW_SYNC_MS = 1000,
    PAUSE_MS = 8000,
    SYNCS_END_MS = 1000, /* syncs that began before the pause have ended by then */
    SMALL_PACKET_BYTES = 1200,
    STARVED_STOP_MS = 330,
    STARVED_RUN_MS = 20,
};

/* What the cluster must do about a fault of n->victim. */
struct reaction {
    const char *codes;   /* by commas: mailctl status must show one of these problems about the victim; NULL: none */
    bool leaves_service; /* the victim must turn unready and not lead */
    unsigned hold_ms;    /* the fault goes on so long after that */
};

static unsigned exits_before;

static unsigned ms_since(uint64_t start)
{
    return (unsigned)((now_ns() - start) / NS_PER_MS);
}

static void calm_await(struct nemesis *n)
{
    nemesis_whole(n);
    exits_before = nodes_exits();
}

/* A voter that does not lead. */
static unsigned follower(struct nemesis *n)
{
    unsigned voters[NODES_MAX], k = cluster_voters(voters), leader = cluster_leader();
    if (k < 2)
        return nemesis_node(n);
    unsigned i = rng_below(&n->rng, k);
    return voters[i] != leader ? voters[i] : voters[(i + 1) % k];
}

/* ---- while the fault lasts ---- */

/* A node that loses packets can be unready for want of a leader, and ready again, before it finds that it is slow. */
static bool is_out_of_service(unsigned victim, const struct reaction *r)
{
    return strstr(r->codes, "slow-link") ? node_reports_slowness(victim) : node_readyz(victim) == 503;
}

static bool has_reacted(unsigned victim, const struct reaction *r)
{
    json_t *status = cluster_status_of(victim == 1 ? 2 : 1);
    unsigned leader = cluster_status_leader(status);
    bool named = cluster_status_names(status, victim, r->codes);
    json_decref(status);
    return named && leader != 0 && (!r->leaves_service || (leader != victim && is_out_of_service(victim, r)));
}

static void reaction_await(struct nemesis *n, const struct reaction *r)
{
    uint64_t start = now_ns();
    while (!has_reacted(n->victim, r)) {
        if (ms_since(start) > REACTION_MS) {
            nemesis_unmet(n, "within %d ms n%u is not named with %s%s; its /readyz answers %u", REACTION_MS, n->victim,
                          r->codes, r->leaves_service ? " and out of service" : "", node_readyz(n->victim));
            cluster_status_say(n->victim == 1 ? 2 : 1);
            return;
        }
        nemesis_wait(POLL_MS);
    }
    say("  n%u is named%s after %u ms", n->victim, r->leaves_service ? " and out of service" : "", ms_since(start));
}

static void hold(struct nemesis *n, const struct reaction *r)
{
    for (uint64_t start = now_ns(); ms_since(start) < r->hold_ms; nemesis_wait(POLL_MS)) {
        if (r->leaves_service && node_readyz(n->victim) == 200) {
            nemesis_unmet(n, "n%u is ready again after %u ms, while its fault lasts", n->victim, ms_since(start));
            return;
        }
    }
}

static void pace_check(struct nemesis *n, struct progress *const p[NODES_MAX + 1])
{
    unsigned before[NODES_MAX + 1];
    uint64_t start = now_ns();
    for (unsigned node = 1; node <= nodes_count(); node++)
        before[node] = p[node] ? progress_acknowledged(p[node]) : 0;
    for (unsigned node = 1; node <= nodes_count(); node++) {
        if (!p[node])
            continue;
        while (progress_acknowledged(p[node]) - before[node] < PACE_DELIVERIES && ms_since(start) < PACE_MS)
            nemesis_wait(50);
        unsigned delivered = progress_acknowledged(p[node]) - before[node], readyz = node_readyz(node);
        if (delivered < PACE_DELIVERIES || readyz != 200)
            nemesis_unmet(n, "n%u is healthy, but acknowledged %u messages in %u ms, and its /readyz answers %u", node,
                          delivered, ms_since(start), readyz);
    }
}

static void watch(struct nemesis *n, struct reaction r)
{
    struct progress *p[NODES_MAX + 1] = {0};
    unsigned longest = 0;
    for (unsigned node = 1; node <= nodes_count(); node++)
        p[node] = node != n->victim ? progress_start(node) : NULL;
    if (r.codes)
        reaction_await(n, &r);
    hold(n, &r);
    pace_check(n, p);
    for (unsigned node = 1; node <= nodes_count(); node++) {
        unsigned gap = p[node] ? progress_gap_ms(p[node]) : 0;
        if (gap > GAP_MAX_MS)
            nemesis_unmet(n, "n%u is healthy, but acknowledged nothing for %u ms", node, gap);
        longest = gap > longest ? gap : longest;
    }
    for (unsigned node = 1; node <= nodes_count(); node++)
        progress_stop(&p[node]);
    say("  healthy nodes acknowledged mail at least every %u ms", longest);
}

/* ---- afterwards ---- */

static bool all_answer(unsigned readyz)
{
    for (unsigned node = 1; node <= nodes_count(); node++)
        if (node_readyz(node) != readyz)
            return false;
    return true;
}

static bool all_returned(void)
{
    if (!all_answer(200))
        return false;
    json_t *status = cluster_status();
    bool named = !status;
    for (unsigned node = 1; node <= nodes_count(); node++)
        named = named ||
                cluster_status_names(status, node, "slow,disk-stalled,slow-disk,slow-cpu,slow-link,body-link-stalled");
    json_decref(status);
    return !named;
}

static void return_await(struct nemesis *n)
{
    uint64_t start = now_ns();
    bool returned;
    while (!(returned = all_returned()) && ms_since(start) < RETURN_MS)
        nemesis_wait(POLL_MS);
    if (returned) {
        say("  all are ready, and none is named, %u ms after the fault", ms_since(start));
    } else {
        nemesis_unmet(n, "a node is still unready or named %d ms after the fault", RETURN_MS);
        cluster_status_say(1);
    }
    if (nodes_exits() != exits_before)
        nemesis_unmet(n, "a node exited during the fault");
}

/* ---- disks ---- */

static void disk_slow(struct nemesis *n, unsigned (*choose)(struct nemesis *n))
{
    calm_await(n);
    node_sync_delay(n->victim = choose(n), SLOW_SYNC_MS);
    watch(n, (struct reaction){"slow-disk", true, n->o->fault_ms});
}

static void disk_slow_leader(struct nemesis *n)
{
    disk_slow(n, nemesis_leader);
}

static void disk_slow_follower(struct nemesis *n)
{
    disk_slow(n, follower);
}

static void storage_pause(struct nemesis *n)
{
    calm_await(n);
    uint64_t start = now_ns();
    for (unsigned node = 1; node <= nodes_count(); node++)
        node_sync_delay(node, UINT32_MAX);
    nemesis_wait(SYNCS_END_MS);
    struct progress *p = progress_start(nemesis_node(n));
    nemesis_wait(PAUSE_MS - SYNCS_END_MS);
    while (!all_answer(503) && ms_since(start) < REACTION_MS)
        nemesis_wait(POLL_MS);
    if (!all_answer(503))
        nemesis_unmet(n, "not every node is unready after its disk has stalled for %u ms", ms_since(start));
    if (progress_acknowledged(p) != 0)
        nemesis_unmet(n, "mail was acknowledged while no disk completed a sync");
    progress_stop(&p);
}

static void disks_heal(struct nemesis *n)
{
    for (unsigned node = 1; node <= nodes_count(); node++)
        node_sync_delay(node, 0);
    return_await(n);
}

/* ---- links ---- */

static void link_impair(unsigned a, unsigned b, unsigned ports, struct net_impairment how)
{
    net_impair(a, b, ports, how);
    net_impair(b, a, ports, how);
}

/* All links of the leader. */
static void leader_impair(struct nemesis *n, unsigned ports, struct net_impairment how, const char *codes)
{
    calm_await(n);
    n->victim = nemesis_leader(n);
    for (unsigned node = 1; node <= nodes_count(); node++)
        link_impair(n->victim, node, ports, how);
    watch(n, (struct reaction){codes, true, LINK_HOLD_MS});
}

static void lossy_leader(struct nemesis *n)
{
    leader_impair(n, NET_CONTROL | NET_BODIES, (struct net_impairment){.loss = 250}, "slow-link");
}

static void small_packets(struct nemesis *n)
{
    leader_impair(n, NET_CONTROL | NET_BODIES, (struct net_impairment){.size_max = SMALL_PACKET_BYTES},
                  "slow-link,body-link-stalled");
}

static void bodies_stalled(struct nemesis *n)
{
    leader_impair(n, NET_BODIES, (struct net_impairment){.loss = 1000}, "body-link-stalled");
}

/* Between the leader and one follower. */
static void lossy_link(struct nemesis *n)
{
    calm_await(n);
    link_impair(n->victim = follower(n), nemesis_leader(n), NET_CONTROL | NET_BODIES,
                (struct net_impairment){.loss = 250});
    watch(n, (struct reaction){"slow-link", false, LINK_HOLD_MS});
}

static void one_way(struct nemesis *n, unsigned (*choose)(struct nemesis *n))
{
    calm_await(n);
    bool mute = rng_below(&n->rng, 2);
    n->victim = choose(n);
    for (unsigned node = 1; node <= nodes_count(); node++)
        net_cut(mute ? n->victim : node, mute ? node : n->victim, true);
    watch(n, (struct reaction){"unreachable,no-answer", true, LINK_HOLD_MS});
}

static void one_way_leader(struct nemesis *n)
{
    one_way(n, nemesis_leader);
}

static void one_way_follower(struct nemesis *n)
{
    one_way(n, follower);
}

/* One follower cannot hear the leader. Another voter reaches both and must take over, so that every node serves. */
static void one_way_link(struct nemesis *n)
{
    calm_await(n);
    net_cut(nemesis_leader(n), follower(n), true);
    watch(n, (struct reaction){NULL, false, LINK_HOLD_MS});
}

static void links_heal(struct nemesis *n)
{
    net_heal();
    return_await(n);
}

/* ---- CPU ---- */

static struct {
    pthread_t thread;
    pid_t pid;
    atomic_bool over;
} throttle;

/* Stops the process for most of each period, as a cgroup's CPU quota does. */
static void *throttle_run(void *arg)
{
    (void)arg;
    while (!throttle.over) {
        kill(throttle.pid, SIGSTOP);
        sleep_ms(STARVED_STOP_MS);
        kill(throttle.pid, SIGCONT);
        sleep_ms(STARVED_RUN_MS);
    }
    return NULL;
}

static void cpu_starve(struct nemesis *n)
{
    calm_await(n);
    throttle.pid = node_pid(n->victim = nemesis_leader(n));
    throttle.over = throttle.pid == 0;
    if (pthread_create(&throttle.thread, NULL, throttle_run, NULL))
        fail("no thread to throttle a node");
    watch(n, (struct reaction){"slow-cpu", true, n->o->fault_ms});
}

static void cpu_heal(struct nemesis *n)
{
    throttle.over = true;
    pthread_join(throttle.thread, NULL);
    return_await(n);
}

static const struct fault faults[] = {
    {.name = "slow-disk-leader", .begin = disk_slow_leader, .end = disks_heal, .long_only = true, .own_time = true},
    {.name = "slow-disk-follower", .begin = disk_slow_follower, .end = disks_heal, .long_only = true, .own_time = true},
    {.name = "slow-storage-pause", .begin = storage_pause, .end = disks_heal, .long_only = true, .own_time = true},
    {.name = "slow-one-way-leader", .begin = one_way_leader, .end = links_heal, .long_only = true, .own_time = true},
    {.name = "slow-one-way-follower",
     .begin = one_way_follower,
     .end = links_heal,
     .long_only = true,
     .own_time = true},
    {.name = "slow-one-way-link", .begin = one_way_link, .end = links_heal, .long_only = true, .own_time = true},
    {.name = "slow-lossy-leader", .begin = lossy_leader, .end = links_heal, .long_only = true, .own_time = true},
    {.name = "slow-lossy-link", .begin = lossy_link, .end = links_heal, .long_only = true, .own_time = true},
    {.name = "slow-small-packets", .begin = small_packets, .end = links_heal, .long_only = true, .own_time = true},
    {.name = "slow-body-link", .begin = bodies_stalled, .end = links_heal, .long_only = true, .own_time = true},
    {.name = "slow-cpu", .begin = cpu_starve, .end = cpu_heal, .long_only = true, .own_time = true},
};
const struct fault_list faults_of_slowness = {faults, sizeof faults / sizeof faults[0]};
