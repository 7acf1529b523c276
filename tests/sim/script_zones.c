/* The two-zone rule: it is set while faults are under way, every acknowledgement is checked against the disks, and in the end a
 * zone is cut off. Runs on the scripts' host, apart from the checks. */
#include "replication/zone_barrier.h"
#include "tests/sim/client.h"
#include "tests/sim/log.h"

enum { SET_WITHIN_MS = 8000, AWAY_S = 10, DEGRADE_S = 3, BACK_S = 30, ACTS = 20, REFUSAL_US = 400 * SIM_MS, VOTER = 1 };

static uint64_t rule_index; /* the rule holds for entries after this one; 0: for none */

/* ---- checks ---- */

static bool is_exempt(uint64_t index, int64_t begun_us)
{
    for (unsigned i = 0; i < NODES; i++)
        if (nodes[i].damaged || nodes[i].rotten || nodes[i].state == NODE_ASIDE)
            return true;
    return rule_index == 0 || index <= rule_index || sim_disk_wiped_us() >= begun_us;
}

static bool spans_two_zones(const bool has[NODES])
{
    for (unsigned i = 0; i < NODES; i++)
        for (unsigned k = 0; k < i; k++)
            if (has[i] && has[k] && strcmp(node_zone(&nodes[i]), node_zone(&nodes[k])) != 0)
                return true;
    return false;
}

void zones_check_entry(uint64_t index, int64_t begun_us)
{
    bool has[NODES];
    if (is_exempt(index, begun_us))
        return;
    for (unsigned i = 0; i < NODES; i++) {
        const struct log_disk *d = log_disk(i + 1);
        has[i] = (d->n > 0 && d->first + d->n > index) || (d->snapshot && d->snapshot->index >= index);
    }
    if (!spans_two_zones(has))
        sim_fail(&sim_counts.lost, "entry %llu is acknowledged, and is on disk in one zone only",
                 (unsigned long long)index);
}

/* A host that does not run may have it. */
void zones_check_body(const struct body_hash *hash, int64_t until_ms, uint64_t index, int64_t begun_us)
{
    bool has[NODES];
    if (is_exempt(index, begun_us) || model.time_ms >= until_ms)
        return;
    for (unsigned i = 0; i < NODES; i++)
        has[i] = nodes[i].state == NODE_UP ? blob_has(nodes[i].blobs, hash) : nodes[i].state != NODE_NONE;
    if (!spans_two_zones(has))
        sim_fail(&sim_counts.lost, "a message is acknowledged, and its body is in one zone only");
}

/* ---- the settings ---- */

struct change {
    const char *name, *value;
};

static int change_run(struct sim_node *n, void *arg)
{
    const struct change *change = arg;
    struct client *c = client_new(n);
    c->one_zone = true;
    n->busy++;
    n->between++;
    n->clients++;
    int rc = client_setting(c, change->name, change->value);
    n->between--;
    n->busy--;
    n->clients--;
    client_free(&c);
    return rc;
}

static bool change_make(struct sim_node *n, struct change *change)
{
    return n && node_call(n, change_run, change, (int64_t)10 * SIM_S) == 0;
}

void zones_rule_set(void *arg)
{
    static struct change rule = {ZONES_SETTING, "2"};
    (void)arg;
    sim_sleep((int64_t)sim_below(SET_WITHIN_MS) * SIM_MS);
    while (!change_make(node_any(NODE_UP), &rule))
        sim_sleep((int64_t)200 * SIM_MS);
    rule_index = check_acknowledged_index();
}

/* ---- a zone is cut off ---- */

/* A node of the zone with most of the voters. */
static struct sim_node *survivor_find(void)
{
    struct replication_now now;
    struct sim_node *found[2] = {NULL, NULL};
    unsigned voters[2] = {0, 0};
    for (unsigned i = 0; i < NODES; i++) {
        unsigned zone = strcmp(node_zone(&nodes[i]), node_zone(&nodes[0])) != 0;
        if (node_now(&nodes[i], &now) && now.role == VOTER) {
            found[zone] = &nodes[i];
            voters[zone]++;
        }
    }
    if (plan.zones_auto && (voters[0] == 0 || voters[1] == 0))
        return NULL;
    return voters[0] == voters[1] ? NULL : found[voters[1] > voters[0]];
}

/* A repeated request that finds its change in the node's store. */
static int retry_run(struct sim_node *n, void *arg)
{
    struct client *c = client_new(n);
    struct zone_barrier b = {.task.run = client_done, .home = &c->home};
    struct store_position seen;
    int64_t begun = sim_now_us();
    (void)arg;
    store_position(n->store, &seen);
    n->between++;
    replication_zone_wait(n->r, &b);
    client_wait(c);
    n->between--;
    if (b.status == 0)
        zones_check_entry(seen.index, begun);
    client_free(&c);
    return b.status;
}

static int retry(struct sim_node *n)
{
    return n->state == NODE_UP ? node_call(n, retry_run, NULL, (int64_t)BACK_S * SIM_S) : ERR_UNAVAILABLE;
}

static void zone_cut(const struct sim_node *survivor)
{
    for (unsigned a = 0; a < NODES; a++)
        for (unsigned b = 0; b < NODES; b++)
            if (strcmp(node_zone(&nodes[a]), node_zone(&nodes[b])) != 0)
                sim_net_cut(a + 1, b + 1, true);
    for (const int64_t until = sim_now_us() + (int64_t)AWAY_S * SIM_S; sim_now_us() < until;) {
        if (progress_write(&nodes[survivor - nodes]) == 0)
            sim_fail(&sim_counts.lost, "a write is acknowledged while the second zone is cut off");
        sim_sleep((int64_t)200 * SIM_MS);
    }
}

static uint64_t other_zone_missing(const struct sim_node *survivor)
{
    uint64_t least = UINT64_MAX;
    for (unsigned i = 0; i < NODES; i++)
        if (nodes[i].state == NODE_UP && strcmp(node_zone(&nodes[i]), node_zone(survivor)) != 0 &&
            blob_missing_count(nodes[i].blobs) < least)
            least = blob_missing_count(nodes[i].blobs);
    return least == UINT64_MAX ? 0 : least;
}

static int sessions_act(struct sim_node *n, void *arg)
{
    struct client *c = client_new(n);
    (void)arg;
    n->clients++;
    for (unsigned i = 0; i < ACTS; i++) {
        n->busy++;
        n->between++;
        client_act(c);
        n->between--;
        n->busy--;
    }
    n->clients--;
    client_free(&c);
    return 0;
}

/* Directly after the first write in one zone, the other zone gets the log again, but no bodies. */
static void return_without_bodies(struct sim_node *survivor, uint64_t missing_before)
{
    node_call(survivor, sessions_act, NULL, (int64_t)BACK_S * SIM_S);
    faults_heal();
    for (unsigned a = 0; a < NODES; a++)
        for (unsigned b = 0; b < NODES; b++)
            if (strcmp(node_zone(&nodes[a]), node_zone(&nodes[b])) != 0)
                sim_net_faults(a + 1, b + 1, &(struct sim_net_faults){.bodies_stalled = true});
    sim_sleep((int64_t)DEGRADE_S * SIM_S);
    if (missing_before == 0 && other_zone_missing(survivor) > 0 && !node_health(survivor).zone_degraded)
        sim_fail(&sim_counts.other, "acknowledgement is no longer degraded, and the second zone lacks bodies");
}

static void degrade_check(struct sim_node *survivor)
{
    static struct change degrade = {ZONES_DEGRADE_SETTING, "3"};
    uint64_t index = rule_index;
    const uint64_t missing_before = other_zone_missing(survivor);
    rule_index = 0;
    if (!change_make(survivor, &degrade))
        sim_fail(&sim_counts.other, "the setting cannot be changed in one zone");
    progress_await(survivor, DEGRADE_S + AWAY_S, "with acknowledge.degrade_after_s");
    if (sim_seed % 2) {
        sim_sleep(SIM_S);
        if (!node_health(survivor).zone_degraded)
            sim_fail(&sim_counts.other, "one zone acknowledges writes, and the node does not say so");
    } else {
        return_without_bodies(survivor, missing_before);
    }
    faults_heal();
    for (const int64_t until = sim_now_us() + (int64_t)BACK_S * SIM_S; node_health(survivor).zone_degraded;) {
        if (sim_now_us() > until)
            sim_fail(&sim_counts.other, "acknowledgement is still degraded %d s after the zone returned", BACK_S);
        sim_sleep((int64_t)200 * SIM_MS);
    }
    rule_index = index > model.frontier ? index : model.frontier;
}

void fault_zone_away(void)
{
    struct sim_node *survivor = survivor_find();
    if (survivor && plan.zones_auto) /* the faults may have left the voters in one zone for a while */
        rule_index = check_acknowledged_index();
    if (!survivor || rule_index == 0)
        return;
    progress_await(survivor, BACK_S, "with both zones well");
    zone_cut(survivor);
    int64_t begun = sim_now_us();
    if (progress_write(survivor) != ERR_UNAVAILABLE || sim_now_us() - begun > REFUSAL_US)
        sim_fail(&sim_counts.other, "%d s after the second zone went away, a write is not refused at once", AWAY_S);
    (void)retry(survivor);
    if (sim_chance(500000))
        degrade_check(survivor);
    faults_heal();
    progress_await(survivor, BACK_S, "after the second zone returned");
    for (const int64_t until = sim_now_us() + (int64_t)BACK_S * SIM_S; retry(survivor) != 0; sim_sleep(SIM_S))
        if (sim_now_us() > until)
            sim_fail(&sim_counts.other, "no zone barrier passes after the second zone returned");
}
