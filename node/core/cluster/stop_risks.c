#include "node/core/cluster/stop_risks.h"

#include "replication/condition.h"
#include "replication/health.h"
#include "replication/report.h"

#include <stdio.h>

constexpr int VOTER = 1;
constexpr int64_t REPORT_OLD_MS = 10000; /* only a distant standby's can be, since the others are asked */

#define RISK_SET(risks, risk, ...) (void)snprintf((risks)->texts[risk], sizeof((risks)->texts[0]), __VA_ARGS__)

/* ---- who reaches whom ---- */

static bool is_report_old(const struct member_status *m)
{
    return m->cached && m->seen_ms_ago > REPORT_OLD_MS;
}

/* It votes or stores mail. A draining node does too, but it may stop at any moment. */
static bool is_available(const struct member_status *m)
{
    return member_is_replica(m) && !is_report_old(m) && !(condition_set_takes(&m->has) & TAKES_REPLICA);
}

static bool are_linked(const struct member_status *a, const struct member_status *b)
{
    return a == b || (member_links_have(&a->links, b->id) && member_links_have(&b->links, a->id));
}

/* Whether it could be elected without `stopped`, and stay the leader. With lead = no, it hands over to any voter that may lead. */
static bool could_lead(const struct replication_status *s, const struct member_status *stopped,
                       const struct member_status *leader, unsigned quorum)
{
    unsigned reached = 0;
    bool hands_over = false;
    for (const struct member_status *m = s->members; m < s->members + s->n; m++)
        if (m != stopped && m->role == VOTER && is_available(m) && are_linked(m, leader)) {
            reached++;
            hands_over |= leader->limits.no_lead && !m->limits.no_lead;
        }
    return leader != stopped && leader->role == VOTER && is_available(leader) && reached >= quorum && !hands_over;
}

/* ---- what is left ---- */

struct stop {
    const struct replication_status *s;
    const struct member_status *stopped;
    struct serving_view before;
    bool needs_two_zones;
    char faults[200]; /* "; node3 is not available (unreachable)", for each replica or link that does not count */
};

static void faults_add(struct stop *stop, const struct member_status *m)
{
    size_t at = strlen(stop->faults);
    const char *why = is_report_old(m) ? "no recent report" : m->state;
    for (const struct member_status *other = stop->s->members; other < stop->s->members + stop->s->n; other++)
        if (!m->reachable && is_available(other) && !other->self && !other->links.is_unreported &&
            member_links_have(&other->links, m->id))
            why = "no link from here, so ask another node";
    if (!is_available(m))
        (void)snprintf(stop->faults + at, sizeof stop->faults - at, "; %s is not available (%s)", m->name, why);
    for (const struct member_status *other = stop->s->members; other < m; other++, at = strlen(stop->faults))
        if (other != stop->stopped && is_available(other) && is_available(m) && !are_linked(other, m))
            (void)snprintf(stop->faults + at, sizeof stop->faults - at, "; %s and %s have no link", other->name,
                           m->name);
}

/* A member that cannot reach the leader neither serves nor gets new mail. */
static bool follows(const struct stop *stop, const struct member_status *m, const struct member_status *leader)
{
    return m != stop->stopped && !is_report_old(m) && (!leader || are_linked(m, leader));
}

static void copies_judge(const struct stop *stop, const struct member_status *leader, struct stop_risks *risks)
{
    const char *zone = nullptr;
    bool has_second_zone = false, has_all_bodies = false;
    for (const struct member_status *m = stop->s->members; m < stop->s->members + stop->s->n; m++) {
        if (!is_available(m) || !follows(stop, m, leader))
            continue;
        /* Members report only how many bodies they lack. So one of them must lack none, apart from those that no node has. */
        has_all_bodies |= m->lag_ms == 0 && m->missing <= m->lost && m->missing <= stop->stopped->missing;
        has_second_zone |= zone && m->zone[0] && strcmp(zone, m->zone) != 0;
        zone = m->zone[0] ? m->zone : zone;
    }
    if (stop->needs_two_zones && !has_second_zone)
        RISK_SET(risks, STOP_ZONES,
                 "New mail would be deferred, because no second zone would be left to store it (acknowledge.zones)%s",
                 stop->faults);
    if (!has_all_bodies)
        RISK_SET(risks, STOP_BODIES,
                 "Some mail could be unreadable, because no other available node has all message bodies");
}

/* A slow node takes over. One that has left its clients because it fails a test would get them back, and fail them. */
static void clients_judge(const struct stop *stop, const struct member_status *leader, struct stop_risks *risks)
{
    struct serving_view after = stop->before;
    unsigned served = 0, served_well = 0;
    for (unsigned i = 0; i < after.n; i++)
        if (!follows(stop, &stop->s->members[i], leader)) { /* its test results still count toward what most pass */
            after.members[i].offer.balancers = after.members[i].offer.duties = 0;
            after.members[i].keeps_up = false;
        }
    for (unsigned i = 0; i < after.n; i++) {
        const struct serving_decision now = serving_decide(&stop->before, i);
        const unsigned duties = serving_decide(&after, i).duties & DUTIES_CLIENTS;
        served |= duties;
        for (unsigned d = 0; d < DUTIES; d++)
            served_well |= now.reasons[d] & GRADE_TESTS ? 0 : duties & 1U << d;
    }
    risks->is_last_server |= served != DUTIES_CLIENTS;
    if (served != DUTIES_CLIENTS)
        RISK_SET(risks, STOP_CLIENTS, "No other node %s%s", served ? "accepts new mail" : "serves clients",
                 stop->faults);
    else if (served_well != DUTIES_CLIENTS)
        RISK_SET(risks, STOP_CLIENTS, "Its clients would go to a node that fails its self-test; see mailctl status");
}

struct serving_view serving_view_of_status(const struct replication_status *s, const struct serving_view *known)
{
    struct serving_view view = {.n = s->n, .voters = known->voters, .is_balanced = known->is_balanced};
    for (unsigned i = 0; i < s->n; i++) {
        const struct member_status *m = &s->members[i];
        const unsigned k = serving_member_find(known, m->id);
        view.members[i] = k < known->n ? known->members[k] : (struct serving_member){};
        view.members[i].offer.duties =
            ((m->limits.no_clients ? 0 : DUTIES_CLIENTS) | (m->limits.no_deliveries ? 0 : DUTIES_OUTBOUND)) &
            ~condition_set_takes(&m->has);
    }
    return view;
}

/* Any voter that could lead may win the election, so a risk under one of them counts. */
struct stop_risks stop_risks_find(const struct replication_status *s, const struct serving_view *known,
                                  const struct member_status *stopped, bool needs_two_zones)
{
    struct stop stop = {
        .s = s, .stopped = stopped, .before = serving_view_of_status(s, known), .needs_two_zones = needs_two_zones};
    unsigned voters = 0, zone_voters = 0, leaders = 0;
    stop.before.members[stopped - s->members].offer.duties =
        stopped->limits.no_clients ? 0 : DUTIES_CLIENTS; /* undrained */
    for (const struct member_status *m = s->members; m < s->members + s->n; m++) {
        voters += m->role == VOTER;
        zone_voters += m->role == VOTER && strcmp(m->zone, stopped->zone) == 0;
        if (m != stopped && member_is_replica(m))
            faults_add(&stop, m);
    }
    struct stop_risks risks = {.others_available = !stop.faults[0],
                               .is_only_voter = stopped->role == VOTER && zone_voters == 1};
    for (const struct member_status *m = s->members; m < s->members + s->n; m++)
        if (could_lead(s, stopped, m, voters / 2 + 1)) {
            leaders++;
            copies_judge(&stop, m, &risks);
            clients_judge(&stop, m, &risks);
        }
    if (leaders == 0) {
        RISK_SET(&risks, STOP_QUORUM,
                 "All mail and logins would stop, because the quorum needs %u of %u voters, and no leader would reach "
                 "so many%s",
                 voters / 2 + 1, voters, stop.faults);
        copies_judge(&stop, nullptr, &risks);
        clients_judge(&stop, nullptr, &risks);
    }
    return risks;
}

/* ---- the risks in force ---- */

static bool is_among(const _Atomic uint64_t ids[REPLICATION_MEMBERS_MAX], uint64_t id)
{
    for (unsigned i = 0; id && i < REPLICATION_MEMBERS_MAX; i++)
        if (ids[i] == id)
            return true;
    return false;
}

bool member_has_last_balancer(const struct services *services, uint64_t id)
{
    return is_among(services->last_balancers, id);
}

struct stop_risks restart_risks_now(const struct services *services, const struct replication_status *s,
                                    const struct member_status *stopped)
{
    struct replication_health h;
    replication_health(services->replication, &h);
    struct stop_risks risks = stop_risks_find(s, &h.serving, stopped, h.zones_wanted && !h.zone_degraded);
    if (is_among(services->only_backends, stopped->id))
        RISK_SET(&risks, STOP_BALANCER,
                 "On some ports, the load balancer can send clients to no other node; see mailctl balancer status");
    return risks;
}

struct stop_risks stop_risks_now(const struct services *services, const struct replication_status *s,
                                 const struct member_status *stopped)
{
    struct stop_risks risks = restart_risks_now(services, s, stopped);
    if (!risks.texts[STOP_BALANCER][0] && member_has_last_balancer(services, stopped->id))
        RISK_SET(&risks, STOP_BALANCER,
                 "Clients could not connect, because no other load balancer can take over from the one on its "
                 "machine; see mailctl balancer status");
    return risks;
}

static const char *first_except(const struct stop_risks *risks, enum stop_risk accepted)
{
    for (unsigned i = 0; i < STOP_RISKS; i++)
        if (risks->texts[i][0] && i != accepted)
            return risks->texts[i];
    return nullptr;
}

const char *stop_risks_first(const struct stop_risks *risks)
{
    return first_except(risks, STOP_RISKS);
}

const char *maintenance_risks_first(const struct stop_risks *risks)
{
    return first_except(risks, risks->is_only_voter ? STOP_ZONES : STOP_RISKS);
}

const struct member_status *stop_member_find(const struct replication_status *s, const char *name)
{
    for (const struct member_status *m = s->members; m < s->members + s->n; m++)
        if (name ? strcmp(m->name, name) == 0 : m->self)
            return m;
    return nullptr;
}
