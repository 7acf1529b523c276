#include "tests/sim/script_links.h"

#include "replication/condition.h"
#include "replication/report.h"
#include "tests/sim/script.h"

constexpr int NOTICED_S = 15;
constexpr int64_t REPORT_US = INT64_C(250) * SIM_MS;
constexpr int VOTER = 1;

static struct replication_status status; /* the answer of the last status_ask */

static void posted(void *arg)
{
    *(bool *)arg = true;
}

static void came_home(struct task *)
{
}

[[nodiscard]] static int status_run(struct sim_node *n, void *)
{
    struct task_queue home;
    bool is_posted = false;
    task_queue_init(&home, posted, &is_posted);
    status = (struct replication_status){.task.run = came_home, .home = &home};
    replication_status(n->r, &status);
    while (!is_posted)
        sim_sleep(SIM_MS);
    task_queue_run(&home);
    return status.status;
}

static void status_ask(struct sim_node *n)
{
    if (node_call(n, status_run, nullptr, INT64_C(10) * SIM_S) != 0)
        sim_fail(&sim_counts.other, "%s gives no status", n->name);
}

/* What the node's main loop does. */
[[nodiscard]] static int report_run(struct sim_node *n, void *)
{
    replication_report(n->r, &(struct conditions){});
    return 0;
}

static void reports_exchange(int seconds)
{
    for (const int64_t until = sim_now_us() + (int64_t)seconds * SIM_S; sim_now_us() < until; sim_sleep(REPORT_US))
        for (unsigned i = 0; i < NODES; i++)
            if (nodes[i].state == NODE_UP && !sim_host_paused(nodes[i].host))
                (void)node_call(&nodes[i], report_run, nullptr, SIM_S);
}

static void pair_cut(const struct sim_node *a, const struct sim_node *b, bool cut)
{
    sim_net_cut(sim_host_index(a->host), sim_host_index(b->host), cut);
    sim_net_cut(sim_host_index(b->host), sim_host_index(a->host), cut);
}

/* Only a and b, which may be nullptr, lack their link. Only they say so, and nobody has a link to `away`. */
static void view_check(struct sim_node *asked, const struct sim_node *a, const struct sim_node *b,
                       const struct sim_node *away, const char *when)
{
    status_ask(asked);
    for (const struct member_status *m = status.members; m < status.members + status.n; m++) {
        const struct sim_node *beyond = !a ? nullptr : m->id == a->id ? b : m->id == b->id ? a : nullptr;
        if (!m->limits.known || m->links.is_unreported)
            continue;
        if (condition_set_has(&m->has, CONDITION_LINK_BROKEN) != (beyond != nullptr))
            sim_fail(&sim_counts.other, "%s: %s is wrong about link-broken", when, m->name);
        for (const struct sim_node *n = nodes; n < nodes + NODES; n++)
            if (n->state == NODE_UP && n->id != m->id &&
                member_links_have(&m->links, n->id) != (n != beyond && n != away))
                sim_fail(&sim_counts.other, "%s: %s is wrong about its link to %s", when, m->name, n->name);
    }
}

/* Members of 0.8.0 are no witnesses. */
static bool finds_followers(const struct sim_node *leader, struct sim_node *found[2])
{
    unsigned n = 0;
    for (struct sim_node *node = nodes; node < nodes + NODES; node++) {
        struct replication_now now;
        if (node->state == NODE_UP && node->format_max != 0 && node->format_max <= 7)
            return false;
        if (node != leader && n < 2 && node_now(node, &now) && now.role == VOTER)
            found[n++] = node;
    }
    return leader && n == 2;
}

void links_check(void)
{
    struct sim_node *leader = node_leader(), *ends[2];
    if (!finds_followers(leader, ends))
        return;
    pair_cut(ends[0], ends[1], true);
    reports_exchange(NOTICED_S);
    view_check(leader, ends[0], ends[1], nullptr, "with a cut link");
    view_check(ends[0], ends[0], ends[1], nullptr, "at the end of a cut link");
    pair_cut(ends[0], ends[1], false);
    reports_exchange(NOTICED_S);
    view_check(leader, nullptr, nullptr, nullptr, "after the link's repair");
    sim_host_pause(ends[1]->host, (int64_t)(NOTICED_S + 3) * SIM_S);
    reports_exchange(NOTICED_S);
    view_check(leader, nullptr, nullptr, ends[1], "with a paused node");
    reports_exchange(NOTICED_S);
    view_check(leader, nullptr, nullptr, nullptr, "after a pause");
}
