/* Nodes that set format_min, as maild does, in a cluster whose format is older than that. */
#include "tests/sim/script.h"

static constexpr int64_t LOOK_US = INT64_C(100) * SIM_MS;
static constexpr int64_t REST_US = INT64_C(2) * SIM_S;
static constexpr int64_t WATCH_US = INT64_C(8) * SIM_S;
static constexpr int64_t RESTART_US = INT64_C(30) * SIM_S;

static void restart_as(struct sim_node *n, uint32_t format_max, uint32_t format_min)
{
    n->format_max = format_max;
    n->format_min = format_min;
    node_stop(n, 0);
    for (const int64_t until = sim_now_us() + RESTART_US; n->state != NODE_UP; sim_sleep(LOOK_US)) {
        if (sim_now_us() > until)
            sim_fail(&sim_counts.other, "%s does not restart", n->name);
        nodes_supervise();
    }
}

static void others_restart_as(const struct sim_node *but, uint32_t format_max, uint32_t format_min)
{
    for (struct sim_node *n = nodes; n < nodes + NODES; n++)
        if (n != but && n->state == NODE_UP) {
            restart_as(n, format_max, format_min);
            sim_sleep(REST_US);
        }
}

[[nodiscard]] static int join_run(struct sim_node *n, void *token)
{
    struct err_detail e = {""};
    return replication_join(sim_disk_dir(n->host), n->name, token, STORE_FORMAT_LIVE, &e);
}

static void join_check(struct sim_node *at)
{
    struct sim_node *n = node_any(NODE_NONE);
    char *token = nullptr;
    if (!n || node_member(at, MEMBER_INVITE, n->name, n->address, 0, false, &token) != 0)
        return;
    const int rc = node_call(n, join_run, token, RESTART_US);
    if (rc != ERR_VERSION)
        sim_fail(&sim_counts.other, "a join into a cluster of format %u ends with %s", check_format(), err_name(rc));
    node_member(at, MEMBER_REMOVE, n->name, nullptr, 0, false, nullptr);
}

/* The new node takes no part, and no old one takes itself for rejected. */
static void isolation_check(const struct sim_node *upgraded)
{
    struct replication_now now;
    for (const int64_t until = sim_now_us() + WATCH_US; sim_now_us() < until; sim_sleep(LOOK_US))
        for (const struct sim_node *n = nodes; n < nodes + NODES; n++)
            if (node_now(n, &now) && (now.refused || (n == upgraded && (now.has_leader || now.voters_reachable > 1))))
                sim_fail(&sim_counts.other, "%s beside too old members: refused %d, leader %d, %u voters reachable",
                         n->name, now.refused, now.has_leader, now.voters_reachable);
}

/* It runs none of the leader's jobs, so a member of the previous release must lead. */
static void handover_check(void)
{
    sim_sleep(WATCH_US);
    struct sim_node *leader = node_leader();
    if (!leader)
        sim_fail(&sim_counts.other, "nodes that all await the upgrade elect no leader");
    others_restart_as(leader, STORE_FORMAT_LIVE, 0);
    sim_sleep(WATCH_US);
    if (node_leader() == leader)
        sim_fail(&sim_counts.other, "%s leads while it awaits the upgrade", leader->name);
    join_check(leader);
}

void upgrade_check(void)
{
    plan.upgrade = false; /* node_start would choose builds */
    others_restart_as(nullptr, check_format(), 0);
    struct sim_node *first = node_any(NODE_UP);
    restart_as(first, 0, STORE_FORMAT_LIVE);
    isolation_check(first);
    others_restart_as(first, 0, STORE_FORMAT_LIVE);
    handover_check();
    others_restart_as(nullptr, 0, 0);
}
