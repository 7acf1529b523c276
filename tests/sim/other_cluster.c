/* A second cluster on the bucket (plan.claims), restored from this one's state. It does what release 0.4.0 does there: it
 * writes the notice, begins a lineage, and rotates its token. It is sometimes stopped for hours, and may be destroyed.
 * The packs that it inherited must stay until it has been silent for the quiet time and the grace period. */
#include "tests/sim/check_model.h"
#include "tests/sim/tiering.h"

enum {
    MINUTE_MS = 60 * 1000,
    ROTATE_MS = 60 * MINUTE_MS,
    SAFE_MS = COLD_QUIET_MS + CLAIM_GRACE_MS - 30 * MINUTE_MS, /* the nodes' clocks may be minutes off */
    STOPPED_PPM = 250000,
    DESTROYED_PPM = 200000,
    LINEAGE_PPM = 100000,
    SKIP_MIN_MS = 10 * MINUTE_MS,
    SKIP_MAX_MS = 35 * MINUTE_MS,
    SKIP_EVERY_MS = 900,
};

static struct {
    struct buf packs; /* names, PACK_NAME_SIZE each */
    uint64_t lineage; /* 0: it does not exist yet */
    int64_t wrote_ms, next_ms;
} other;

static int64_t now_ms(void)
{
    return sim_now_us() / SIM_MS + hours_skipped_ms();
}

static void number_put(const char *name, uint64_t n)
{
    char text[24];
    bucket_object_set(name, slice_make(text, (size_t)snprintf(text, sizeof text, "%016llx\n", (unsigned long long)n)));
}

bool other_cluster_exists(void)
{
    return other.lineage != 0;
}

void other_cluster_turn(void)
{
    char name[PACK_NAME_SIZE];
    if (buf_len(&other.packs) == 0 || now_ms() < other.next_ms)
        return;
    if (other.lineage == 0 || sim_chance(LINEAGE_PPM)) {
        other.lineage = sim_random() | 1;
        number_put("shared", sim_random() | 1);
    }
    (void)snprintf(name, sizeof name, "owner-%016llx", (unsigned long long)other.lineage);
    number_put(name, sim_random() | 1);
    other.wrote_ms = now_ms();
    if (sim_chance(DESTROYED_PPM))
        other.next_ms = INT64_MAX;
    else
        other.next_ms = now_ms() + (sim_chance(STOPPED_PPM) ? (int64_t)sim_between(ROTATE_MS, SAFE_MS) : ROTATE_MS);
    sim_trace("the other cluster writes %s%s", name, other.next_ms == INT64_MAX ? ", and is destroyed" : "");
}

static bool pack_inherit(void *arg, const struct store_pack *p)
{
    char name[PACK_NAME_SIZE] = "";
    (void)arg;
    store_pack_name(p, name);
    if (p->live_bodies > 0)
        buf_append(&other.packs, name, sizeof name);
    return true;
}

void other_cluster_restore(struct store_view *v)
{
    if (other.lineage || store_view_index(v) != model.frontier)
        return;
    store_pack_each(v, 0, pack_inherit, NULL);
    other_cluster_turn();
}

void other_cluster_check_removal(const char *name)
{
    const struct slice all = buf_slice(&other.packs);
    for (size_t at = 0; at < all.n; at += PACK_NAME_SIZE) {
        if (strcmp((const char *)all.p + at, name) != 0)
            continue;
        sim_trace("an inherited pack is deleted");
        if (now_ms() - other.wrote_ms < SAFE_MS)
            sim_fail(&sim_counts.lost, "%s is deleted %lld minutes after another cluster that uses it wrote", name,
                     (long long)(now_ms() - other.wrote_ms) / MINUTE_MS);
    }
}

void other_cluster_clock_run(void *arg)
{
    (void)arg;
    while (script_clients) {
        if (other.lineage)
            hours_skip((int64_t)sim_between(SKIP_MIN_MS, SKIP_MAX_MS));
        sim_sleep((int64_t)sim_below(SKIP_EVERY_MS) * SIM_MS);
    }
}
