#include "node/core/cluster/redundancy.h"

#include "node/core/cluster/setting.h"
#include "replication/condition.h"
#include "replication/joining.h"

enum { VOTER = 1, STANDBY = 0 };

/* IDs count up from 1 and are never reused, so one beyond the number of members means that a member was removed. */
static bool has_lost_member(const struct replication_status *s, uint64_t last_id)
{
    for (unsigned i = 0; i < s->n; i++)
        last_id = s->members[i].id > last_id ? s->members[i].id : last_id;
    return last_id > s->n;
}

bool redundancy_is_growing(const struct replication_status *s)
{
    bool has_newcomer = false;
    for (unsigned i = 0; i < s->n; i++)
        has_newcomer = has_newcomer || s->members[i].role != VOTER;
    return has_newcomer && !has_lost_member(s, 0);
}

/* It is promoted when it has caught up, unless the operator has given it another role. */
static bool is_candidate(struct store_view *v, const struct member_status *m)
{
    const struct slice role = setting_of_member(v, m->id, "role");
    return m->role != VOTER && m->name[0] && (role.n == 0 || slice_eq(role, SLICE_LITERAL("voter")));
}

static bool has_caught_up(const struct member_status *m)
{
    return m->role == STANDBY && strcmp(m->state, "ok") == 0 && m->missing == m->lost && m->lag_ms == 0;
}

static bool has_expired(struct store_view *v, const struct member_status *m, int64_t now_ms)
{
    struct store_member record;
    return store_member_get(v, m->id, &record) == 0 && record.instance == 0 && record.invited_until_ms <= now_ms;
}

static const char *delay_text(const struct member_status *m, bool expired)
{
    if (expired)
        return "its invitation has expired, so the cluster lacks a voter: run mailctl node add again and join the "
               "node, or remove it with mailctl node remove";
    if (m->role < 0)
        return "it is invited and has not joined, so the cluster lacks a voter: run merlion-setup --join --inherit on "
               "it, and check that the other nodes reach its address";
    return "it has not caught up yet, so the cluster lacks a voter: follow its progress with mailctl status --watch";
}

void redundancy_problems_find(const struct replication_status *s, struct services *services, struct conditions *out)
{
    struct store_view *v;
    unsigned voters = 0;
    unsigned ready = 0; /* standbys that are promoted as soon as a voter is wanted */
    unsigned awaited = 0;
    if (store_view_open(services->store, &v))
        return;
    for (unsigned i = 0; i < s->n; i++) {
        voters += s->members[i].role == VOTER;
        ready += is_candidate(v, &s->members[i]) && has_caught_up(&s->members[i]);
    }
    bool too_few = voters + ready < replication_voters_wanted(services->replication);
    bool has_shrunk = has_lost_member(s, setting_get_number(v, "member.last", UINT64_MAX));
    for (unsigned i = 0; too_few && i < s->n; i++) {
        const struct member_status *m = &s->members[i];
        if (!is_candidate(v, m) || has_caught_up(m))
            continue;
        bool expired = has_expired(v, m, replication_time_ms(services->replication));
        if (has_shrunk || expired)
            condition_add_for(out, CONDITION_VOTER_MISSING, m->name, "%s", delay_text(m, expired));
        awaited++;
    }
    store_view_close(&v);
    if (voters == 2 && ready == 0)
        condition_add_for(out, CONDITION_TWO_VOTERS, "cluster",
                          "losing either of the two voters stops mail service: add a third node");
    if (voters > 2 && too_few && has_shrunk && awaited == 0)
        condition_add_for(out, CONDITION_VOTER_MISSING, "cluster",
                          "a removed voter has not been replaced: add a node, or lower voters in [peer] of each "
                          "maild.conf");
}
