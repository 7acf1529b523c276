#include "node/core/cluster/zones.h"

#include "base/utc.h"
#include "node/core/cluster/setting.h"
#include "node/core/settings/settings.h"
#include "replication/health.h"
#include "replication/zone_set.h"
#include "store/safe_defaults.h"

static struct lag exposure(const struct replication_health *h)
{
    return h->one_zone.messages ? h->one_zone : (struct lag){0};
}

/* In whole seconds, so that it does not change from one call to the next. */
static int64_t since_ms(struct replication *r, const struct lag *lag)
{
    return (replication_clock_ms(r) - lag->ms) / 1000 * 1000;
}

json_t *zones_json(struct replication *r)
{
    struct replication_health h;
    replication_health(r, &h);
    struct lag lag = exposure(&h);
    return json_pack("{s:i, s:i, s:b, s:b, s:{s:I, s:I, s:I, s:o, s:b}}", "count", (int)h.zones, "required",
                     h.zones_wanted ? 2 : 1, "away", h.zone_away, "degraded", h.zone_degraded, "one_zone", "messages",
                     (json_int_t)lag.messages, "bytes", (json_int_t)lag.bytes, "age_ms", (json_int_t)lag.ms, "since_ms",
                     lag.messages ? json_integer(since_ms(r, &lag)) : json_null(), "at_least", lag.at_least);
}

/* ---- problems ---- */

void zones_problems_find(struct replication *r, struct conditions *out)
{
    struct replication_health h;
    char since[UTC_TEXT_SIZE];
    replication_health(r, &h);
    const struct lag lag = exposure(&h);
    if (h.zone_degraded)
        condition_add_for(out, CONDITION_ACKNOWLEDGEMENT_DEGRADED, "cluster",
                          "writes are acknowledged in one zone, as acknowledge.degrade_after_s allows");
    else if (h.zone_away)
        condition_add_for(out, CONDITION_SECOND_ZONE_AWAY, "cluster",
                          "new mail and changes are refused, because no second zone can store them");
    if (lag.ms < ONE_ZONE_NOTICE_MS)
        return;
    utc_text(since_ms(r, &lag), UTC_MINUTE, since);
    condition_add_for(out, CONDITION_MAIL_IN_ONE_ZONE, "cluster",
                      "%s%llu acknowledged message%s (%.1f MiB) %s in one zone only, since %s",
                      lag.at_least ? "at least " : "", (unsigned long long)lag.messages, lag.messages == 1 ? "" : "s",
                      (double)lag.bytes / (1 << 20), lag.messages == 1 ? "is" : "are", since);
    out->list[out->n - 1].since_ms = since_ms(r, &lag);
}

/* ---- settings ---- */

struct zone_search {
    struct store_view *v;
    struct slice member, role;   /* a change that the view need not show yet */
    struct zone_set all, voting; /* the zones of all members, and of those that vote or may be promoted */
};

static bool member_zone_take(void *arg, const struct store_member *m)
{
    struct zone_search *s = arg;
    const struct slice zone = setting_of_member(s->v, m->id, "zone");
    const struct slice role = slice_eq(m->name, s->member) ? s->role : setting_of_member(s->v, m->id, "role");
    if (!slice_eq(role, SLICE_LITERAL("spare")))
        zone_set_add(&s->all, zone);
    if (role.n == 0 || slice_eq(role, SLICE_LITERAL("voter")))
        zone_set_add(&s->voting, zone);
    return true;
}

const char *zones_change_note(const struct services *s, const char *member, const char *role)
{
    struct zone_search search = {.member = slice_str(member), .role = slice_str(role)};
    if (store_view_open(s->store, &search.v) != 0)
        return nullptr;
    const bool is_two = setting_equals(search.v, SETTING_ACKNOWLEDGE_ZONES, "2"),
               is_auto = setting_equals(search.v, SETTING_ACKNOWLEDGE_ZONES, "auto") &&
                         store_view_format(search.v) >= STORE_FORMAT_SAFE_DEFAULTS;
    store_member_each(search.v, member_zone_take, &search);
    store_view_close(&search.v);
    if (is_two && search.all.n < 2 && role[0])
        return "WARNING: no second zone is left, and acknowledge.zones is 2, so new mail and changes are refused. "
               "Add a node in another zone, or run: mailctl settings set acknowledge.zones auto";
    if (is_auto && search.voting.n == 1 && member[0])
        return role[0] ? "The voters are in one zone, so mail is acknowledged before another zone has it."
                       : ZONES_IF_TWO;
    return is_auto && search.voting.n == 2 ? "While the voters are in two zones, " ZONES_COST "." : nullptr;
}

int zones_setting_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    struct zone_search search = {.v = v};
    bool two = slice_eq(value, SLICE_LITERAL("2"));
    if (!two && !slice_eq(value, SLICE_LITERAL("1")) && !slice_eq(value, SLICE_LITERAL("auto")))
        return err_set(e, ERR_INVALID, "%s: expected auto, 1 or 2", name);
    if (!two)
        return 0;
    store_member_each(v, member_zone_take, &search);
    if (search.all.n >= 2)
        return 0;
    return err_set(e, ERR_INVALID,
                   "%s = 2 would refuse all mail, because the nodes are not in two zones: set [node] zone in each "
                   "maild.conf, restart the nodes, and check with mailctl node list",
                   name);
}

int zones_degrade_setting_check(struct store_view *, const char *name, struct slice value, struct err_detail *e)
{
    uint64_t seconds;
    if (slice_u64(value, ZONES_DEGRADE_MAX_S, &seconds) != 0)
        return err_set(e, ERR_INVALID, "%s: expected a number from 0 to %d (seconds; 0 means never)", name,
                       ZONES_DEGRADE_MAX_S);
    return 0;
}
