/* Clock jumps of days to years, in both directions and on any set of hosts, during the other faults. Runs on the scripts' host,
 * whose clock is right. */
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
