/* What is wrong, as far as this node can tell: it says so in its report, for people to read in mailctl status,
 * and whether a write through it would succeed. */
#include "replication/core/core.h"

#include "base/clock.h"
#include "base/utc.h"
#include "replication/condition.h"
#include "replication/core/cluster_time.h"
#include "replication/joining.h"

static void jump_say(struct replication *r, struct conditions *out)
{
    char median[UTC_TEXT_SIZE], trusted[UTC_TEXT_SIZE];
    utc_text(replication_median_ms(r), UTC_SECOND, median);
    utc_text(replication_trusted_ms(r), UTC_SECOND, trusted);
    condition_add(out, CONDITION_CLOCK_JUMP, "the cluster's clocks have jumped, and show %s instead of %s", median,
                  trusted);
}

static void clock_say(struct replication *r, struct conditions *out)
{
    if (replication_clock_jump_ms(r)) { /* a node that differs from the median may be the one that is right */
        if (core_is_leader(r))
            jump_say(r, out);
        return;
    }
    int64_t ahead = clock_wall_ms() - replication_clock_ms(r);
    const struct peer *leader = core_peer(r, core_leader(r));
    int64_t delay = leader ? leader->health.link.last_ms : 0; /* the cluster's time arrives late */
    if (ahead > CLUSTER_TIME_SAY_MS + delay || ahead < -CLUSTER_TIME_SAY_MS)
        condition_add(out, CONDITION_CLOCK_SKEW, "its clock is %lld s %s", (long long)llabs(ahead) / 1000,
                      ahead > 0 ? "ahead" : "behind");
}

/* The body link to a node that was away is redialed on its own schedule, and so can come up after the control link. */
enum { BODY_REDIAL_MS = 5000 };

static void bodies_say(struct replication *r, struct conditions *out)
{
    uint64_t ids[REPLICATION_MEMBERS_MAX];
    unsigned n = r->bulk ? bulk_unreached(r->bulk, ids) : 0;
    for (unsigned i = 0; i < n; i++) {
        const struct peer *p = core_peer(r, ids[i]);
        bool linked = p && p->in_config && core_link(r, p->id) && p->health.linked_ms; /* else it is gone altogether */
        if (linked && clock_steady_ms() - p->health.linked_ms >= BODY_REDIAL_MS)
            condition_add(out, CONDITION_BODY_PORT_UNREACHABLE,
                          "it cannot connect to the port after %s, which transfers message bodies", p->address);
    }
}

enum { ONE_WAY_MS = 3000 }; /* who has just come back is dialled a moment later */
enum { BROKEN_MS = 8000 };  /* the others notice a failed node a few seconds later, or a returning one earlier */

/* Whether a voter has just reported a link to it, so that it runs. */
static bool is_seen_by_others(const struct replication *r, uint64_t member, int64_t now)
{
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct peer *p = r->peers[i];
        if (p->role == RAFT_VOTER && now - p->last_status_ms < MEMBER_REPORT_FRESH_MS &&
            !p->last_status.links.is_unreported && member_links_have(&p->last_status.links, member))
            return true;
    }
    return false;
}

bool peer_link_is_broken(const struct peer *p, int64_t now)
{
    return p->cut_ms && now - p->cut_ms >= BROKEN_MS;
}

static void links_say(struct replication *r, struct conditions *out)
{
    const int64_t now = clock_steady_ms();
    const bool has_joined = !r->syncing && raft_role(&r->raft) != RAFT_SPARE;
    for (unsigned i = 0; i < r->n_peers; i++) {
        struct peer *p = r->peers[i];
        const bool is_linked = core_link(r, p->id), is_dialled = p->out && link_is_up(p->out);
        const bool is_cut = !is_linked && has_joined && peer_is_replica(p) && is_seen_by_others(r, p->id, now);
        if (has_been_true(&p->one_way_ms, p->in_config && is_linked && !is_dialled, now, ONE_WAY_MS))
            condition_add(out, CONDITION_PEER_PORT_UNREACHABLE,
                          "it cannot connect to %s, although that node (%s) connects to it", p->address, p->name);
        if (has_been_true(&p->cut_ms, is_cut, now, BROKEN_MS))
            condition_add(out, CONDITION_LINK_BROKEN,
                          "it has no link to %s (%s), which other nodes reach: check the route and the firewall",
                          p->name, p->address);
    }
}

/* It looks like trouble with the network from here. */
static void refusal_say(struct replication *r, struct conditions *out)
{
    if (core_leader(r) != 0 || !r->refused)
        return;
    if (r->refused == ERR_VERSION)
        condition_add(out, CONDITION_VERSION_TOO_OLD, "rejected by the cluster, which uses a newer format");
    else
        condition_add(out, CONDITION_NOT_A_MEMBER,
                      "rejected by the cluster, because it was removed or runs on an old copy of its disk: to "
                      "rejoin, stop it, run maild reset, and join with a new token");
}

static bool has_other_replica(const struct replication *r)
{
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct peer *p = r->peers[i];
        const struct peer_status *s = &p->status;
        bool has_all = s->known && s->applied > 0 && s->missing == s->lost;
        if (p->in_config && !s->syncing && (p->role == RAFT_VOTER || (p->role == RAFT_STANDBY && has_all)))
            return true;
    }
    return false;
}

/* A cluster that was set up as a single node is not warned, nor one that is configured to have one voter. */
static void single_copy_say(struct replication *r, struct conditions *out)
{
    if (r->c.voters_target > 1 && !has_other_replica(r) && identity_recovered(r->data_dir))
        condition_add(out, CONDITION_SINGLE_COPY, "there is only one copy of the mail after the recovery or restore");
}

void problems_write(struct replication *r, struct conditions *out)
{
    refusal_say(r, out);
    single_copy_say(r, out);
    torn_log_problems(r, out);
    clock_say(r, out);
    links_say(r, out);
    bodies_say(r, out);
    slow_problems(r, out);
}

unsigned replication_voters_wanted(const struct replication *r)
{
    return r->c.voters_target;
}

/* As leader: a majority was heard a moment ago. Else: the leader was, and there is a link that writes would go by. */
bool problems_writable(struct replication *r, int64_t now)
{
    int64_t patience = (int64_t)r->c.dead_after_ms;
    if (r->syncing || r->life != CORE_RUNNING)
        return false;
    if (core_is_leader(r))
        return now - contact_majority(r, now) <= patience;
    const struct peer *p = core_peer(r, core_leader(r));
    return p && core_link(r, p->id) && now - p->raft_ms <= patience;
}
