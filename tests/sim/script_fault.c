/* Trouble: a subset of all faults, drawn for the seed; one after the other begins, and most end by themselves. */
#include "tests/sim/script.h"

enum {
    VOTER = 1,
    TRAILING_MIN = 20,
    THRESHOLD_MIN = 20,
    LIMIT_MAX = 80,
    CLOCK_MAX_MS = 300 * 1000,
    DRIFT_MAX_PPM = 500
};

struct plan plan;
static bool over;

static int64_t ms(uint64_t from, uint64_t to)
{
    return (int64_t)sim_between(from, to) * SIM_MS;
}

/* ---- things that end: a coroutine each ---- */

struct undo {
    int64_t after_us;
    void (*fn)(unsigned a, unsigned b);
    unsigned a, b;
};

static void undo_run(void *arg)
{
    struct undo *u = arg;
    sim_sleep(u->after_us);
    if (!over)
        u->fn(u->a, u->b);
    mem_free(u);
}

void fault_later(int64_t after_us, void (*fn)(unsigned a, unsigned b), unsigned a, unsigned b)
{
    struct undo *u = mem_zalloc(sizeof *u);
    *u = (struct undo){after_us, fn, a, b};
    sim_spawn(sim_host(0), "undo", undo_run, u);
}

/* ---- processes ---- */

struct crash {
    struct sim_node *node;
    bool power;
    int64_t down_us;
};

/* On the host's own thread, or in an event of its: does not return from the crash. */
static void crash_now(void *arg)
{
    struct crash c = *(struct crash *)arg;
    mem_free(arg);
    if (!over && (c.node->state == NODE_UP || c.node->state == NODE_STARTING || c.node->state == NODE_STOPPING))
        node_crash(c.node, c.power, c.down_us);
}

/* One that copies the state now and then: what it holds back meanwhile is all that it has. */
static struct sim_node *crash_victim(void)
{
    struct replication_now now;
    for (unsigned i = 0; i < NODES && sim_chance(400000); i++)
        if (node_now(&nodes[i], &now) && now.syncing)
            return &nodes[i];
    return node_any(sim_chance(900000) ? NODE_UP : NODE_STARTING);
}

/* At any moment, or at one of the next steps that its disk takes. */
static void crash_any(bool power)
{
    struct sim_node *n = crash_victim();
    if (!n)
        return;
    struct crash *c = mem_alloc(sizeof *c);
    *c = (struct crash){n, power, ms(100, sim_chance(200000) ? 8000 : 2000)};
    if (sim_chance(600000))
        sim_disk_watch(n->host, 1 + (unsigned)sim_below(30), crash_now, c);
    else
        crash_now(c);
}

static void fault_crash(void)
{
    crash_any(false);
}

static void fault_power(void)
{
    crash_any(true);
}

static void fault_crash_all(void)
{
    bool power = sim_chance(600000);
    for (unsigned i = 0; i < NODES; i++)
        if (nodes[i].state != NODE_NONE && nodes[i].state != NODE_ASIDE && sim_chance(900000))
            node_crash(&nodes[i], power, ms(100, 1500));
}

static struct sim_node *leader_or_any(void)
{
    struct sim_node *n = node_leader();
    return n ? n : node_any(NODE_UP);
}

/* Who leads by preference: what it believes when it wakes up is the question. */
static void fault_pause(void)
{
    struct sim_node *n = sim_chance(600000) ? leader_or_any() : node_any(NODE_UP);
    if (!n)
        return;
    int64_t us = ms(100, plan.pause_max_ms);
    sim_counts.pauses++;
    sim_host_pause(n->host, us);
}

static void fault_stop(void)
{
    struct sim_node *n = node_any(NODE_UP);
    if (n)
        node_stop(n, ms(100, 2000));
}

/* ---- the network ---- */

static void mend(unsigned a, unsigned b)
{
    sim_net_cut(a, b, false);
}

void fault_cut(unsigned a, unsigned b, int64_t us)
{
    sim_counts.cuts++;
    sim_net_cut(a, b, true);
    fault_later(us, mend, a, b);
}

static void fault_cut_one_way(void)
{
    unsigned a = (unsigned)sim_between(1, NODES), b = (unsigned)sim_between(1, NODES);
    if (a != b)
        fault_cut(a, b, ms(200, 6000));
}

static void cut_groups(unsigned group)
{
    int64_t us = ms(200, 6000);
    for (unsigned a = 1; a <= NODES; a++)
        for (unsigned b = 1; b <= NODES; b++)
            if ((group >> a & 1) != (group >> b & 1))
                fault_cut(a, b, us);
}

/* The leader by preference: who led and is alone must not answer. */
static void fault_cut_host(void)
{
    struct replication_now now;
    unsigned alone = (unsigned)sim_between(1, NODES);
    for (unsigned i = 0; i < NODES && sim_chance(700000); i++)
        if (node_now(&nodes[i], &now) && now.is_leader)
            alone = i + 1;
    cut_groups(1u << alone);
}

static void fault_cut_halves(void)
{
    cut_groups((unsigned)sim_below(1u << (NODES + 1)));
}

static void hush(unsigned a, unsigned b)
{
    sim_net_faults(a, b, NULL);
}

static void fault_noise(void)
{
    struct sim_net_faults f = {.delay_min_us = (unsigned)sim_between(200, 5000)};
    f.delay_max_us = f.delay_min_us + (unsigned)sim_between(1000, sim_chance(300000) ? 200000 : 30000);
    f.loss_ppm = sim_chance(500000) ? (unsigned)sim_below(100000) : 0;
    f.reset_ppm = sim_chance(300000) ? (unsigned)sim_below(20000) : 0;
    f.duplicate_ppm = sim_chance(500000) ? (unsigned)sim_below(200000) : 0;
    f.reorder_ppm = sim_chance(500000) ? (unsigned)sim_below(200000) : 0;
    unsigned only = sim_chance(500000) ? (unsigned)sim_between(1, NODES) : 0;
    int64_t us = ms(500, 8000);
    for (unsigned a = 1; a <= NODES; a++) {
        for (unsigned b = 1; b <= NODES; b++) {
            if (a == b || (only && a != only && b != only))
                continue;
            sim_net_faults(a, b, &f);
            fault_later(us, hush, a, b);
        }
    }
}

/* ---- clocks ---- */

static void fault_clock(void)
{
    unsigned i = (unsigned)sim_between(1, NODES);
    int64_t ahead = (int64_t)sim_below(2 * CLOCK_MAX_MS) - CLOCK_MAX_MS;
    int drift = (int)sim_below(2 * DRIFT_MAX_PPM) - DRIFT_MAX_PPM;
    sim_counts.skews++;
    sim_host_clock(sim_host(i), ahead, drift);
}

/* ---- disks ---- */

static void disk_mend(unsigned i, unsigned b)
{
    (void)b;
    sim_disk_faults(nodes[i].host, NULL);
}

static void disk_faults(struct sim_node *n, struct sim_disk_faults f, int64_t us)
{
    if (f.full || f.error_ppm)
        *(f.full ? &n->full_us : &n->troubled_us) = sim_now_us() + us + 8 * SIM_S;
    sim_disk_faults(n->host, &f);
    fault_later(us, disk_mend, (unsigned)(n - nodes), 0);
}

static void fault_disk_slow(void)
{
    struct sim_disk_faults f = {.sync_max_us = (unsigned)sim_between(1000, 50000), .torn_ppm = 500000};
    struct sim_node *n = &nodes[sim_below(NODES)];
    f.stall_ppm = sim_chance(500000) ? (unsigned)sim_below(20000) : 0;
    disk_faults(n, f, ms(500, 6000));
}

static void fault_disk_error(void)
{
    struct sim_disk_faults f = {.error_ppm = (unsigned)sim_between(1000, 100000)};
    struct sim_node *n = node_any(NODE_UP);
    if (!n || !cluster_whole())
        return;
    sim_counts.disk_errors++;
    cluster_damaged();
    n->damaged = true;
    disk_faults(n, f, ms(200, 2000));
}

static void fault_disk_full(void)
{
    struct sim_disk_faults f = {.full = true};
    struct sim_node *n = node_any(NODE_UP);
    if (!n)
        return;
    sim_counts.full++;
    disk_faults(n, f, ms(500, 6000));
}

/* Bodies are read at any time, all else at a start. A damaged log may keep the node from starting; metadata must not:
 * they are made anew, and nobody helps. */
static void fault_flip(void)
{
    struct sim_node *n = node_any(NODE_UP);
    enum sim_disk_part part = (enum sim_disk_part)sim_below(SIM_DISK_BODIES + 1);
    if (!n || !cluster_whole())
        return;
    if (plan.repack && part == SIM_DISK_LOG) /* its many power cuts would tear a second log, which needs a recovery */
        part = SIM_DISK_STATE;
    if (part != SIM_DISK_BODIES || sim_chance(500000))
        node_crash(n, sim_chance(500000), ms(100, 1000));
    unsigned bits = part == SIM_DISK_STATE || part == SIM_DISK_INDEX ? 1 + (unsigned)sim_below(64) : 1;
    bool done = false;
    while (bits--)
        done = sim_disk_flip(n->host, part) || done;
    if (!done)
        return;
    cluster_damaged();
    n->damaged = part == SIM_DISK_LOG || part == SIM_DISK_BODIES;
    n->rotten = n->rotten || part == SIM_DISK_BODIES;
    n->flipped = n->flipped || part == SIM_DISK_STATE;
}

/* ---- members ---- */

static void fault_add(void)
{
    struct sim_node *n = node_any(NODE_NONE);
    if (!n)
        return;
    n->state = NODE_ASIDE; /* repairs() try again when this fails */
    cluster_join(n);
}

/* A member goes, and its machine comes back under a new name. */
static void fault_remove(void)
{
    struct sim_node *n = node_any(NODE_UP);
    if (!n || !cluster_whole())
        return;
    cluster_damaged();
    n->damaged = true;
    if (sim_chance(500000)) {
        node_crash(n, true, 0);
        n->state = NODE_ASIDE;
        return;
    }
    struct sim_node *at = leader_or_any();
    if (node_member(at, MEMBER_REMOVE, n->name, NULL, 0, false, NULL) == 0) {
        sim_counts.membership++;
        sim_sleep(ms(0, 3000));
    }
    node_crash(n, true, 0);
    n->state = NODE_ASIDE;
}

/* Whatever an operator asks for: it is refused when too few voters would be left. */
static void fault_role(void)
{
    struct replication_now now;
    struct sim_node *n = node_any(NODE_UP), *at = leader_or_any();
    if (!n || !at || !node_now(n, &now))
        return;
    sim_counts.membership++;
    node_member(at, MEMBER_ROLE, n->name, NULL, now.role == VOTER ? 0 : VOTER, false, NULL);
}

static void fault_transfer(void)
{
    struct sim_node *at = node_any(NODE_UP), *to = node_any(NODE_UP);
    if (!at)
        return;
    sim_counts.handovers++;
    node_member(at, LEADER_TRANSFER, sim_chance(500000) ? to->name : NULL, NULL, 0, false, NULL);
}

/* One member says that it knows a newer format: no raise while another lacks it. */
static int format_run(struct sim_node *n, void *arg)
{
    struct client *c = client_new(n);
    struct replication_now now;
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__MemberSet m = MERLION__MEMBER_SET__INIT;
    (void)arg;
    if (!node_now(n, &now))
        return ERR_UNAVAILABLE;
    m.id = now.id;
    m.name = m.address = m.version = "";
    m.format_max = store_format_newest + 1;
    command.op_case = MERLION__COMMAND__OP_MEMBER_SET;
    command.member_set = &m;
    n->busy++;
    n->between++;
    n->clients++;
    int rc = client_propose(c, &command, NULL);
    n->between--;
    n->busy--;
    n->clients--;
    return rc;
}

static void fault_format(void)
{
    struct sim_node *n = node_any(NODE_UP);
    if (n)
        node_call(n, format_run, NULL, 5 * SIM_S);
}

/* ---- drawing ---- */

static const struct {
    void (*begin)(void);
    unsigned chance_ppm; /* that a seed has it */
    unsigned weight;     /* at most, against others */
} faults[FAULTS] = {
    [FAULT_CRASH] = {fault_crash, 600000, 10},
    [FAULT_POWER] = {fault_power, 500000, 10},
    [FAULT_CRASH_ALL] = {fault_crash_all, 250000, 3},
    [FAULT_PAUSE] = {fault_pause, 350000, 6},
    [FAULT_CUT_ONE_WAY] = {fault_cut_one_way, 400000, 8},
    [FAULT_CUT_HOST] = {fault_cut_host, 500000, 10},
    [FAULT_CUT_HALVES] = {fault_cut_halves, 300000, 6},
    [FAULT_NOISE] = {fault_noise, 500000, 8},
    [FAULT_CLOCK] = {fault_clock, 350000, 5},
    [FAULT_DISK_SLOW] = {fault_disk_slow, 300000, 5},
    [FAULT_DISK_ERROR] = {fault_disk_error, 150000, 4},
    [FAULT_DISK_FULL] = {fault_disk_full, 150000, 4},
    [FAULT_FLIP] = {fault_flip, 200000, 5},
    [FAULT_ADD] = {fault_add, 250000, 4},
    [FAULT_REMOVE] = {fault_remove, 200000, 4},
    [FAULT_ROLE] = {fault_role, 200000, 4},
    [FAULT_TRANSFER] = {fault_transfer, 350000, 8},
    [FAULT_STOP] = {fault_stop, 300000, 5},
    [FAULT_FORMAT] = {fault_format, 100000, 2},
    [FAULT_HOURS] = {fault_hours, 600000, 10},
    [FAULT_POWER_NOTICE] = {fault_power_notice, 250000, 4},
    [FAULT_DEPOSE] = {fault_depose, 400000, 8},
    [FAULT_POISON] = {fault_poison, 80000, 4},
    [FAULT_BODIES_LOST] = {fault_bodies_lost, 250000, 6},
};

void plan_draw(void)
{
    plan = (struct plan){.clients_per_node = (unsigned)sim_between(1, 2),
                         .think_ms = (unsigned)sim_between(100, 800),
                         .standbys = sim_chance(250000) ? (unsigned)sim_between(1, 2) : 0,
                         .pause_max_ms = sim_chance(300000) ? 8000 : 1500,
                         .trouble_us = (int64_t)sim_between(12, 25) * SIM_S,
                         .replace_after_ms = sim_chance(300000) ? (unsigned)sim_between(2000, 8000) : 60000,
                         .large_bodies = sim_chance(300000),
                         .early = sim_chance(500000),
                         .segment_bytes = (unsigned)sim_between(8, 256) << 10,
                         .step = (unsigned)(sim_chance(500000) ? sim_between(1, 4) : sim_between(5, 256)),
                         .collect = sim_chance(400000)};
    plan.tidy = plan.step <= 2; /* a sweep waits for a number of bodies that is some steps */
    plan.keep = !plan.tidy && sim_chance(500000);
    plan.hold_loop = !plan.tidy && sim_seed % 50 == 0; /* not drawn, so that other seeds keep their histories */
    plan.wide = sim_seed % 100000 >= 950 && sim_seed % 100000 < 1000; /* the same */
    plan.two_zones = sim_seed % 100000 >= 475 && sim_seed % 100000 < 575;
    plan.slow = sim_seed % 100000 >= 575 && sim_seed % 100000 < 625;
    plan.low_disks = sim_seed % 100000 >= 625 && sim_seed % 100000 < 725;
    plan.base64 = sim_seed % 100000 >= 725 && sim_seed % 100000 < 750;
    plan.hosted = sim_seed % 100000 >= 775 && sim_seed % 100000 < 800;
    plan.removal = sim_seed % 100000 >= 250 && sim_seed % 100000 < 275;
    plan.rename = plan.removal || (sim_seed % 100000 >= 800 && sim_seed % 100000 < 825);
    plan.rights =
        (sim_seed % 100000 >= 900 && sim_seed % 100000 < 950) || (sim_seed % 100000 >= 375 && sim_seed % 100000 < 400);
    plan.sieve = sim_seed % 100000 >= 850 && sim_seed % 100000 < 900;
    plan.keep |= plan.sieve && !plan.tidy; /* for discarded mail */
    plan.compact = sim_seed % 100000 >= 125 && sim_seed % 100000 < 150;
    plan.repack = sim_seed % 100000 >= 100 && sim_seed % 100000 < 125;
    plan.dav = sim_seed % 100000 >= 150 && sim_seed % 100000 < 175;
    plan.fence = sim_seed % 100000 >= 175 && sim_seed % 100000 < 200;
    plan.attributes = plan.fence || (sim_seed % 100000 >= 825 && sim_seed % 100000 < 850);
    plan.probe = sim_seed % 100000 >= 275 && sim_seed % 100000 < 300;
    plan.clock_jumps = sim_seed % 100000 >= 300 && sim_seed % 100000 < 325;
    plan.reads = sim_seed % 100000 >= 325 && sim_seed % 100000 < 350;
    plan.snooze = sim_seed % 100000 >= 225 && sim_seed % 100000 < 250;
    plan.email = plan.snooze || (sim_seed % 100000 >= 350 && sim_seed % 100000 < 400);
    plan.torn_log = sim_seed % 100000 >= 400 && sim_seed % 100000 < 425;
    plan.audit = sim_seed % 100000 >= 425 && sim_seed % 100000 < 450;
    plan.claims = sim_seed % 100000 >= 450 && sim_seed % 100000 < 475;
    plan.tiering = plan.claims || (sim_seed % 100000 >= 750 && sim_seed % 100000 < 775);
    plan.shared_steps = sim_seed % 100000 >= 200 && sim_seed % 100000 < 225;
    if (plan.dav && sim_seed % 4 == 2) /* few tombstones are kept */
        plan.step = 1;
    if (plan.shared_steps) {
        plan.early = true;
        plan.email = sim_seed % 2;
        plan.step = plan.step > 4 ? 3 : plan.step;
    }
    plan.collect = plan.collect || plan.tiering || plan.compact;
    if (plan.collect) {
        plan.segment_bytes = (unsigned)sim_between(4, sim_chance(500000) ? 8 : 64) << 10;
        plan.collect_ms = sim_chance(500000) ? 150 : 1500;
        plan.janitor_stalls_ppm = (unsigned)sim_below(500000);
    }
    plan.restore = sim_chance(plan.email || plan.dav ? 400000 : 100000);
    plan.upgrade = sim_chance(150000) && !plan.two_zones && !plan.clock_jumps;
    plan.old_format = (uint32_t)sim_between(STORE_FORMAT_FIRST, store_format_newest - 1);
    if (plan.upgrade)
        for (unsigned i = 0; i < NODES; i++)
            nodes[i].format_max = sim_chance(400000) ? plan.old_format : 0;
    if (sim_chance(600000)) {
        plan.snapshot_threshold = (unsigned)sim_between(THRESHOLD_MIN, LIMIT_MAX);
        plan.snapshot_trailing = (unsigned)sim_between(TRAILING_MIN, LIMIT_MAX);
    }
    plan.copy_ms = sim_chance(300000) ? (unsigned)sim_between(200, 6000) : 0;
    for (unsigned i = 0; i < FAULTS; i++)
        if (sim_chance(faults[i].chance_ppm))
            plan.weight[i] = (unsigned)sim_between(1, faults[i].weight);
    /* That fault is aimed at leases. */
    plan.read_lease = sim_chance(plan.weight[FAULT_DEPOSE] ? 800000 : 300000);
    if (plan.repack) {
        plan.weight[FAULT_POWER] += 10;
        plan.weight[FAULT_CRASH] += 4;
    }
    plan.zones_auto = plan.two_zones && sim_seed % 100000 >= 525 && sim_seed % 100000 < 550;
    if (plan.zones_auto && sim_seed % 2) { /* a standby takes the vote of the zone that is cut off */
        plan.standbys = 2;
        plan.replace_after_ms = 3000;
    }
    if (plan.fence)
        plan.weight[FAULT_DEPOSE] += 8;
    if (plan.reads) {
        plan.standbys = 2;
        plan.voters = sim_seed % 2 ? 5 : 3;
        plan.weight[FAULT_DEPOSE] += 20;
        plan.read_lease = sim_chance(200000);
    }
    if (plan.tiering) { /* packs become sparse, and hours pass so that they are deleted */
        plan.tidy = sim_chance(600000);
        plan.keep = plan.keep && !plan.tidy;
        plan.hold_loop = false;
        plan.trouble_us *= plan.claims ? 2 : 1;
        plan.weight[FAULT_HOURS] = plan.claims ? 0 : plan.weight[FAULT_HOURS] + 4; /* other_cluster_clock_run */
    }
    if (plan.compact) {
        plan.keep = false;
        plan.hold_loop = false;
        plan.large_bodies = sim_seed % 4 < 2;
    }
    if (plan.clock_jumps) {
        plan.weight[FAULT_CRASH_ALL] += 4;
        plan.weight[FAULT_HOURS] = 0;
    }
    if (!plan.collect) /* nobody minds */
        plan.weight[FAULT_HOURS] = 0;
    if (sim_chance(400000) || plan.two_zones) {
        plan.zones = plan.two_zones ? 2 : (unsigned)sim_between(2, 3);
        plan.prefer_after_ms = (unsigned)sim_between(500, 10000);
    }
    plan.scrub_s = sim_chance(300000) ? (unsigned)sim_between(1, 4) : 0;
    sim_schedule.yield_ppm = sim_chance(300000) ? (unsigned)sim_below(200000) : 0;
    sim_schedule.hiccup_ppm = sim_chance(300000) ? (unsigned)sim_below(50000) : 0;
    sim_schedule.spurious_ppm = sim_chance(300000) ? (unsigned)sim_below(50000) : 0;
}

static void fault_draw(void)
{
    unsigned total = 0;
    for (unsigned i = 0; i < FAULTS; i++)
        total += plan.weight[i];
    uint64_t at = total ? sim_below(total) : 0;
    for (unsigned i = 0; i < FAULTS; i++) {
        if (at < plan.weight[i]) {
            sim_trace("fault %u", i);
            faults[i].begin();
            return;
        }
        at -= plan.weight[i];
    }
}

/* Whatever was set aside comes back as a new member. */
static void repairs(void)
{
    for (unsigned i = 0; i < NODES; i++)
        if (nodes[i].state == NODE_ASIDE)
            cluster_replace(&nodes[i]);
}

/* A disk that failed and was none the worse for it: its node has all that it had, and goes on. */
static void damage_settle(void)
{
    for (unsigned i = 0; i < NODES; i++)
        if (nodes[i].damaged && cluster_caught_up(&nodes[i]) && sim_now_us() > nodes[i].troubled_us)
            nodes[i].damaged = false;
}

static void supervise_run(void *arg)
{
    (void)arg;
    while (!over) {
        nodes_supervise();
        sim_sleep(100 * SIM_MS);
    }
}

void faults_run(void)
{
    int64_t until = sim_now_us() + plan.trouble_us;
    uint64_t gap_ms = sim_between(200, 2500);
    sim_spawn(sim_host(0), "supervise", supervise_run, NULL);
    while (sim_now_us() < until) {
        sim_sleep(ms(1, 2 * gap_ms));
        fault_draw();
        if (sim_chance(300000))
            repairs();
        damage_settle();
    }
}

void faults_heal(void)
{
    over = true;
    for (unsigned a = 1; a <= NODES; a++) {
        for (unsigned b = 1; b <= NODES; b++) {
            if (a == b)
                continue;
            sim_net_cut(a, b, false);
            sim_net_refuse(a, b, false);
            sim_net_faults(a, b, NULL);
        }
        sim_disk_faults(nodes[a - 1].host, NULL);
        sim_host_clock(nodes[a - 1].host, 0, 0);
    }
    sim_trace("all is healed");
}
