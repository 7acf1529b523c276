/* Converts queue.sources to pools. Each run takes the next step that the stored state lacks: first the assignments, then one command
 * that adds the addresses to queue.pools and removes queue.sources. Until then the old lines apply. On a shared thread. */
#include "node/transport/outbound/queue/pool_migration.h"

#include "base/arena_take.h"
#include "node/core/cluster/setting.h"
#include "node/core/runtime/proposal.h"
#include "node/core/runtime/waiter.h"
#include "node/core/settings/pools.h"
#include "store/attribute_value.h"
#include "store/safe_defaults.h"

/* Two domain aliases can lead to one owner, which a command must not name twice. */
static void assignments_add(struct store_view *v, const struct routes *r, struct arena *a, Merlion__AttributesSet *set)
{
    const struct route_pool_line *line;
    struct attribute_owner owner;
    json_auto_t *seen = json_object();
    for (unsigned i = 0; set->n_changes < ATTRIBUTE_CHANGES_MAX && (line = route_pool_line(r, i)); i++) {
        if (!strchr(line->key, '@') || !pool_old_line_owner(v, r, a, line->key, &owner) ||
            attribute_value(v, owner, POOL_ATTRIBUTE).n > 0)
            continue;
        const struct slice key = owner.account ? slice_make(&owner.account, sizeof owner.account) : owner.name;
        if (!json_object_getn(seen, (const char *)key.p, key.n))
            attributes_command_add(a, set, owner, SLICE_LITERAL(POOL_ATTRIBUTE), slice_str(line->pool));
        json_object_setn_new_nocheck(seen, (const char *)key.p, key.n, json_true());
    }
}

/* False: nothing is to be converted. */
static bool step_make(struct store_view *v, struct arena *a, struct setting_command *step)
{
    const struct slice sources = pools_old_sources(v), pools = setting_value(v, SETTING_QUEUE_POOLS);
    struct routes *r = sources.n > 0 && store_view_format(v) >= STORE_FORMAT_SAFE_DEFAULTS ? pools_load(v) : nullptr;
    struct buf merged = {};
    if (!r)
        return false;
    Merlion__AttributesSet *set = attributes_command(a, &step->command);
    assignments_add(v, r, a, set);
    routes_free(&r);
    if (set->n_changes > 0)
        return true;
    pools_merge(pools, sources, false, &merged);
    setting_swap_command(step, setting_name(SETTING_QUEUE_POOLS), arena_take(a, &merged), arena_copy(a, pools));
    setting_swap_add(step, OLD_SOURCES_SETTING, SLICE_LITERAL(""), arena_copy(a, sources));
    return true;
}

int pool_migration_run(struct background_job *job)
{
    struct store_view *v;
    struct setting_command step;
    AUTO_ARENA a = {};
    struct waiter w;
    struct proposal p;
    int rc = store_view_open(job->services->store, &v);
    const bool has_step = rc == 0 && step_make(v, &a, &step);
    store_view_close(&v);
    if (has_step) {
        waiter_init(&w);
        proposal_begin(&p, job->services->replication, &w, &step.command, 0);
        waiter_wait(&w);
        waiter_close(&w);
        rc = proposal_end(&p, nullptr);
        job->rest_ms = rc == 0 ? 0 : job->rest_ms;
    }
    return rc;
}
