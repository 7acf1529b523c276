/* A leader that another one takes the place of while it may still believe in its lease: it handed over and hears nothing since,
 * or others take it for dead, as its address refuses them (a firewall). Meanwhile there are reads on it and writes on all others,
 * one after the other: what it shows may lack none of those. With plan.reads, one other node hears only the old leader, late,
 * and is read from too. */
#include "tests/sim/script.h"

enum { SHOWN_MS = 400, HAND_OVER_MS = 6, LOYAL_READERS = 3, LOYAL_DELAY_MS = 60 };

static bool wanted(const struct sim_node *n, int64_t until)
{
    return n->state == NODE_UP && script_clients && sim_now_us() < until;
}

static void session(struct sim_node *n, int (*act)(struct client *c))
{
    int64_t until = sim_now_us() + SHOWN_MS * SIM_MS;
    struct client *c = client_new(n);
    while (wanted(n, until)) {
        n->busy++;
        n->between++;
        act(c);
        n->between--;
        n->busy--;
        sim_sleep((int64_t)sim_below(4 * SIM_MS));
    }
    n->clients--;
    client_free(&c);
}

static int write_any(struct client *c)
{
    client_act(c);
    return 0;
}

static void reads(void *arg)
{
    session(arg, client_read);
}

static void writes(void *arg)
{
    session(arg, write_any);
}

static void others_cut(unsigned leader, unsigned loyal)
{
    for (unsigned i = 1; i <= NODES; i++)
        if (i != leader && i != loyal)
            fault_cut(i, leader, SHOWN_MS * SIM_MS);
}

static void mend(unsigned a, unsigned b)
{
    sim_net_refuse(a, b, false);
}

static void others_refused(unsigned leader, unsigned loyal)
{
    sim_counts.cuts++;
    for (unsigned i = 1; i <= NODES; i++) {
        if (i == leader || i == loyal)
            continue;
        sim_net_refuse(i, leader, true);
        sim_net_refuse(leader, i, true);
        fault_later(2 * SHOWN_MS * SIM_MS, mend, i, leader);
        fault_later(2 * SHOWN_MS * SIM_MS, mend, leader, i);
    }
}

static void session_spawn(struct sim_node *n, void (*run)(void *))
{
    n->clients++;
    sim_spawn(n->host, "depose", run, n);
}

static void undelay(unsigned a, unsigned b)
{
    sim_net_faults(a, b, NULL);
}

/* Returns its host's index; 0: none. */
static unsigned loyal_begin(struct sim_node *leader)
{
    struct sim_node *n = plan.reads ? node_any(NODE_UP) : NULL;
    if (!n || n == leader)
        return 0;
    unsigned loyal = sim_host_index(n->host), old = sim_host_index(leader->host);
    unsigned delay_us = (unsigned)sim_between(1, LOYAL_DELAY_MS) * SIM_MS;
    sim_net_faults(old, loyal, &(struct sim_net_faults){.delay_min_us = delay_us, .delay_max_us = delay_us});
    fault_later(SHOWN_MS * SIM_MS, undelay, old, loyal);
    for (unsigned i = 1; i <= NODES; i++)
        if (i != old && i != loyal)
            fault_cut(i, loyal, SHOWN_MS * SIM_MS);
    for (unsigned i = 0; i < LOYAL_READERS; i++)
        session_spawn(n, reads);
    return loyal;
}

void fault_depose(void)
{
    struct sim_node *leader = node_leader();
    if (!leader)
        return;
    for (unsigned i = 0; i < NODES; i++)
        if (nodes[i].state == NODE_UP)
            session_spawn(&nodes[i], &nodes[i] == leader ? reads : writes);
    unsigned loyal = loyal_begin(leader);
    sim_sleep((int64_t)sim_below(40) * SIM_MS); /* it has a lease by then */
    if (sim_chance(400000)) {
        others_refused(sim_host_index(leader->host), loyal);
        return;
    }
    sim_counts.handovers++;
    fault_later((int64_t)sim_below(HAND_OVER_MS * SIM_MS), others_cut, sim_host_index(leader->host), loyal);
    node_member(leader, LEADER_TRANSFER, NULL, NULL, 0, false, NULL);
}
