/* Voters spread over data centers (maild.conf: zone), so that a majority survives the loss of one, and the leader where the
 * operator wants it (setting leader.prefer). As leader.
 *
 *   too many in A: a standby of B votes, too ──► one of A's stops voting. Each exchange makes the zones more alike, so it ends.
 *
 * Who does not say where it is, stands alone; so nothing of this happens without zones. */
#include "base/split.h"
#include "replication/core/membership.h"
#include "replication/zone_set.h"

enum { HEIR_BEHIND_MAX = 512 /* entries: it has them at once */ };

static const char *zone_of(struct replication *r, uint64_t id)
{
    const struct peer *p = core_peer(r, id);
    return id == r->identity.node_id ? r->zone : p ? p->status.zone : "";
}

unsigned zone_voters(struct replication *r, uint64_t id)
{
    const char *zone = zone_of(r, id);
    unsigned n = core_is_voter(r, r->identity.node_id) && strcmp(r->zone, zone) == 0;
    if (!zone[0])
        return core_is_voter(r, id);
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct peer *p = r->peers[i];
        n += p->in_config && p->role == RAFT_VOTER && p->up && strcmp(p->status.zone, zone) == 0;
    }
    return n;
}

/* A voter that may be another one's exchange: not the leader itself, and none that was asked to vote. */
static bool may_go(struct replication *r, struct store_view *v, const struct peer *p)
{
    return p->in_config && p->role == RAFT_VOTER && p->up && p->status.zone[0] && zone_voters(r, p->id) > 1 &&
           membership_role_pinned(v, p->id) != RAFT_VOTER;
}

bool zone_gains(struct replication *r, struct store_view *v, const struct peer *standby)
{
    if (!standby->status.zone[0])
        return false;
    for (unsigned i = 0; i < r->n_peers; i++)
        if (may_go(r, v, r->peers[i]) && zone_voters(r, r->peers[i]->id) >= zone_voters(r, standby->id) + 2)
            return true;
    return false;
}

bool zone_spares(struct replication *r, struct store_view *v, const struct peer *voter)
{
    if (!may_go(r, v, voter))
        return false;
    for (unsigned i = 0; i < r->n_peers; i++)
        if (may_go(r, v, r->peers[i]) && zone_voters(r, r->peers[i]->id) > zone_voters(r, voter->id))
            return false;
    return true;
}

bool zone_layout_is_two(struct replication *r, struct store_view *v, bool was_two)
{
    struct zone_set voting = {}, eligible = {};
    bool has_unzoned_voter = false;
    for (unsigned i = 0; i < r->raft.configuration.n; i++) {
        const struct raft_server *s = &r->raft.configuration.servers[i];
        const int pin = membership_role_pinned(v, s->id);
        const struct slice zone = slice_str(zone_of(r, s->id));
        if (s->role == RAFT_VOTER)
            zone_set_add(&voting, zone);
        if (s->role == RAFT_VOTER || pin == -1 || pin == RAFT_VOTER)
            zone_set_add(&eligible, zone);
        has_unzoned_voter |= s->role == RAFT_VOTER && zone.n == 0;
    }
    return was_two ? voting.n <= 2 && eligible.n >= 2 : voting.n == 2 && !has_unzoned_voter;
}

/* ---- the leader ---- */

/* The place of the first word that names the node or its zone; how many words there are if none does. */
static unsigned rank(struct slice wish, struct slice name, const char *zone)
{
    unsigned place = 0;
    while (wish.n) {
        struct slice word = split_next(&wish, ' ');
        if (word.n && (slice_eq(word, name) || slice_eq(word, slice_str(zone))))
            return place;
        place += word.n > 0;
    }
    return place;
}

static unsigned rank_of(struct replication *r, struct store_view *v, struct slice wish, uint64_t id)
{
    struct store_member m;
    return store_member_get(v, id, &m) == 0 ? rank(wish, m.name, zone_of(r, id)) : UINT32_MAX;
}

unsigned zone_rank(struct replication *r, uint64_t id)
{
    AUTO_VIEW v = nullptr;
    struct slice wish;
    if (store_view_open(r->store, &v) != 0)
        return 0;
    return store_setting_get(v, SLICE_LITERAL("leader.prefer"), &wish) == 0 ? rank_of(r, v, wish, id) : 0;
}

/* Whoever takes over is up as long as this node leads: one that ends again and again is left alone. So leadership moves at most
 * once in that time, and only to a better place. */
uint64_t zone_heir(struct replication *r, struct store_view *v, int64_t now)
{
    struct slice wish;
    uint64_t best = 0;
    if (now - r->membership.led_ms < (int64_t)r->prefer_after_ms ||
        store_setting_get(v, SLICE_LITERAL("leader.prefer"), &wish) != 0)
        return 0;
    unsigned least = rank_of(r, v, wish, r->identity.node_id);
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct peer *p = r->peers[i];
        if (!membership_heir_fit(p, now) || !slow_is_well_connected(r, p, now) ||
            p->status.uptime_ms < (int64_t)r->prefer_after_ms ||
            p->status.last + HEIR_BEHIND_MAX < raft_last_index(&r->raft))
            continue;
        unsigned other = rank_of(r, v, wish, p->id);
        if (other < least) {
            least = other;
            best = p->id;
        }
    }
    return best;
}
