#include "node/core/cluster/redundancy.h"

#include "node/core/cluster/setting.h"
#include "replication/joining.h"
#include "store/setting_read.h"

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
    return m->role == STANDBY && condition_set_has(&m->has, CONDITION_OK) && m->missing == m->lost && m->lag_ms == 0;
}

static bool has_expired(struct store_view *v, const struct member_status *m, int64_t now_ms)
{
    struct store_member record;
    return store_member_get(v, m->id, &record) == 0 && record.instance == 0 && record.invited_until_ms <= now_ms;
}

void redundancy_problems_find(const struct replication_status *s, struct replication *r, struct store_view *v,
                              struct conditions *out)
{
    unsigned voters = 0;
    unsigned ready = 0; /* standbys that are promoted as soon as a voter is wanted */
    unsigned awaited = 0;
    for (unsigned i = 0; i < s->n; i++) {
        voters += s->members[i].role == VOTER;
        ready += is_candidate(v, &s->members[i]) && has_caught_up(&s->members[i]);
    }
    bool too_few = voters + ready < replication_voters_wanted(r);
    bool has_shrunk = has_lost_member(s, store_setting_u64(v, "member.last", UINT64_MAX));
    for (unsigned i = 0; too_few && i < s->n; i++) {
        const struct member_status *m = &s->members[i];
        if (!is_candidate(v, m) || has_caught_up(m))
            continue;
        bool expired = has_expired(v, m, replication_time_ms(r));
        if (has_shrunk || expired)
            condition_add_for(out, CONDITION_VOTER_MISSING, m->name, "%s, so the cluster lacks a voter",
                              expired       ? "its invitation has expired"
                              : m->role < 0 ? "it is invited and has not joined"
                                            : "it has not caught up yet");
        awaited++;
    }
    if (voters == 2 && ready == 0)
        condition_add_for(out, CONDITION_TWO_VOTERS, "cluster", "losing either of the two voters stops mail service");
    if (voters > 2 && too_few && has_shrunk && awaited == 0)
        condition_add_for(out, CONDITION_VOTER_MISSING, "cluster", "a removed voter has not been replaced");
}
