/* The size and health of a paired cluster, for `pair list`. METHOD_HEALTH returns only the counts in `fields`, each a u64.
 * Main loop. */
#include "base/json.h"
#include "node/core/cluster/health_report.h"
#include "node/pairing/internal.h"

static const char *const fields[] = {"users", "messages", "bytes", "metadata_bytes", "nodes", "problems"};
enum { FIELD_N = sizeof fields / sizeof fields[0], NAMES_MAX = 100 };

int pair_health_serve(struct pair_request *r)
{
    struct store_stats stats;
    store_stats(r->services->store, &stats);
    const json_t *health = health_report_get(*r->services->pairing->health);
    const size_t nodes = json_array_size(json_object_get(health, "members"));
    const size_t problems = json_array_size(json_object_get(health, "problems"));
    const uint64_t values[FIELD_N] = {stats.accounts, stats.messages, stats.body_bytes, stats.used, nodes, problems};
    for (unsigned k = 0; k < FIELD_N; k++)
        buf_put_u64(&r->reply, values[k]);
    return 0;
}

static void domains_describe(struct frame *job, uint64_t cluster, json_t *row)
{
    json_t *names = json_array();
    pair_routes_cached(job, cluster, names);
    json_object_set_new(row, "domain_count", json_integer((json_int_t)json_array_size(names)));
    while (json_array_size(names) > NAMES_MAX)
        json_array_remove(names, json_array_size(names) - 1);
    json_object_set_new(row, "domains", names);
}

void pair_describe(struct frame *job, uint64_t cluster, json_t *row)
{
    AUTO(pair_call) call = {.cluster = cluster, .method = METHOD_HEALTH};
    int rc = pair_job_call(job, &call);
    struct reader in = {.in = buf_slice(&call.reply)};
    for (unsigned k = 0; k < FIELD_N; k++)
        json_object_set_new(row, fields[k], rc ? json_null() : json_integer((json_int_t)(read_u64(&in) & INT64_MAX)));
    bool has_problems = json_get_int(row, "problems") > 0;
    json_object_set_new(row, "health", json_string(rc ? "unreachable" : has_problems ? "degraded" : "ok"));
    json_object_set_new(row, "error", rc ? json_string(call.why.text) : json_null());
    domains_describe(job, cluster, row);
}
