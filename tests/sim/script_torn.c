/* The last acknowledged entries are on the leader and on one follower. That follower loses power, and the entries are
 * corrupted on its disk, while the leader is down. The other follower must not be elected with its vote.
 *
 * With the two-zone rule the same must hold, although a write that was merely torn no longer restricts the vote. */
#include "replication/core/core.h"
#include "replication/condition.h"
#include "tests/sim/client.h"
#include "tests/sim/log.h"
#include "tests/sim/script.h"

enum { VOTER = 1, LAG_MS = 400, LEADER_DOWN_MS = 5000, FOLLOWER_DOWN_MS = 200, RESUME_S = 15, LOOK_US = 100 };

static struct sim_node *voter_besides(const struct sim_node *a, const struct sim_node *b)
{
    struct replication_now now;
    for (unsigned i = 0; i < NODES; i++)
        if (&nodes[i] != a && &nodes[i] != b && node_now(&nodes[i], &now) && now.role == VOTER)
            return &nodes[i];
    return NULL;
}

static struct log_disk *log_of(const struct sim_node *n)
{
    return log_disk(sim_host_index(n->host));
}

/* Returns as soon as an entry that the laggard lacks is applied, so that no sync after its acknowledgement can finish. */
static void commit_await(const struct sim_node *laggard)
{
    const struct log_disk *d = log_of(laggard);
    const int64_t until = sim_now_us() + (int64_t)LAG_MS * SIM_MS;
    while (sim_now_us() < until && (model.frontier < d->first + d->n || !list_empty(&d->under_way)))
        sim_sleep(LOOK_US);
}

void fault_torn_log(void)
{
    struct sim_node *leader = node_leader(), *holder = voter_besides(leader, NULL);
    struct sim_node *laggard = voter_besides(leader, holder);
    if (!leader || !laggard || !cluster_whole())
        return;
    fault_cut(sim_host_index(leader->host), sim_host_index(laggard->host), (int64_t)LAG_MS * SIM_MS);
    if (plan.two_zones)
        commit_await(laggard);
    else
        sim_sleep((int64_t)sim_between(LAG_MS / 4, LAG_MS - 1) * SIM_MS);
    if (leader->state != NODE_UP || holder->state != NODE_UP)
        return;
    node_crash(leader, false, (int64_t)LEADER_DOWN_MS * SIM_MS);
    node_crash(holder, true, (int64_t)FOLLOWER_DOWN_MS * SIM_MS);
    struct log_disk *d = log_of(holder);
    uint64_t first_lacked = log_of(laggard)->first + log_of(laggard)->n;
    if (first_lacked < d->first || first_lacked >= d->first + d->n)
        return;
    d->bad = first_lacked;
    d->bad_closed = false;
    sim_counts.flips++;
    cluster_damaged();
    holder->damaged = true;
    for (unsigned ms = 0; plan.two_zones && ms < LEADER_DOWN_MS / 2; ms += FOLLOWER_DOWN_MS) {
        sim_sleep((int64_t)FOLLOWER_DOWN_MS * SIM_MS);
        nodes_supervise();
    }
    sim_sleep((int64_t)LEADER_DOWN_MS * SIM_MS);
}

/* The first two nodes share a zone (node_zone). */
void fault_torn_site(void)
{
    sim_sleep(SIM_S); /* all nodes learn of the rule */
    if (!cluster_whole())
        return;
    for (unsigned i = 0; i < 2; i++) {
        node_crash(&nodes[i], true, i == 0 ? (int64_t)10 * RESUME_S * SIM_S : 0);
        log_of(&nodes[i])->torn = true;
    }
    progress_await(&nodes[2], RESUME_S, "after a power cut tore the logs of one zone");
    node_start(&nodes[0]);
    sim_sleep((int64_t)LEADER_DOWN_MS * SIM_MS);
    fault_torn_log();
}

static bool reports_torn_log(const struct sim_node *n)
{
    struct conditions problems = {0};
    torn_log_problems(n->r, &problems);
    const bool is_reported = conditions_find(&problems, CONDITION_TORN_LOG);
    conditions_close(&problems);
    return is_reported;
}

bool torn_log_needs_recovery(void)
{
    const struct sim_node *torn = NULL;
    for (unsigned i = 0; i < NODES; i++)
        if (nodes[i].state == NODE_UP && reports_torn_log(&nodes[i]))
            torn = &nodes[i];
    if (!torn || node_leader())
        return false;
    unsigned lost = 0, intact = 0;
    for (unsigned i = 0; i < NODES; i++) {
        if (!core_is_voter(torn->r, nodes[i].id))
            continue;
        lost += nodes[i].state == NODE_ASIDE;
        intact += nodes[i].state != NODE_ASIDE && (nodes[i].state != NODE_UP || !reports_torn_log(&nodes[i]));
    }
    return lost > 0 && intact <= core_voters(torn->r) / 2;
}
