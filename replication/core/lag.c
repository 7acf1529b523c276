/* Replication lag in seconds, messages and bytes, and from it how much acknowledged mail is in one zone only. Every node computes
 * both from the others' reports. Core thread.
 *
 * A node that starts while a zone is away has no report from it. The leader therefore records a lasting exposure in the log. */
#include "replication/core/membership.h"

#include <inttypes.h>

#define ONE_ZONE_SETTING "member.one_zone" /* "SINCE_MS MESSAGES BYTES", by the cluster's clock */

enum {
    POINT_MS = 200,
    NOISE_MS = 1500, /* reports and the count of missing bodies are up to this old */
    RECORD_AFTER_MS = 10000,
    RECORD_EVERY_MS = 60000,
};

static struct timeline_point point_now(struct replication *r, int64_t now)
{
    struct timeline_point p = {.index = applier_applied(r->applier), .ms = now};
    store_arrivals(r->store, &p.messages, &p.bytes);
    return p;
}

/* What the start applies again is not new mail. */
void lag_tick(struct replication *r, int64_t now)
{
    struct lag_state *l = &r->lag;
    if (now - l->newest.ms < POINT_MS || (l->timeline.n == 0 && applier_applied(r->applier) < r->level_index))
        return;
    l->newest = point_now(r, now);
    timeline_add(&l->timeline, &l->newest);
    if (!zone_rule_is_enforced(r))
        l->unenforced = l->newest;
}

void lag_report(struct replication *r, struct report *out)
{
    out->applied = applier_applied(r->applier);
    out->missing = blob_missing_count(r->blobs) - status_lost(r);
    if (out->missing > INT64_MAX) /* one arrived between the two counts */
        out->missing = 0;
    if (out->missing == 0 && !r->syncing)
        r->lag.complete = out->applied;
    else if (applier_complete(r->applier) > r->lag.complete)
        r->lag.complete = applier_complete(r->applier);
    out->complete = r->lag.complete;
}

static uint64_t more(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

/* What a replica that reported at at_ms lacks of the log up to `end`. The size of missing bodies is estimated from their number. */
static struct lag lag_until(const struct timeline *t, const struct report *has, int64_t at_ms,
                            const struct timeline_point *end)
{
    const struct timeline_point *oldest = timeline_after(t, has->complete);
    if (!oldest || has->complete >= end->index || at_ms - oldest->ms < NOISE_MS)
        return (struct lag){0};
    const struct timeline_point *complete = timeline_at(t, has->complete), *applied = timeline_at(t, has->applied);
    uint64_t since_complete = more(end->messages, complete->messages);
    uint64_t average = since_complete ? more(end->bytes, complete->bytes) / since_complete : 0;
    return (struct lag){.ms = at_ms - oldest->ms,
                        .messages = more(end->messages, applied->messages) + has->missing,
                        .bytes = more(end->bytes, applied->bytes) + has->missing * average,
                        .at_least = oldest == &t->points[0]};
}

static struct lag peer_lag_until(const struct replication *r, const struct peer *p, int64_t now,
                                 const struct timeline_point *end)
{
    if (p->health.report_ms == 0 && p->up) /* its first report is on its way */
        return (struct lag){0};
    int64_t at_ms = now - p->health.report_ms <= 2 * (int64_t)REPORT_MS ? p->health.report_ms : now;
    return lag_until(&r->lag.timeline, &p->health.report, at_ms, end);
}

struct lag lag_of_peer(const struct replication *r, const struct peer *p, int64_t now)
{
    return peer_lag_until(r, p, now, &r->lag.newest);
}

struct lag lag_of_self(struct replication *r, int64_t now)
{
    const struct peer *leader = core_peer(r, core_leader(r));
    if (!leader || !report_is_fresh(leader, now))
        return (struct lag){0};
    return (struct lag){.ms = (int64_t)leader->health.report.lag_ms, .bytes = leader->health.report.lag_bytes};
}

/* ---- zones ---- */

struct zone_lags {
    unsigned n;
    struct {
        const char *name;
        struct lag lag; /* of its best replica */
    } zones[REPLICATION_MEMBERS_MAX + 1];
};

static bool is_less(const struct lag *a, const struct lag *b)
{
    return a->ms != b->ms ? a->ms < b->ms : a->messages < b->messages;
}

static void replica_add(struct zone_lags *all, const char *zone, struct lag lag)
{
    unsigned at = 0;
    if (!zone[0])
        return;
    while (at < all->n && strcmp(all->zones[at].name, zone) != 0)
        at++;
    if (at == all->n || is_less(&lag, &all->zones[at].lag))
        all->zones[at].lag = lag;
    all->zones[at].name = zone;
    all->n += at == all->n;
}

static void zones_find(struct replication *r, int64_t now, const struct timeline_point *end, struct zone_lags *all)
{
    struct report own = {0};
    all->n = 0;
    lag_report(r, &own);
    replica_add(all, r->zone, lag_until(&r->lag.timeline, &own, now, end));
    for (unsigned i = 0; i < r->n_peers; i++)
        if (peer_is_replica(r->peers[i]))
            replica_add(all, r->peers[i]->status.zone, peer_lag_until(r, r->peers[i], now, end));
}

static struct lag second_best(const struct zone_lags *all)
{
    if (all->n < 2)
        return (struct lag){0};
    const struct lag *best = &all->zones[0].lag, *second = NULL;
    for (unsigned i = 1; i < all->n; i++) {
        const struct lag *lag = &all->zones[i].lag;
        if (is_less(lag, best)) {
            second = best;
            best = lag;
        } else if (!second || is_less(lag, second)) {
            second = lag;
        }
    }
    return *second;
}

static bool hears_other_zone(const struct replication *r)
{
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct peer *p = r->peers[i];
        if (peer_is_replica(p) && p->health.report_ms != 0 && strcmp(p->status.zone, r->zone) != 0)
            return true;
    }
    return false;
}

/* While the rule is enforced nothing that is acknowledged is in one zone, so the count ends where it last was not. */
void lag_beat(struct replication *r, int64_t now)
{
    struct lag_state *l = &r->lag;
    struct zone_lags all;
    lag_tick(r, now);
    zones_find(r, now, &l->unenforced, &all);
    l->zones = all.n;
    l->one_zone = second_best(&all);
    if (l->inherited.since_ms != 0 && (all.n < 2 || hears_other_zone(r)))
        l->inherited = (struct one_zone_record){0};
    if (l->inherited.since_ms != 0) {
        l->one_zone.ms = replication_clock_ms(r) - l->inherited.since_ms;
        l->one_zone.messages += l->inherited.messages;
        l->one_zone.bytes += l->inherited.bytes;
        l->one_zone.at_least = true;
    }
    zones_find(r, now, &l->newest, &all);
    l->worst_ms = l->one_zone.ms;
    for (unsigned i = 0; i < all.n; i++)
        if (all.zones[i].lag.ms > l->worst_ms)
            l->worst_ms = all.zones[i].lag.ms;
}

/* ---- the record ---- */

void lag_load(struct replication *r, struct store_view *v)
{
    struct lag_state *l = &r->lag;
    struct slice text;
    uint64_t since;
    l->recorded = (struct one_zone_record){0};
    if (store_setting_get(v, SLICE_LITERAL(ONE_ZONE_SETTING), &text) == 0 &&
        slice_u64(slice_word(&text), INT64_MAX, &since) == 0 &&
        slice_u64(slice_word(&text), INT64_MAX, &l->recorded.messages) == 0 &&
        slice_u64(slice_word(&text), INT64_MAX, &l->recorded.bytes) == 0)
        l->recorded.since_ms = (int64_t)since;
    if (l->timeline.n == 0 || l->recorded.since_ms == 0)
        l->inherited = l->recorded;
}

bool lag_record(struct replication *r, int64_t now)
{
    struct lag_state *l = &r->lag;
    char text[64] = "";
    bool recorded = l->recorded.since_ms != 0, exposed = l->one_zone.messages != 0;
    bool grown = l->one_zone.messages > l->recorded.messages && l->one_zone.ms >= RECORD_AFTER_MS &&
                 (!recorded || now - l->recorded_ms >= RECORD_EVERY_MS);
    bool over = recorded && !exposed && now - r->started_ms >= RECORD_AFTER_MS;
    if (!grown && !over)
        return false;
    if (grown)
        snprintf(text, sizeof text, "%" PRId64 " %" PRIu64 " %" PRIu64, replication_clock_ms(r) - l->one_zone.ms,
                 l->one_zone.messages, l->one_zone.bytes);
    l->recorded_ms = now;
    membership_record(r, ONE_ZONE_SETTING, text);
    return true;
}
