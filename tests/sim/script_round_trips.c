/* Counts the round trips of a read on each node, with all nodes far apart and beside six other readers. */
#include "tests/sim/script.h"

enum {
    VOTER = 1,
    ROUND_TRIP_US = 40 * SIM_MS,
    READERS = 7,
    READS = 15,
    PERCENT_MAX = 130,
    TRIES = 4, /* the leader or the voters may still change */
};

struct tally {
    struct sim_node *node;
    unsigned readers;
    int64_t waited_us;
};

static void reader_run(void *arg)
{
    struct tally *t = arg;
    struct client *c = client_new(t->node);
    t->node->between++;
    for (unsigned i = 0; i < READS; i++) {
        sim_sleep((int64_t)sim_below(ROUND_TRIP_US));
        int64_t begun = sim_now_us();
        t->waited_us += client_read(c) == 0 ? sim_now_us() - begun : SIM_S;
    }
    t->node->between--;
    client_free(&c);
    t->readers--;
}

static int readers_run(struct sim_node *n, void *arg)
{
    struct tally *t = arg;
    for (t->readers = 0; t->readers < READERS; t->readers++)
        sim_spawn(n->host, "reader", reader_run, t);
    while (t->readers > 0)
        sim_sleep(ROUND_TRIP_US);
    return 0;
}

/* The mean, in hundredths of a round trip. */
static int64_t read_percent(struct sim_node *n)
{
    struct tally *t = mem_zalloc(sizeof *t); /* left behind if the host dies */
    t->node = n;
    if (node_call(n, readers_run, t, (int64_t)60 * SIM_S) != 0)
        sim_fail(&sim_counts.other, "reads on host %u do not end", sim_host_index(n->host));
    int64_t percent = 100 * t->waited_us / ((int64_t)READERS * READS * ROUND_TRIP_US);
    mem_free(t);
    return percent;
}

static bool is_voter(const struct sim_node *n)
{
    struct replication_now now;
    return node_now(n, &now) && now.role == VOTER;
}

static int64_t trips_expected(const struct sim_node *n)
{
    unsigned voters = 0;
    for (unsigned i = 0; i < NODES; i++)
        voters += is_voter(&nodes[i]);
    return n == node_leader() || (is_voter(n) && voters <= 3) ? 1 : 2;
}

static void node_check(struct sim_node *n)
{
    for (unsigned tries = 1;; tries++) {
        int64_t percent = read_percent(n);
        int64_t trips = trips_expected(n);
        if (percent <= trips * PERCENT_MAX)
            return;
        if (tries == TRIES)
            sim_fail(&sim_counts.other, "a read on host %u takes %.2f round trips instead of %d",
                     sim_host_index(n->host), (double)percent / 100, (int)trips);
    }
}

void round_trips_check(void)
{
    const struct sim_net_faults far = {.delay_min_us = ROUND_TRIP_US / 2, .delay_max_us = ROUND_TRIP_US / 2};
    for (unsigned a = 1; a <= NODES; a++)
        for (unsigned b = 1; b <= NODES; b++)
            sim_net_faults(a, b, &far);
    for (unsigned i = 0; i < NODES; i++)
        if (nodes[i].state == NODE_UP)
            node_check(&nodes[i]);
    faults_heal();
}
