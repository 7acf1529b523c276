/* One thing is slow or half broken for a long time, in a cluster that is otherwise well: the other nodes must keep their speed,
 * the right node must leave service, and it must return by itself. Runs on the scripts' host. */
#include "tests/sim/script.h"
#include "tests/sim/script_links.h"

enum {
    CALM_S = 60,    /* for the verdicts of earlier faults to end */
    VERDICT_S = 30, /* until a slow node has left service */
    RETURN_S = 70,
    WATCH_S = 15,
    WAKING_S = 2,
    FAILOVER_S = 10,
    SLOW_ELECTION_S = 40,
    FAST_WRITE_US = 400 * SIM_MS,
    PAUSE_US = 250 * SIM_MS,
    SPLIT_PAUSE_US = 1200 * SIM_MS,
    STARVED_RUN_US = 15 * SIM_MS,
    GLANCE_US = 20 * SIM_MS,
    SMALL_FRAME = 1400,
    VOTER = 1,
};

static bool starving;

static int64_t in_seconds(int seconds)
{
    return sim_now_us() + (int64_t)seconds * SIM_S;
}

static struct sim_node *other_than(const struct sim_node *victim)
{
    struct sim_node *n;
    while ((n = node_any(NODE_UP)) == victim)
        continue;
    return n;
}

static bool is_calm(void)
{
    for (unsigned i = 0; i < NODES; i++) {
        struct replication_health h = node_health(&nodes[i]);
        bool doubted = h.cause != SLOW_NONE || h.disk_ms > 100;
        for (unsigned k = 0; k < h.peer_n; k++)
            doubted = doubted || h.peers[k].link_slow || h.peers[k].body_link_stalled;
        if (doubted)
            return false;
    }
    return node_leader() != NULL;
}

static void calm_await(int seconds, const char *after)
{
    const int64_t until = in_seconds(seconds);
    while (!is_calm()) {
        if (sim_now_us() > until)
            sim_fail(&sim_counts.other, "%d s after %s, a node or a link is still taken for slow", seconds, after);
        progress_write(other_than(NULL));
        sim_sleep(PAUSE_US);
    }
}

/* One write, and a look at the nodes that nothing is wrong with. Returns whether the write was fast. */
static bool step(const struct sim_node *victim, const char *fault)
{
    int64_t begun = sim_now_us();
    bool fast = progress_write(other_than(victim)) == 0 && sim_now_us() - begun < FAST_WRITE_US;
    for (unsigned i = 0; i < NODES; i++)
        if (&nodes[i] != victim && node_health(&nodes[i]).unfit)
            sim_fail(&sim_counts.other, "%s: host %u leaves service though it is no worse than the others", fault,
                     i + 1);
    sim_sleep(PAUSE_US);
    return fast;
}

/* A leader that hands over to the preferred one may delay a write or two. */
static void speed_check(const struct sim_node *victim, const char *fault, bool stays_unfit)
{
    unsigned slow = 0;
    for (const int64_t until = in_seconds(WATCH_S); sim_now_us() < until;) {
        if (!step(victim, fault) && ++slow > 2)
            sim_fail(&sim_counts.other, "%s: writes through the other nodes stay slow", fault);
        if (stays_unfit && !node_health(victim).unfit)
            sim_fail(&sim_counts.other, "%s: the node returns to service while it is slow", fault);
    }
}

static void leaving_check(struct sim_node *victim, enum slow_cause cause, const char *fault)
{
    const int64_t until = in_seconds(VERDICT_S);
    while (!node_health(victim).unfit || node_leader() == victim || !node_leader()) {
        if (sim_now_us() > until)
            sim_fail(&sim_counts.other, "%s: after %d s the node is %s", fault, VERDICT_S,
                     node_health(victim).unfit ? "still the leader" : "still in service");
        step(victim, fault);
    }
    if (node_health(victim).cause != cause)
        sim_fail(&sim_counts.other, "%s: the node blames cause %d", fault, (int)node_health(victim).cause);
    speed_check(victim, fault, true);
}

/* ---- disks ---- */

static void disks_set(const struct sim_disk_faults *f)
{
    for (unsigned i = 0; i < NODES; i++)
        sim_disk_faults(nodes[i].host, f);
}

static void links_cut(const struct sim_node *victim, bool inward, bool cut)
{
    unsigned host = sim_host_index(victim->host);
    for (unsigned other = 1; other <= NODES; other++)
        if (other != host)
            sim_net_cut(inward ? other : host, inward ? host : other, cut);
}

/* As when its thread writes a new term: the next beat runs before it has read anything from the others. */
static void waking_check(struct sim_node *victim)
{
    const int64_t blocked_us = (int64_t)sim_between(6, 14) * SIM_S;
    links_cut(victim, true, true);
    sim_host_pause(victim->host, blocked_us);
    sim_sleep(blocked_us + GLANCE_US);
    links_cut(victim, true, false);
    for (const int64_t until = in_seconds(WAKING_S); sim_now_us() < until; sim_sleep(GLANCE_US))
        if (!node_health(victim).unfit)
            sim_fail(&sim_counts.other, "a slow node returns to service because it was blocked");
}

static void disk_slow(struct sim_node *victim)
{
    sim_disk_faults(victim->host, &(struct sim_disk_faults){.sync_min_us = (unsigned)sim_between(400, 1500) * SIM_MS});
    leaving_check(victim, SLOW_DISK, "a slow disk");
    waking_check(victim);
}

/* By the node's own clock. */
static int stall_check(struct sim_node *n, void *arg)
{
    (void)arg;
    return node_health(n).disk_stalled ? 0 : ERR_NOTFOUND;
}

/* Its thread blocks in the next election, so only the others can be asked. */
static void disk_stalled(struct sim_node *victim)
{
    const int64_t until = in_seconds(2 * FAILOVER_S + WATCH_S + FAILOVER_S);
    sim_disk_faults(victim->host, &(struct sim_disk_faults){.stalled_until_us = until});
    for (const int64_t settled = in_seconds(FAILOVER_S); sim_now_us() < settled;)
        step(victim, "a stalled disk");
    speed_check(victim, "a stalled disk", false);
    if (node_call(victim, stall_check, NULL, SIM_S) != 0)
        sim_fail(&sim_counts.other, "a stalled disk is not noticed");
    sim_sleep(until > sim_now_us() ? until - sim_now_us() : 0);
    progress_await(victim, FAILOVER_S, "after its disk returned");
}

/* All find their election timeout over at the same moment. */
static void split_vote_provoke(void)
{
    for (unsigned i = 0; i < NODES; i++)
        if (nodes[i].state == NODE_UP)
            sim_host_pause(nodes[i].host, SPLIT_PAUSE_US);
}

static void all_disks_slow(struct sim_node *victim)
{
    (void)victim;
    disks_set(&(struct sim_disk_faults){.sync_min_us = (unsigned)sim_between(400, 1000) * SIM_MS});
    for (const int64_t until = in_seconds(VERDICT_S); sim_now_us() < until;)
        step(NULL, "all disks are slow");
    if (node_leader())
        node_crash(node_leader(), false, (int64_t)10 * SLOW_ELECTION_S * SIM_S);
    if (sim_chance(500000))
        split_vote_provoke();
    progress_await(other_than(NULL), SLOW_ELECTION_S, "with all disks slow and the leader gone");
    for (unsigned i = 0; i < NODES; i++)
        nodes[i].down_until_us = 0;
}

static void all_disks_pause(struct sim_node *victim)
{
    const int64_t until = in_seconds((int)sim_between(8, 40));
    disks_set(&(struct sim_disk_faults){.stalled_until_us = until});
    while (sim_now_us() < until) {
        if (progress_write(other_than(NULL)) == 0 && sim_now_us() < until)
            sim_fail(&sim_counts.lost, "a write is acknowledged while no disk completes one");
        sim_sleep(PAUSE_US);
    }
    progress_await(victim, FAILOVER_S, "after all disks returned");
}

/* ---- links ---- */

static void links_set(const struct sim_node *victim, struct sim_net_faults f)
{
    unsigned host = sim_host_index(victim->host);
    f.delay_min_us = 200;
    f.delay_max_us = 1000;
    for (unsigned other = 1; other <= NODES; other++) {
        if (other == host)
            continue;
        sim_net_faults(host, other, &f);
        sim_net_faults(other, host, &f);
    }
}

static void links_lossy(struct sim_node *victim)
{
    links_set(victim, (struct sim_net_faults){.retransmit_ppm = 250000});
    leaving_check(victim, SLOW_LINK, "25 % packet loss");
}

static void links_small_only(struct sim_node *victim)
{
    links_set(victim, (struct sim_net_faults){.frame_max = SMALL_FRAME});
    leaving_check(victim, SLOW_LINK, "only small packets pass");
}

static void body_links_stalled(struct sim_node *victim)
{
    links_set(victim, (struct sim_net_faults){.bodies_stalled = true});
    leaving_check(victim, SLOW_LINK, "stalled body links");
}

static void cut_one_way(struct sim_node *victim)
{
    links_cut(victim, sim_chance(500000), true);
    for (const int64_t until = in_seconds(FAILOVER_S); sim_now_us() < until;)
        step(victim, "a one-way partition");
    speed_check(victim, "a one-way partition", false);
}

/* ---- the CPU ---- */

static void starve(void *arg)
{
    struct sim_node *victim = arg;
    while (starving) {
        int64_t us = (int64_t)sim_between(250, 450) * SIM_MS;
        sim_host_pause(victim->host, us);
        sim_sleep(us + STARVED_RUN_US);
    }
}

static void cpu_starved(struct sim_node *victim)
{
    starving = true;
    sim_spawn(sim_host(0), "starve", starve, victim);
    leaving_check(victim, SLOW_CPU, "a starved CPU");
    starving = false;
}

/* ---- */

static struct sim_node *victim_draw(void)
{
    struct replication_now now;
    struct sim_node *n = sim_chance(600000) ? node_leader() : NULL;
    while (!n || !node_now(n, &now) || now.role != VOTER)
        n = node_any(NODE_UP);
    return n;
}

void fault_slow(void)
{
    static void (*const kinds[])(struct sim_node *) = {disk_slow,       disk_stalled,       all_disks_slow,
                                                       all_disks_pause, links_lossy,        links_small_only,
                                                       cut_one_way,     body_links_stalled, cpu_starved};
    calm_await(CALM_S, "all was healed");
    for (unsigned i = 0; i < NODES; i++) /* from now on no node may end */
        nodes[i].troubled_us = 0;
    kinds[sim_seed % (sizeof kinds / sizeof kinds[0])](victim_draw());
    faults_heal();
    nodes_supervise();
    calm_await(RETURN_S, "the fault ended");
    links_check();
}
