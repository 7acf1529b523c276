/* Trouble that only bodies mind: the janitor that frees their space, hours that end their leases, and power that fails
 * before the blob log has synced what the state refers to already. */
#include "store/bodies/internal.h"
#include "store/compaction.h"
#include "tests/sim/script.h"
#include "tests/sim/tiering.h"

enum {
    STALL_MAX_MS = 600,
    HOURS_MIN_MS = 130 * 60 * 1000,
    HOURS_MAX_MS = 300 * 60 * 1000,
    HOURS_ALL_MS = 20 * 60 * 60 * 1000, /* a join token is good for a day, and the script makes no second one */
    HELD_PPM = 5000,
    SWEEP_PPM = 50000,
    GARBAGE_S = 60,
    SENT_MAX_MS = 15,    /* from proposing a command to its being in a log */
    BODIES_SLOW_MS = 400 /* a sync of theirs, on a bad day */
};

/* ---- the janitor, as node/operations/maintenance/janitor.c ---- */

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

/* ---- plan.compact ---- */

struct judge {
    struct sim_node *n;
    bool undecided;
};

/* Now and then a backup begins, and holds all bodies. */
static bool body_live_or_held(void *arg, const struct body_hash *hash)
{
    struct judge *j = arg;
    j->undecided = j->undecided || sim_chance(HELD_PPM);
    return j->undecided || body_live(j->n, hash);
}

static struct compaction compaction_make(struct judge *j, unsigned permille)
{
    struct store_position p;
    store_position(j->n->store, &p);
    j->undecided = false;
    return (struct compaction){.time_ms = p.time_ms,
                               .is_live = body_live_or_held,
                               .arg = j,
                               .undecided = &j->undecided,
                               .garbage_permille = permille,
                               .spare_bytes = 1};
}

/* False: it was incomplete. */
static bool sweep(struct sim_node *n)
{
    struct judge j = {n, false};
    struct blob_sweep s = {0};
    for (bool more = true; more && n->state == NODE_UP;) {
        const struct compaction c = compaction_make(&j, 0);
        struct blob_sweep after = s;
        more = blob_sweep_step(n->blobs, &c, &after);
        s = j.undecided ? s : after;
    }
    return !s.incomplete;
}

static uint64_t compact(struct sim_node *n, unsigned permille)
{
    struct judge j = {n, true};
    uint64_t freed = 0;
    while (!freed && j.undecided && n->state == NODE_UP) {
        const struct compaction c = compaction_make(&j, permille);
        freed = blob_compact(n->blobs, &c);
    }
    return freed;
}

/* Bytes of records whose bodies were neither referenced nor promised at that time. */
static uint64_t garbage_count(struct sim_node *n, const struct segment *s, int64_t time_ms)
{
    struct scan scan = {s->fd, SEGMENT_HEADER_SIZE, atomic_load(&s->end), false};
    struct scan_item item;
    uint64_t garbage = 0;
    for (enum scan_kind kind; (kind = scan_next(&scan, &item)) != SCAN_END;) {
        int64_t until_ms = 0;
        if (kind != SCAN_WHOLE || body_live(n, &item.header.hash))
            continue;
        if (!blob_length_until(n->blobs, &item.header.hash, &until_ms) || until_ms < time_ms)
            garbage += item.next - item.offset;
    }
    return garbage;
}

/* Odd seeds sweep, which must leave no garbage. Even ones compact as on a full disk. */
static int garbage_remove(struct sim_node *n, void *arg)
{
    struct segment_set *set = &n->blobs->segments;
    struct store_position p;
    struct segment *s;
    const unsigned permille = sim_seed % 2 ? 0 : COMPACTION_HARDEST_PERMILLE;
    (void)arg;
    store_position(n->store, &p);
    if (permille == 0 && !sweep(n))
        sim_fail(&sim_counts.other, "a sweep of a healthy node is incomplete");
    while (permille > 0 && compact(n, permille) > 0)
        continue;
    for (uint32_t number = segments_next(set, 1); number; number = segments_next(set, number + 1)) {
        if (segment_hold(set, number, &s))
            continue;
        const uint64_t garbage = garbage_count(n, s, p.time_ms), size = atomic_load(&s->end);
        segment_release(set, &s);
        if (garbage * 1000 > size * permille)
            sim_fail(&sim_counts.other, "segment %u keeps %llu bytes of purged mail in %llu", number,
                     (unsigned long long)garbage, (unsigned long long)size);
    }
    return 0;
}

void garbage_check(void)
{
    plan.janitor_stalls_ppm = 0;
    for (unsigned i = 0; i < NODES; i++)
        if (nodes[i].state == NODE_UP && node_call(&nodes[i], garbage_remove, NULL, (int64_t)GARBAGE_S * SIM_S) != 0)
            sim_fail(&sim_counts.other, "host %u does not finish collecting", i + 1);
}

/* ---- the janitor's rounds ---- */

static uint64_t collect(struct sim_node *n)
{
    struct store_position p;
    if (n->state != NODE_UP)
        return 0;
    if (plan.compact && sim_chance(SWEEP_PPM))
        (void)sweep(n);
    if (plan.compact)
        return compact(n, compaction_permille(sim_below(1000), 400, 1000));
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
