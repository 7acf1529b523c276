#include "node/operations/balancers/sources.h"

#include "base/file.h"
#include "node/core/runtime/proxy_trust.h"
#include "node/operations/balancers/inventory.h"
#include "store/safe_defaults.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>

#define PATH_FORMAT "%s/balancers"

json_t *balancer_sources_load(const struct config *c)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, PATH_FORMAT, c->data);
    json_t *known = json_load_file(path, 0, nullptr);
    return known ? known : json_object();
}

/* A failure, as on a full disk, costs nothing while the members report. */
static void save(const json_t *known, const struct config *c)
{
    char path[PATH_MAX];
    struct buf text = {};
    (void)snprintf(path, sizeof path, PATH_FORMAT, c->data);
    if (json_append(&text, known, JSON_COMPACT))
        (void)file_replace(path, buf_slice(&text), FILE_UNSYNCED);
    buf_close(&text);
}

static void publish(json_t *known, bool has_shared_address, bool trusts_subnets)
{
    struct member_balancers m = {.trusts_subnets = trusts_subnets};
    KEYS_EACH(id, known) {
        struct slice group = json_get_slice(json_object_get(known, id), "group");
        if (has_shared_address && m.shared_n < PROXY_SOURCES_MAX)
            m.shared_n += network_parse(slice_word(&group), &m.shared[m.shared_n]) == 0;
        KEYS_EACH(source, json_at(known, id, "sources"))
            if (m.source_n < PROXY_SOURCES_MAX)
                m.source_n += network_parse(slice_str(source), &m.sources[m.source_n]) == 0;
    }
    proxy_trust_set(&m);
}

/* A node that has just started does not know all of its sources yet. */
static void report_read(json_t *known, const json_t *report)
{
    char id[24];
    (void)snprintf(id, sizeof id, "%" PRIu64, json_get_u64(report, "id"));
    json_t *sources = json_copy(json_at(report, "balancer", "sources"));
    if (!sources) {
        json_object_del(known, id);
        return;
    }
    if (!json_get_bool(report, "settled"))
        json_object_update(sources, json_at(known, id, "sources"));
    json_object_set_new(known, id,
                        json_pack("{s:O*, s:o}", "group", json_at(report, "balancer", "group"), "sources", sources));
}

void balancer_sources_update(json_t **known, const struct config *c, const json_t *reports, struct store_view *v)
{
    json_t *next = json_object();
    size_t behind_others = 0; /* members that expect a load balancer, but run none */
    KEYS_EACH(key, *known) {
        struct store_member member;
        uint64_t id;
        if (slice_u64(slice_str(key), UINT64_MAX, &id) == 0 && store_member_get(v, id, &member) == 0)
            json_object_set(next, key, json_object_get(*known, key));
    }
    ELEMENTS_EACH(report, reports) {
        report_read(next, report);
        behind_others += json_get_bool(report, "proxied") && !json_object_get(report, "balancer");
    }
    if (!json_equal(next, *known))
        save(next, c);
    json_decref(*known);
    *known = next;
    /* One member's shared address must not cut a cluster off from separate load balancers that --balancer named by their subnet. */
    const bool has_shared_address = json_object_size(next) >= behind_others;
    publish(next, has_shared_address, store_view_format(v) < STORE_FORMAT_SAFE_DEFAULTS);
}
