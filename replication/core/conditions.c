/* Collects all members' conditions for serving_decide. This node is the first, and r->peers follow in their order. Core thread. */
#include "replication/core/membership.h"

void replication_offers_set(struct replication *r, const struct offers *offers)
{
    if (!r->member)
        return;
    pthread_mutex_lock(&r->now_lock);
    r->offers = *offers;
    r->offers.list[0].member = r->identity.node_id;
    pthread_mutex_unlock(&r->now_lock);
}

static uint32_t speed_of(unsigned cause, bool is_stalled)
{
    return cause == SLOW_NONE ? 0 : is_stalled ? GRADE_STALLED : cause == SLOW_RESERVE ? GRADE_RESERVE : GRADE_SLOW;
}

/* The offer stands in until the results of the peer's self-tests have arrived. */
struct member_conditions conditions_of_peer(const struct peer *p, int64_t now)
{
    const struct report *report = &p->health.report;
    const struct peer_status *s = &p->status;
    const bool works = report_is_fresh(p, now) && !report->syncing && report->stalled_ms == 0;
    return (struct member_conditions){.offer = {.member = p->id, .duties = works && report->serves ? DUTIES_ALL : 0},
                                      .speed = speed_of(report->cause, report->stalled_ms != 0),
                                      .disk = s->disk_full    ? DISK_FULL
                                              : s->disk_short ? DISK_SHORT
                                                              : DISK_AMPLE,
                                      .votes = p->role == RAFT_VOTER,
                                      .keeps_up = works && report->cause == SLOW_NONE,
                                      .declines_lead = !membership_status_is_fresh(p, now) || s->syncing ||
                                                       s->draining || report->no_lead || report->stalled_ms != 0};
}

void conditions_collect(struct replication *r, int64_t now, struct cluster_conditions *c)
{
    *c = (struct cluster_conditions){.n = 1, .voters = core_voters(r)};
    c->members[0] = (struct member_conditions){.offer = {.member = r->identity.node_id, .duties = DUTIES_ALL},
                                               .speed = speed_of(r->slow.cause, r->slow.stalled_ms != 0),
                                               .disk = r->disk_level,
                                               .votes = core_is_voter(r, r->identity.node_id),
                                               .keeps_up = r->slow.cause == SLOW_NONE && !r->syncing,
                                               .declines_lead =
                                                   r->c.no_lead || core_awaits_upgrade(r) || core_is_out_of_service(r)};
    for (unsigned i = 0; i < r->n_peers && i < REPLICATION_MEMBERS_MAX; i++)
        c->members[c->n++] = conditions_of_peer(r->peers[i], now);
    pthread_mutex_lock(&r->now_lock);
    serving_offers_apply(c, &r->offers);
    pthread_mutex_unlock(&r->now_lock);
}
