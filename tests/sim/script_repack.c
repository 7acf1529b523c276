/* Nodes repack their stores and the indexes of their bodies again and again, in small steps, while commands are applied and faults strike. The checks of
 * check_hook.c and of each start then see the new file. */
#include "store/index_rewrite.h"
#include "store/repack.h"
#include "tests/sim/script.h"

static bool is_wanted(const struct sim_node *n)
{
    return n->state == NODE_UP && script_clients;
}

static bool step(void *arg, uint64_t records, uint64_t total)
{
    (void)records, (void)total;
    sim_sleep((int64_t)sim_below(10 * (uint64_t)SIM_MS));
    return is_wanted(arg) && !sim_chance(2000);
}

/* Only a snapshot, the watch or a fault of the disk may stop it. */
static void repack(struct sim_node *n)
{
    const struct store_repack_order order = {.step_bytes = sim_between(200, 20000), .watch = {n, step}};
    struct err_detail e = {""};
    struct store_position before;
    store_position(n->store, &before);
    const int rc = store_repack(n->store, &order, &e);
    sim_trace("host %u repacks: %s", sim_host_index(n->host), err_name(rc));
    sim_counts.repacks += rc == 0;
    n->repacked = rc == 0 ? before.index : n->repacked;
    if (rc == 0 || rc == ERR_STALE || rc == ERR_CANCELED)
        return;
    if (rc == ERR_CORRUPT ? !n->flipped : !plan.weight[FAULT_DISK_ERROR] && !plan.weight[FAULT_DISK_FULL])
        sim_fail(&sim_counts.other, "repacking fails without a reason: %s: %s", err_name(rc), e.text);
}

/* A lost store would go unnoticed, because the node fills it again from the others. */
void repack_start_check(const struct sim_node *n, struct store *s)
{
    struct store_position p;
    store_position(s, &p);
    if (p.index < n->repacked)
        sim_fail(&sim_counts.lost, "a start finds a store that is older than its last repacking");
}

void repack_run(void *node)
{
    struct sim_node *n = node;
    while (is_wanted(n)) {
        sim_sleep((int64_t)sim_below(300) * SIM_MS);
        repack(n);
        if (is_wanted(n) && sim_chance(500000))
            sim_trace("index rewrite: %s", err_name(blob_index_rewrite(n->blobs, NULL, NULL)));
    }
    n->clients--;
}
