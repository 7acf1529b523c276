#include "node/core/cluster/stop_risks.h"

#include "node/core/cluster/forecast.h"
#include "replication/condition.h"
#include "replication/health.h"

#include <stdio.h>

enum { VOTER = 1 };

/* The replicas that would be left. */
struct rest {
    unsigned voters;
    const char *zone;
    bool has_second_zone, has_all_bodies;
    char absent[160]; /* "; node3 is unreachable", for each one that does not count */
};

/* It votes and stores mail. A draining node does too, but it may stop at any moment. */
static bool is_available(const struct member_status *m)
{
    return !(condition_set_takes(&m->has) & TAKES_REPLICA);
}

/* Members report only how many bodies they lack. So one of them must lack none, apart from those that no node has. */
static bool has_all_bodies(const struct member_status *m, const struct member_status *stopped)
{
    return m->lag_ms == 0 && m->missing <= m->lost && m->missing <= stopped->missing;
}

static void rest_add(struct rest *r, const struct member_status *m, const struct member_status *stopped)
{
    size_t at = strlen(r->absent);
    if (!is_available(m)) {
        (void)snprintf(r->absent + at, sizeof r->absent - at, "; %s is not available (%s)", m->name, m->state);
        return;
    }
    r->voters += m->role == VOTER;
    r->has_all_bodies |= has_all_bodies(m, stopped);
    if (m->zone[0]) {
        r->has_second_zone |= r->zone && strcmp(r->zone, m->zone) != 0;
        r->zone = m->zone;
    }
}

/* A slow node takes over. One that has left its clients because it fails a test would get them back, and fail them. */
static void clients_risk_add(const struct replication_status *s, const struct cluster_conditions *known,
                             unsigned stopped, struct stop_risks *risks)
{
    struct cluster_conditions before;
    unsigned served = 0, served_well = 0;
    forecast_conditions(s, known, &before);
    struct cluster_conditions after = before;
    after.members[stopped] = (struct member_conditions){0};
    before.members[stopped].offer.duties = s->members[stopped].limits.no_clients ? 0 : DUTIES_CLIENTS; /* undrained */
    for (unsigned i = 0; i < s->n; i++) {
        const struct serving_decision now = serving_decide(&before, i);
        const unsigned duties = serving_decide(&after, i).duties & DUTIES_CLIENTS;
        served |= duties;
        for (unsigned d = 0; d < DUTIES; d++)
            served_well |= now.reasons[d] & GRADE_TESTS ? 0 : duties & 1U << d;
    }
    risks->is_last_server = served != DUTIES_CLIENTS;
    if (served_well != DUTIES_CLIENTS)
        (void)snprintf(risks->texts[STOP_CLIENTS], sizeof risks->texts[0], "%s",
                       !served ? "No other node serves clients"
                       : risks->is_last_server
                           ? "No other node accepts new mail"
                           : "Its clients would go to a node that fails its self-test; see mailctl status");
}

struct stop_risks stop_risks_find(const struct replication_status *s, const struct cluster_conditions *known,
                                  const struct member_status *stopped, bool needs_two_zones)
{
    struct rest rest = {0};
    unsigned voters = 0, zone_voters = 0;
    for (const struct member_status *m = s->members; m < s->members + s->n; m++) {
        voters += m->role == VOTER;
        zone_voters += m->role == VOTER && strcmp(m->zone, stopped->zone) == 0;
        if (m != stopped && member_is_replica(m))
            rest_add(&rest, m, stopped);
    }
    struct stop_risks risks = {.others_available = !rest.absent[0],
                               .is_only_voter = stopped->role == VOTER && zone_voters == 1};
    const size_t size = sizeof risks.texts[0];
    if (rest.voters <= voters / 2)
        (void)snprintf(
            risks.texts[STOP_QUORUM], size,
            "All mail and logins would stop, because the quorum needs %u of %u voters and %u would be left%s",
            voters / 2 + 1, voters, rest.voters, rest.absent);
    if (needs_two_zones && !rest.has_second_zone)
        (void)snprintf(
            risks.texts[STOP_ZONES], size,
            "New mail would be deferred, because no second zone would be left to store it (acknowledge.zones)%s",
            rest.absent);
    clients_risk_add(s, known, (unsigned)(stopped - s->members), &risks);
    if (!rest.has_all_bodies)
        (void)snprintf(risks.texts[STOP_BODIES], size,
                       "Some mail could be unreadable, because no other available node has all message bodies");
    return risks;
}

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
    struct stop_risks risks = stop_risks_find(s, &h.conditions, stopped, h.zones_wanted && !h.zone_degraded);
    if (is_among(services->only_backends, stopped->id))
        (void)snprintf(
            risks.texts[STOP_BALANCER], sizeof risks.texts[0],
            "On some ports, the load balancer can send clients to no other node; see mailctl balancer status");
    return risks;
}

struct stop_risks stop_risks_now(const struct services *services, const struct replication_status *s,
                                 const struct member_status *stopped)
{
    struct stop_risks risks = restart_risks_now(services, s, stopped);
    if (!risks.texts[STOP_BALANCER][0] && member_has_last_balancer(services, stopped->id))
        (void)snprintf(risks.texts[STOP_BALANCER], sizeof risks.texts[0],
                       "Clients could not connect, because no other load balancer can take over from the one on its "
                       "machine; see mailctl balancer status");
    return risks;
}

const char *stop_risks_first(const struct stop_risks *risks)
{
    for (unsigned i = 0; i < STOP_RISKS; i++)
        if (risks->texts[i][0])
            return risks->texts[i];
    return NULL;
}

const char *maintenance_risks_first(const struct stop_risks *risks)
{
    for (unsigned i = 0; i < STOP_RISKS; i++)
        if (risks->texts[i][0] && (i != STOP_ZONES || !risks->is_only_voter))
            return risks->texts[i];
    return NULL;
}

const struct member_status *stop_member_find(const struct replication_status *s, const char *name)
{
    for (const struct member_status *m = s->members; m < s->members + s->n; m++)
        if (name ? strcmp(m->name, name) == 0 : m->self)
            return m;
    return NULL;
}
