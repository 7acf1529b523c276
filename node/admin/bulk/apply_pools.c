/* Pools of sending addresses in the files of `mailctl apply` (apply_pools.h). Any thread. */
#include "node/admin/bulk/apply_pools.h"

#include "base/domain_part.h"
#include "node/admin/bulk/apply_attributes.h"
#include "node/admin/common/attributes.h"
#include "store/attribute_value.h"

#define NONE SLICE_LITERAL("")

const char *apply_pool_read(const json_t *given, struct buf *out)
{
    if (!json_is_string(given))
        return "the name of a pool, or \"none\"";
    if (strcmp(json_string_value(given), "none") != 0)
        buf_append_str(out, json_string_value(given));
    return nullptr;
}

/* The file's line for a sender of queue.sources. A line with the primary domain comes before one with a domain alias. */
static void sender_convert(struct apply *a, struct store_view *v, const struct routes *r,
                           const struct route_pool_line *line)
{
    const struct slice key = slice_str(line->key), domain = domain_part(key);
    AUTO_BUF name = {}, unused = {};
    buf_append_slice(&name, slice_first(key, key.n - domain.n));
    buf_append_slice(&name, apply_domain_primary(a, v, domain));
    const char *pool = route_pool_of(r, buf_slice(&name));
    const bool is_domain = line->key[0] == '@';
    struct apply_item *i =
        apply_find(a, is_domain ? APPLY_DOMAIN : APPLY_USER, slice_from(buf_slice(&name), is_domain));
    json_auto_t *value = json_string(pool ? pool : line->pool);
    if (!i || strcmp(json_string_value(value), line->pool) != 0) {
        buf_printf(&a->shown,
                   "  " OLD_SOURCES_SETTING ": %s is ignored: the file has no such %s; use mailctl pool assign\n",
                   line->key, is_domain ? "primary domain" : "user or alias");
        a->ignored++;
    } else if (!json_object_get(i->attributes, "pool")) {
        apply_attribute_take(a, i, "pool", value, &unused);
    }
}

/* The item then is a line for queue.pools. An unchanged value that is still stored needs no conversion. */
static void sources_convert(struct apply *a, struct store_view *v, struct apply_item *i)
{
    const struct route_pool_line *line;
    const struct slice pools = setting_value(v, SETTING_QUEUE_POOLS);
    const struct slice sources = slice_eq(slice_str(i->value), pools_old_sources(v)) ? NONE : slice_str(i->value);
    AUTO_ROUTES r = pools_parse(NONE, pools, sources);
    AUTO_BUF merged = {};
    if (!r)
        apply_wrong(a, i->line,
                    OLD_SOURCES_SETTING ": expected lines of \"@domain ADDRESS\" or \"user@domain ADDRESS\"");
    for (unsigned n = 0; r && (line = route_pool_line(r, n)); n++)
        if (strchr(line->key, '@'))
            sender_convert(a, v, r, line);
    pools_merge(pools, r ? sources : NONE, false, &merged);
    i->name = setting_name(SETTING_QUEUE_POOLS);
    i->value = arena_str(&a->arena, buf_slice(&merged));
}

static void assignment_check(struct apply *a, struct store_view *v, const struct routes *r, const struct apply_item *i)
{
    const char *pool = json_string_value(json_object_get(i->attributes, "pool"));
    struct admin_scope scope;
    if (pool && strcmp(pool, "none") != 0 && !route_pool_exists(r, slice_str(pool)) &&
        (admin_scope_parse(v, i->name, SCOPE_ANY | SCOPE_ALIAS, &scope, nullptr) != 0 ||
         !slice_eq(attribute_value(v, scope.owner, POOL_ATTRIBUTE), slice_str(pool))))
        apply_wrong(a, i->line, "%s: no such pool: %s; define it in the setting queue.pools", i->name, pool);
}

void apply_pools_prepare(struct apply *a, struct store_view *v)
{
    struct apply_item *old = apply_find(a, APPLY_SETTING, SLICE_LITERAL(OLD_SOURCES_SETTING));
    const struct apply_item *pools = apply_find(a, APPLY_SETTING, slice_str(setting_name(SETTING_QUEUE_POOLS)));
    if (old && pools)
        apply_wrong(a, old->line, "queue.pools has replaced " OLD_SOURCES_SETTING ": remove this line");
    if (old)
        sources_convert(a, v, old);
    pools = pools ? pools : old;
    AUTO_ROUTES r = pools_parse(NONE, pools ? slice_str(pools->value) : setting_value(v, SETTING_QUEUE_POOLS), NONE);
    for (size_t n = 0; r && n < a->items.n; n++)
        assignment_check(a, v, r, a->items.at[n]);
}
