/* The effects of a new value of a setting. Compute threads. */
#include "node/core/settings/pools.h"

#include "node/admin/preview/effects.h"
#include "store/domain_limits.h"

/* Settings whose effect is not counted. */
static const struct {
    enum setting_id id;
    enum {
        WHEN_LOWER,
        WHEN_LOWER_LIMIT, /* 0 is no limit */
        WHEN_REPLACED,    /* it had a value, and gets another or none */
        WHEN_REMOVED,
    } when;
    struct effect effect;
} warnings[] = {
    {SETTING_ACCESS_DAYS, WHEN_LOWER, {.code = "access-shortened", "Older records of who read which mail are deleted"}},
    {SETTING_AUDIT_DAYS, WHEN_LOWER, {.code = "audit-shortened", "New audit records are kept for a shorter time"}},
    {SETTING_TRACE_DAYS, WHEN_LOWER, {.code = "trace-shortened", "Older message tracking records are deleted"}},
    {SETTING_BACKUP_KEEP,
     WHEN_LOWER_LIMIT,
     {.code = "backups-shortened", "The next backup deletes the restore points beyond this number from the bucket"}},
    {SETTING_BACKUP_LOCK_DAYS,
     WHEN_LOWER,
     {.code = "backup-lock-shortened", "Backups are protected from deletion for a shorter time"}},
    {SETTING_STORAGE_DELETE_AFTER_DAYS,
     WHEN_LOWER,
     {.code = "packs-shortened", "Packs that are no longer needed are deleted from the bucket sooner"}},
    {SETTING_LOGINS_DOMAIN,
     WHEN_REPLACED,
     {.code = "login-domain-changed", "Mail clients that log in without a domain no longer reach their accounts"}},
    {SETTING_JOURNAL_TO, WHEN_REMOVED, {.code = "journal-off", "Mail is no longer journaled"}},
    {SETTING_RELAY_NETWORKS, WHEN_REMOVED, {.code = "relay-off", "Devices can no longer send without a login"}},
};

static bool is_warned_of(size_t i, struct slice before, struct slice after)
{
    uint64_t was = domain_number_parse(before);
    uint64_t n;
    if (warnings[i].when == WHEN_REPLACED)
        return before.n && !slice_ieq(before, after);
    if (warnings[i].when == WHEN_REMOVED)
        return before.n && after.n == 0;
    if (slice_u64(after, UINT32_MAX, &n))
        return false;
    return warnings[i].when == WHEN_LOWER ? n < was : n != 0 && (was == 0 || n < was);
}

static void message_limit_visit(struct preview *p, const struct store_account *a, const void *limit)
{
    if (a->own_messages == STORE_AS_ALL)
        preview_quota(p, a, a->quota_bytes, *(const uint64_t *)limit);
}

struct pool_change {
    struct preview *preview;
    struct routes *before, *after;
};

static void pool_sender_visit(void *arg, struct slice sender, struct slice pool)
{
    static const struct effect waits = {"pool-removed", "Outbound mail will wait, because its pool has no address left",
                                        "sender", "senders"};
    const struct pool_change *c = arg;
    if (route_pool_exists(c->before, pool) && !route_pool_exists(c->after, pool))
        preview_add(c->preview, &waits, sender, 0, 0);
}

static void pools_count(struct preview *p, struct slice value)
{
    struct pool_change c = {p, pools_load(p->view), pools_parse(SLICE_LITERAL(""), value, SLICE_LITERAL(""))};
    if (c.before && c.after)
        pool_assignments_each(p->view, c.after, SLICE_LITERAL(""), pool_sender_visit, &c);
    routes_free(&c.before);
    routes_free(&c.after);
}

void preview_setting(struct preview *p, struct slice name, struct slice value)
{
    enum setting_id id;
    uint64_t n;
    if (!setting_lookup(name, &id))
        return;
    struct slice after = value.n ? value : setting_default(id);
    if (id == SETTING_QUEUE_POOLS)
        pools_count(p, after);
    if (id == SETTING_DELETED_DAYS && slice_u64(after, STORE_KEEP_MAX, &n) == 0)
        preview_default_retention(p, (unsigned)n);
    if (id == SETTING_QUOTA_MESSAGES && slice_u64(after, UINT32_MAX, &n) == 0 && n > 0)
        preview_users(p, owner_cluster(), message_limit_visit, &n);
    for (size_t i = 0; i < sizeof warnings / sizeof warnings[0]; i++)
        if (warnings[i].id == id && is_warned_of(i, setting_value(p->view, id), after))
            preview_add(p, &warnings[i].effect, SLICE_LITERAL(""), 0, 0);
}

static void setting_count(struct preview *p)
{
    preview_setting(p, preview_argument(p, "name"), preview_argument(p, "value"));
}
ADMIN_PREVIEW(setting, setting_count)
