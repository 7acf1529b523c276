/* Finds out which nodes can use the addresses of the pools (pool_watch.h). Main thread. */
#include "node/transport/outbound/queue/pool_watch.h"

#include "base/clock.h"
#include "base/hash.h"
#include "base/json.h"
#include "node/core/settings/pools.h"
#include "node/transport/outbound/queue/queue.h"
#include "replication/condition.h"
#include "store/safe_defaults.h"

static constexpr int64_t REPORT_MS = 5000; /* how long an announcement counts, and how long all nodes get to make one */

struct pool_watch {
    struct questions *questions;
    struct report {
        uint64_t member;
        int64_t at_ms; /* steady */
        struct buf addresses;
    } reports[REPLICATION_MEMBERS_MAX];
    json_t *nodes;      /* by address: an object with the nodes' names as keys */
    uint64_t table;     /* a checksum of the pools' addresses */
    int64_t changed_ms; /* steady: since when that is the same */
};

static void report_take(struct pool_watch *w, uint64_t member, struct slice addresses)
{
    struct report *slot = w->reports;
    for (struct report *r = slot; r < w->reports + REPLICATION_MEMBERS_MAX && slot->member != member; r++)
        if (r->member == member || r->at_ms < slot->at_ms)
            slot = r;
    slot->member = member;
    slot->at_ms = clock_steady_ms();
    buf_set(&slot->addresses, addresses);
}

static void announced(void *watch, struct asked *a)
{
    report_take(watch, a->member, slice_make(a->bytes, a->n));
    asked_answer(&a, SLICE_LITERAL(""));
}

static void announce(struct pool_watch *w, struct background_job *job, const struct routes *r, struct slice name)
{
    const struct route_pool_line *line;
    AUTO_BUF usable = {};
    for (unsigned i = 0; queue_sends(job->services->queue) && (line = route_pool_line(r, i)); i++)
        if (pool_address_is_here(line, name))
            buf_printf(&usable, "%s ", line->key);
    questions_announce(w->questions, QUESTION_POOLS, buf_slice(&usable));
    report_take(w, job->now.id, buf_slice(&usable));
}

static json_t *member_of(json_t *object, struct slice key)
{
    if (!json_object_getn(object, (const char *)key.p, key.n))
        json_object_setn_new(object, (const char *)key.p, key.n, json_object());
    return json_object_getn(object, (const char *)key.p, key.n);
}

/* Returns how many members have reported. */
static unsigned nodes_collect(struct pool_watch *w, struct store_view *v)
{
    struct store_member m;
    unsigned n = 0;
    for (struct report *r = w->reports; r < w->reports + REPLICATION_MEMBERS_MAX; r++) {
        if (clock_steady_ms() - r->at_ms > REPORT_MS || store_member_get(v, r->member, &m) != 0)
            continue;
        n++;
        for (struct slice rest = buf_slice(&r->addresses), address; (address = slice_word(&rest)).n > 0;)
            member_of(member_of(w->nodes, address), m.name);
    }
    return n;
}

/* {POOL: {nodes: {NAME}, addresses: {ADDRESS}}} */
static json_t *pools_collect(const struct pool_watch *w, const struct routes *r)
{
    const struct route_pool_line *line;
    json_t *pools = json_object();
    for (unsigned i = 0; (line = route_pool_line(r, i)); i++) {
        if (!line->is_address)
            continue;
        json_t *pool = member_of(pools, slice_str(line->pool));
        member_of(member_of(pool, SLICE_LITERAL("addresses")), slice_str(line->key));
        json_object_update(member_of(pool, SLICE_LITERAL("nodes")), json_object_get(w->nodes, line->key));
    }
    return pools;
}

/* One condition for all pools that exactly so many nodes can use. */
static void pools_report(json_t *pools, size_t nodes, enum condition_code code, struct conditions *out)
{
    AUTO_BUF text = {};
    JSON_EACH_MEMBER(name, pool, pools) {
        if (json_object_size(json_object_get(pool, "nodes")) != nodes)
            continue;
        buf_printf(&text, "%sthe pool %s with", buf_len(&text) ? "; " : "", name);
        JSON_EACH_MEMBER(key, unused, json_object_get(pool, "addresses"))
            buf_printf(&text, " %s", key);
        const char *node = json_object_iter_key(json_object_iter(json_object_get(pool, "nodes")));
        buf_printf(&text, " is usable %s%s", node ? "only on " : "on no node", node ? node : "");
    }
    if (buf_len(&text) > 0)
        condition_add_for(out, code, "cluster", "%.*s", (int)buf_len(&text), (const char *)buf_slice(&text).p);
}

static bool member_count(void *count, const struct store_member *m)
{
    *(unsigned *)count += m->invited_until_ms == 0;
    return true;
}

/* Before the upgrade is finalized, a silent node may run 0.8.0 and have any address. */
static void pools_judge(struct pool_watch *w, struct background_job *job, struct store_view *v, const struct routes *r)
{
    unsigned members = 0;
    store_member_each(v, member_count, &members);
    const bool is_known = nodes_collect(w, v) == members || store_view_format(v) >= STORE_FORMAT_SAFE_DEFAULTS;
    json_auto_t *pools = pools_collect(w, r);
    JSON_EACH_MEMBER(name, pool, pools)
        if (json_object_size(json_object_get(pool, "nodes")) > 0)
            queue_pool_serve(job->services->queue, slice_str(name));
    if (job->now.is_leader && is_known && clock_steady_ms() - w->changed_ms > REPORT_MS) {
        pools_report(pools, 0, CONDITION_POOL_UNUSABLE, &job->conditions);
        if (members > 1)
            pools_report(pools, 1, CONDITION_POOL_ON_ONE_NODE, &job->conditions);
    }
}

[[nodiscard]] static int watch_run(struct background_job *job)
{
    struct pool_watch *w = job->state;
    AUTO_VIEW v = nullptr;
    struct store_member self;
    const int rc = store_view_open(job->services->store, &v);
    if (rc)
        return rc;
    const struct slice pools = setting_value(v, SETTING_QUEUE_POOLS), sources = pools_old_sources(v);
    const uint64_t table = checksum64(pools) ^ checksum64(sources) << 1;
    AUTO_ROUTES r = pools_parse(SLICE_LITERAL(""), pools, sources);
    w->changed_ms = table == w->table ? w->changed_ms : clock_steady_ms();
    w->table = table;
    json_object_clear(w->nodes);
    if (r && route_pool_line(r, 0) && job->services->queue && store_member_get(v, job->now.id, &self) == 0) {
        announce(w, job, r, self.name);
        pools_judge(w, job, v, r);
    }
    return 0;
}

json_t *pool_watch_nodes(const struct pool_watch *w, const char *address)
{
    json_t *names = json_array();
    JSON_EACH_MEMBER(name, unused, json_object_get(w->nodes, address))
        json_array_append_new(names, json_string(name));
    return names;
}

struct pool_watch *pool_watch_new(struct questions *questions)
{
    struct pool_watch *w = mem_zalloc(sizeof *w);
    w->questions = questions;
    w->nodes = json_object();
    questions_answerer_set(questions, QUESTION_POOLS, announced, w);
    return w;
}

static void watch_close(struct background_job *job)
{
    struct pool_watch *w = job->state;
    for (unsigned i = 0; i < REPLICATION_MEMBERS_MAX; i++)
        buf_close(&w->reports[i].addresses);
    json_decref(w->nodes);
    mem_free(w);
}

const struct background_calls pool_watch_job = {.run = watch_run, .close = watch_close};
