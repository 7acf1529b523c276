/* Trouble that only bodies mind: the janitor that frees their space, hours that end their leases, and power that fails
 * before the blob log has synced what the state refers to already. */
#include "tests/sim/script.h"
#include "tests/sim/tiering.h"

enum {
    STALL_MAX_MS = 600,
    HOURS_MIN_MS = 130 * 60 * 1000,
    HOURS_MAX_MS = 300 * 60 * 1000,
    HOURS_ALL_MS = 20 * 60 * 60 * 1000, /* a join token is good for a day, and the script makes no second one */
    SENT_MAX_MS = 15,                   /* from proposing a command to its being in a log */
    BODIES_SLOW_MS = 400                /* a sync of theirs, on a bad day */
};

/* ---- the janitor, as node/maintenance/janitor.c ---- */

static struct body_hash looked_at;
static unsigned stalled;

const struct body_hash *janitor_looks_at(void)
{
    return stalled ? &looked_at : NULL;
}

/* Whatever else happens may happen between its look at the state and what it makes of it. */
static void stall(const struct body_hash *hash)
{
    sim_trace("janitor of host %u stands still", sim_host_index(sim_host_now()));
    looked_at = *hash;
    stalled++;
    sim_sleep((int64_t)sim_below(STALL_MAX_MS) * SIM_MS);
    stalled--;
}

static bool body_live(void *arg, const struct body_hash *hash)
{
    struct sim_node *n = arg;
    struct store_view *v;
    struct store_content content;
    if (store_view_open(n->store, &v) != 0)
        return true;
    bool live = store_content_get(v, hash, &content) == 0 && !content.pack;
    store_view_close(&v);
    if (!live && sim_chance(plan.janitor_stalls_ppm))
        stall(hash);
    return live;
}

static bool body_cold(void *arg, const struct body_hash *hash)
{
    struct sim_node *n = arg;
    struct store_view *v;
    struct store_content content;
    if (store_view_open(n->store, &v) != 0)
        return false;
    bool cold = store_content_get(v, hash, &content) == 0 && content.pack;
    store_view_close(&v);
    if (cold && sim_chance(plan.janitor_stalls_ppm / 16))
        stall(hash);
    return cold;
}

static uint64_t collect(struct sim_node *n)
{
    struct store_position p;
    if (n->state != NODE_UP)
        return 0;
    store_position(n->store, &p);
    return blob_collect_tiered(n->blobs, p.time_ms, body_live, TIERING_LINGER_MS, plan.tiering ? body_cold : NULL, n);
}

void janitor_run(void *arg)
{
    struct sim_node *n = arg;
    while (n->state == NODE_UP && script_clients) {
        sim_sleep((int64_t)sim_below(2 * plan.collect_ms) * SIM_MS);
        while (collect(n) > 0)
            sim_counts.collected++;
    }
    n->clients--;
}

/* ---- at a moment when a command with a body is on its way ---- */

static bool hours_awaited, power_awaited;
static int64_t hours_passed_ms;

int64_t hours_skipped_ms(void)
{
    return hours_passed_ms;
}

void hours_skip(int64_t ms)
{
    if (hours_passed_ms + ms > HOURS_ALL_MS)
        return;
    hours_passed_ms += ms;
    sim_trace("hours pass");
    sim_clocks_skip(ms);
}

static void hours_pass(unsigned a, unsigned b)
{
    (void)a, (void)b;
    hours_skip((int64_t)sim_between(HOURS_MIN_MS, HOURS_MAX_MS));
}

static void majority_goes(unsigned a, unsigned b)
{
    int64_t us = (int64_t)sim_between(2000, 15000) * SIM_MS;
    for (a = 1; a <= NODES; a++)
        for (b = 1; b <= NODES; b++)
            if (a != b)
                fault_cut(a, b, us);
    fault_later(us / 4, hours_pass, 0, 0);
}

static void power_fails(unsigned a, unsigned b)
{
    (void)a, (void)b;
    for (unsigned i = 0; i < NODES; i++) {
        if (nodes[i].state != NODE_NONE && nodes[i].state != NODE_ASIDE)
            node_crash(&nodes[i], true, (int64_t)sim_between(100, 1500) * SIM_MS);
        sim_disk_faults(nodes[i].host, NULL);
    }
}

/* Longer than a body is kept for a command; mostly without a majority, so that what is in the log waits for all of it.
 */
void fault_hours(void)
{
    if (sim_chance(300000))
        hours_pass(0, 0);
    else
        hours_awaited = true;
}

/* Bodies are synced so slowly that the state is there before them. */
void fault_power_notice(void)
{
    struct sim_disk_faults f = {.bodies_us = BODIES_SLOW_MS * SIM_MS};
    power_awaited = true;
    for (unsigned i = 0; i < NODES; i++)
        sim_disk_faults(nodes[i].host, &f);
}

void fault_body_sent(void)
{
    if (hours_awaited)
        fault_later((int64_t)sim_below(SENT_MAX_MS * SIM_MS), majority_goes, 0, 0);
    hours_awaited = false;
}

void fault_notice_sent(void)
{
    if (power_awaited)
        fault_later((int64_t)sim_below(BODIES_SLOW_MS * SIM_MS), power_fails, 0, 0);
    power_awaited = false;
}
