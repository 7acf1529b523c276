/* The two-zone rule (acknowledge.zones = 2, or auto while the voters are in two zones). Core thread.
 *
 * libraft commits on a plain majority, so the rule holds back the result of a write (propose.c) until the zone index has reached
 * it. The zone index is the highest committed index that replicas in two zones have on disk. The leader computes it from the
 * followers' acknowledgements and tells the others. It is a fact about the committed log, so it stays true in later terms.
 * Bodies that are not in the log reach two zones before their command is proposed (bodies/put.c).
 *
 *   enforced ──no second zone──► away: writes are refused ──acknowledge.degrade_after_s──► degraded: one zone is enough
 *       ▲                          │                                                           │
 *       └──────────────────────────┴───────────── a second zone has caught up ◄────────────────┘
 *
 * The leader records the degraded state and the two-zone layout in the log, so both survive elections and restarts. */
#include "replication/core/membership.h"

#include "base/clock.h"
#include "store/safe_defaults.h"
#include "store/setting_read.h"

#define DEGRADED_SETTING "member.degraded"
#define INDEX_SETTING "member.zone_index"
#define LAYOUT_SETTING "member.two_zones"

enum { LAG_AWAY_MS = 5000 };

bool zone_rule_is_enforced(const struct replication *r)
{
    return r->zone_rule.wanted && !r->zone_rule.degraded;
}

bool replication_zone_refuses(struct replication *r)
{
    return r && atomic_load(&r->zone_rule.refuses);
}

static void away_set(struct replication *r, bool away)
{
    struct zone_rule *z = &r->zone_rule;
    away = away && z->wanted;
    if (away && !z->away) {
        z->away_ms = clock_steady_ms();
        z->index_recorded = false;
        log_event(LOG_ERROR, "second zone is away");
    } else if (!away && z->away && z->wanted) {
        log_event(LOG_INFO, "second zone is back");
    }
    z->away = away;
    atomic_store(&z->refuses, away && zone_rule_is_enforced(r));
}

void zone_rule_load(struct replication *r, struct store_view *v)
{
    struct zone_rule *z = &r->zone_rule;
    const uint64_t chosen = store_setting_u64(v, ZONES_SETTING, UINT8_MAX); /* 0: auto */
    z->two_zones_recorded = store_setting_u64(v, LAYOUT_SETTING, 1) != 0;
    z->two_zones = zone_layout_is_two(r, v, z->two_zones_recorded);
    z->wanted = chosen ? chosen >= 2 : z->two_zones && store_view_format(v) >= STORE_FORMAT_SAFE_DEFAULTS;
    z->degrade_after_ms = (int64_t)store_setting_u64(v, ZONES_DEGRADE_SETTING, ZONES_DEGRADE_MAX_S) * 1000;
    z->degraded_recorded = store_setting_u64(v, DEGRADED_SETTING, 1) != 0;
    bool degraded = z->wanted && z->degrade_after_ms != 0 && z->degraded_recorded;
    if (degraded != z->degraded)
        log_event(degraded ? LOG_ERROR : LOG_INFO,
                  degraded ? "writes are acknowledged in one zone" : "degraded acknowledgement has ended");
    z->degraded = degraded;
    zone_rule_index_told(r, store_setting_u64(v, INDEX_SETTING, store_view_index(v)));
    away_set(r, z->away);
}

uint64_t zone_rule_token(struct replication *r)
{
    uint64_t sum = core_voters_sum(r) & ~(uint64_t)ZONE_RULE_TOKEN_BIT;
    if (!zone_rule_is_enforced(r))
        return sum;
    for (unsigned i = 0; i < r->n_peers; i++)
        if (peer_is_replica(r->peers[i]))
            sum += checksum64(slice_str(r->peers[i]->status.zone)) * r->peers[i]->id;
    return sum | ZONE_RULE_TOKEN_BIT;
}

/* ---- the zone index ---- */

void zone_rule_index_told(struct replication *r, uint64_t index)
{
    if (index > r->zone_rule.index)
        r->zone_rule.index = index;
    atomic_store(&r->zone_rule.first_unconfirmed, zone_rule_is_enforced(r) ? r->zone_rule.index + 1 : 0);
}

void zone_rule_told(struct replication *r, uint64_t index, bool away)
{
    zone_rule_index_told(r, index);
    away_set(r, away);
}

/* A node that is copying the metadata store acknowledges entries, but could not be recovered. It says so first (sync.c). */
static bool counts(const struct peer *p)
{
    return peer_is_replica(p) && p->status.zone[0] && p->health.report_ms != 0 && !p->health.report.syncing;
}

static uint64_t index_find(struct replication *r)
{
    struct {
        const char *zone;
        uint64_t index;
    } held[REPLICATION_MEMBERS_MAX + 1];
    unsigned n = 0;
    uint64_t found = 0;
    if (r->zone[0] && !r->syncing) {
        held[n].zone = r->zone;
        held[n++].index = r->guard.persisted;
    }
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct peer *p = r->peers[i];
        if (counts(p) && p->acked_term == raft_current_term(&r->raft)) {
            held[n].zone = p->status.zone;
            held[n++].index = p->acked;
        }
    }
    for (unsigned i = 0; i < n; i++) {
        for (unsigned k = 0; k < i; k++) {
            uint64_t both = held[i].index < held[k].index ? held[i].index : held[k].index;
            if (both > found && strcmp(held[i].zone, held[k].zone) != 0)
                found = both;
        }
    }
    return found < raft_commit_index(&r->raft) ? found : raft_commit_index(&r->raft);
}

/* Only followers that may hold a result are told at once. Reports repeat the index, in case a frame is lost. */
static void index_tell(struct replication *r)
{
    uint8_t frame[8];
    int64_t now = clock_steady_ms();
    put_le64(frame, r->zone_rule.index);
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct peer *p = r->peers[i];
        struct link *l = now - p->wanted_ms < LAG_AWAY_MS ? core_link(r, p->id) : NULL;
        if (l)
            link_send(l, LINK_ZONE_INDEX, slice_make(frame, sizeof frame), (struct slice){NULL, 0});
    }
}

void zone_rule_turn(struct replication *r)
{
    struct zone_rule *z = &r->zone_rule;
    if (z->wanted && core_is_leader(r) && z->index < raft_commit_index(&r->raft)) {
        uint64_t index = index_find(r);
        if (index > z->index) {
            zone_rule_index_told(r, index);
            index_tell(r);
        }
    }
    proposals_release(r, zone_rule_is_enforced(r) ? z->index : UINT64_MAX);
    zone_barriers_turn(r);
}

/* ---- as leader: is a second zone there? ---- */

static bool is_present(struct replication *r, const struct peer *p, int64_t now)
{
    return counts(p) && p->up && now - p->heard_ms <= 2 * (int64_t)r->c.dead_after_ms &&
           !bulk_is_stalled(r->bulk, p->id);
}

/* Of the replicas that are present, and have all entries and bodies up to `index`. */
static bool has_two_zones(struct replication *r, int64_t now, uint64_t index)
{
    const char *first = r->zone[0] && r->lag.complete >= index ? r->zone : NULL;
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct peer *p = r->peers[i];
        if (!is_present(r, p, now) || p->health.report.complete < index)
            continue;
        if (first && strcmp(first, p->status.zone) != 0)
            return true;
        first = p->status.zone;
    }
    return false;
}

/* The lag cannot tell that a zone has caught up, because it ignores the last second. */
static void owed_update(struct replication *r)
{
    struct zone_rule *z = &r->zone_rule;
    if (z->away || z->owed_term != raft_current_term(&r->raft))
        z->owed_index = raft_last_index(&r->raft);
    z->owed_term = raft_current_term(&r->raft);
}

void zone_rule_tick(struct replication *r, int64_t now)
{
    if (!r->zone_rule.wanted || !core_is_leader(r))
        return;
    zone_rule_turn(r);
    owed_update(r);
    const struct timeline_point *waiting = timeline_after(&r->lag.timeline, r->zone_rule.index);
    bool away = !has_two_zones(r, now, 0) || (waiting && now - waiting->ms >= LAG_AWAY_MS);
    /* A new leader has not heard the others yet. */
    bool too_early = r->n_peers > 0 && !atomic_load(&r->alone) && now - r->judging_ms < (int64_t)r->c.dead_after_ms;
    if (away == r->zone_rule.away || (away && too_early))
        return;
    away_set(r, away);
    reports_send(r);
}

/* ---- as leader: records ---- */

static bool zone_record(struct replication *r, struct store_view *v, uint64_t id, const char *zone)
{
    char name[64];
    snprintf(name, sizeof name, MEMBER_ZONE_SETTING, (unsigned long long)id);
    if (slice_eq(store_setting_text(v, name), slice_str(zone)))
        return false;
    membership_record(r, name, zone);
    return true;
}

void zone_rule_recall(struct replication *r, struct store_view *v, struct peer *p)
{
    char name[64];
    snprintf(name, sizeof name, MEMBER_ZONE_SETTING, (unsigned long long)p->id);
    if (core_is_leader(r) && p->status.known)
        return;
    const struct slice zone = store_setting_text(v, name);
    snprintf(p->status.zone, sizeof p->status.zone, "%.*s", (int)zone.n, zone.n ? (const char *)zone.p : "");
}

static bool has_caught_up(struct replication *r, int64_t now)
{
    owed_update(r);
    return !r->zone_rule.away && r->lag.one_zone.ms == 0 && has_two_zones(r, now, r->zone_rule.owed_index);
}

static bool degraded_record(struct replication *r, int64_t now)
{
    const struct zone_rule *z = &r->zone_rule;
    bool allowed = z->wanted && z->degrade_after_ms != 0;
    bool due = z->degraded_recorded ? !has_caught_up(r, now) : z->away && now - z->away_ms >= z->degrade_after_ms;
    if ((allowed && due) == z->degraded_recorded)
        return false;
    membership_record(r, DEGRADED_SETTING, z->degraded_recorded ? "" : "1");
    return true;
}

/* Nodes that restart during the outage could not tell otherwise what the second zone has. */
static bool index_record(struct replication *r)
{
    struct zone_rule *z = &r->zone_rule;
    char text[24];
    if (!z->away || z->index_recorded)
        return false;
    z->index_recorded = true;
    snprintf(text, sizeof text, "%llu", (unsigned long long)z->index);
    membership_record(r, INDEX_SETTING, text);
    return true;
}

static bool layout_record(struct replication *r, struct store_view *v)
{
    const struct zone_rule *z = &r->zone_rule;
    if (z->two_zones == z->two_zones_recorded || store_view_format(v) < STORE_FORMAT_SAFE_DEFAULTS)
        return false;
    membership_record(r, LAYOUT_SETTING, z->two_zones ? "1" : "");
    return true;
}

bool zone_rule_records(struct replication *r, struct store_view *v, int64_t now)
{
    if (zone_record(r, v, r->identity.node_id, r->zone))
        return true;
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct peer *p = r->peers[i];
        if (p->is_member && membership_status_is_fresh(p, now) && zone_record(r, v, p->id, p->status.zone))
            return true;
    }
    return layout_record(r, v) || degraded_record(r, now) || lag_record(r, now) || index_record(r);
}
