/* Elections while every disk is below its reserve. Only a leader can delete mail or move it to the bucket, so a cluster
 * without one would stay full. Runs on the scripts' host, while no other fault is under way. */
#include "tests/sim/script.h"

enum {
    NOTICE_S = 4,   /* until the nodes have measured their disks, and the leader has told them */
    FAILOVER_S = 4, /* less than a node with a full disk normally defers its candidacy */
    RESTART_S = 20,
};

static void disks_set(const struct sim_disk_faults *f)
{
    for (unsigned i = 0; i < NODES; i++)
        sim_disk_faults(nodes[i].host, f);
}

static struct sim_node *leader_await(int seconds, const char *after)
{
    const int64_t until = sim_now_us() + (int64_t)seconds * SIM_S;
    while (!node_leader()) {
        if (sim_now_us() > until)
            sim_fail(&sim_counts.other, "all disks are low, and there is no leader %d s after %s", seconds, after);
        nodes_supervise();
        sim_sleep((int64_t)100 * SIM_MS);
    }
    return node_leader();
}

void fault_low_disks(void)
{
    disks_set(&(struct sim_disk_faults){.low = true});
    sim_sleep((int64_t)NOTICE_S * SIM_S);
    node_crash(leader_await(RESTART_S, "they filled"), false, SIM_S);
    leader_await(FAILOVER_S, "the leader crashed");
    for (unsigned i = 0; i < NODES; i++)
        if (nodes[i].state != NODE_NONE && nodes[i].state != NODE_ASIDE)
            node_crash(&nodes[i], false, (int64_t)sim_between(100, 1500) * SIM_MS);
    leader_await(RESTART_S, "all nodes crashed");
    disks_set(NULL);
}
