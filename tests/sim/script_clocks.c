/* Clock jumps of days to years, in both directions and on any set of hosts, during the other faults. Runs on the scripts' host,
 * whose clock is right. Also, that messages which have waited do not set the time back. */
#include "tests/sim/script.h"

#include "base/clock.h"

#include <stdlib.h>

enum {
    LOOK_MS = 50,
    JUMP_PPM = 20000,              /* at each look */
    TOLERANCE_MS = 20 * 60 * 1000, /* FAULT_CLOCK moves clocks by minutes */
    DAYS_MIN = 2,                  /* a day may be taken for downtime */
    DAYS_MAX = 2000,
    DAY_MS = 24 * 3600 * 1000,
};

/* On the node's host, because trusted time is relative to its monotonic clock. */
static int trusted_check(struct sim_node *n, void *arg)
{
    struct replication_now now;
    if (!node_now(n, &now) || !now.clock_known)
        return 0;
    const int64_t off_ms = replication_trusted_ms(n->r) - *(const int64_t *)arg;
    if (llabs(off_ms) > TOLERANCE_MS)
        sim_fail(&sim_counts.other, "trusted time on host %u is off by %lld s", sim_host_index(n->host),
                 (long long)off_ms / 1000);
    return 0;
}

static void times_check(void)
{
    static int64_t true_ms; /* a call may outlast its wait */
    struct sim_node *n = node_any(NODE_UP);
    struct store_position p;
    if (!n)
        return;
    true_ms = clock_wall_ms();
    store_position(n->store, &p);
    if (p.time_ms > true_ms + TOLERANCE_MS)
        sim_fail(&sim_counts.other, "the state time is %lld s ahead", (long long)(p.time_ms - true_ms) / 1000);
    (void)node_call(n, trusted_check, &true_ms, (int64_t)LOOK_MS * SIM_MS);
}

static void clocks_set(int64_t ahead_ms, unsigned hosts_ppm)
{
    sim_trace("clocks jump to %lld s", (long long)ahead_ms / 1000);
    sim_counts.skews++;
    for (unsigned i = 0; i < NODES; i++)
        sim_host_clock(nodes[i].host, sim_chance(hosts_ppm) ? ahead_ms : 0, 0);
}

void clock_jumps_run(void *arg)
{
    (void)arg;
    for (const int64_t until = sim_now_us() + plan.trouble_us; sim_now_us() < until;) {
        if (sim_chance(JUMP_PPM)) {
            const int64_t direction = (int64_t)sim_below(3) - 1;
            clocks_set(direction * (int64_t)sim_between(DAYS_MIN, DAYS_MAX) * DAY_MS, 800000);
        }
        sim_sleep((int64_t)LOOK_MS * SIM_MS);
        times_check();
    }
}

/* ---- stale messages ---- */

enum {
    STALE_TOLERANCE_MS = 300,
    STALL_MS_MIN = 800,
    STALL_MS_MAX = 6000,
    RECOVERY_MS = 4000,
    STEP_MS = 90 * 1000,
};

/* On the node's host, whose wall clock is right. */
static int offset_check(struct sim_node *n, void *what)
{
    struct replication_now now;
    if (!node_now(n, &now) || !now.clock_known)
        return 0;
    const int64_t off_ms = replication_trusted_ms(n->r) - clock_wall_ms();
    if (llabs(off_ms) > STALE_TOLERANCE_MS)
        sim_fail(&sim_counts.other, "%s, trusted time on host %u is off by %lld ms", (const char *)what,
                 sim_host_index(n->host), (long long)off_ms);
    return 0;
}

static void offsets_watch(int64_t ms, char *what)
{
    for (const int64_t until = sim_now_us() + ms * SIM_MS; sim_now_us() < until; sim_sleep(INT64_C(10) * SIM_MS))
        for (unsigned i = 0; i < NODES; i++)
            if (nodes[i].state == NODE_UP && !sim_host_paused(nodes[i].host))
                (void)node_call(&nodes[i], offset_check, what, (int64_t)LOOK_MS * SIM_MS);
}

static void links_delay(const struct sim_node *n, unsigned ms)
{
    const struct sim_net_faults slow = {.delay_min_us = ms * SIM_MS, .delay_max_us = ms * SIM_MS};
    for (unsigned i = 1; i <= NODES; i++)
        sim_net_faults(i, sim_host_index(n->host), ms ? &slow : nullptr);
}

/* The delay keeps messages under way when the pause begins. */
static void pause_check(struct sim_node *n, char *what)
{
    const int64_t pause_ms = (int64_t)sim_between(STALL_MS_MIN, STALL_MS_MAX);
    links_delay(n, STALE_TOLERANCE_MS / 2);
    offsets_watch((int64_t)sim_between(500, 1000), what);
    sim_host_pause(n->host, pause_ms * SIM_MS);
    links_delay(n, 0);
    offsets_watch(pause_ms + RECOVERY_MS, what);
}

static void backlog_check(struct sim_node *n, char *what)
{
    for (unsigned ms = 50; ms <= 1800; ms += 50) { /* a queue that grows slowly */
        links_delay(n, ms);
        offsets_watch(200, what);
    }
    links_delay(n, 0);
    offsets_watch(RECOVERY_MS, what);
}

static void step_check(int64_t step_ms)
{
    for (unsigned i = 0; i < NODES; i++)
        sim_host_clock(nodes[i].host, step_ms, 0);
    sim_sleep((int64_t)RECOVERY_MS * SIM_MS);
    offsets_watch(500, "after the clocks were set");
}

void stale_time_check(void)
{
    step_check(-STEP_MS);
    step_check(0);
    for (unsigned round = 0; round < 4; round++) {
        struct sim_node *n = round % 2 ? node_leader() : node_any(NODE_UP);
        if (n && round < 2)
            pause_check(n, "around a pause");
        else if (n)
            backlog_check(n, "with delayed links");
    }
}
