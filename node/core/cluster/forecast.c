#include "node/core/cluster/forecast.h"

static unsigned duties_of(const struct member_status *m)
{
    const bool is_full = strstr(m->state, "-full") != NULL;
    if (!is_full && strcmp(m->state, "ok") != 0 && strcmp(m->state, "slow") != 0)
        return 0;
    const bool can_store = !is_full && !strstr(m->problems.codes, PROBLEM_DISK_STALLED);
    const unsigned clients = can_store ? DUTIES_CLIENTS : 1U << DUTY_READ;
    return (m->limits.no_clients ? 0 : clients) | (m->limits.no_deliveries ? 0 : DUTIES_OUTBOUND);
}

void forecast_conditions(const struct replication_status *s, const struct cluster_conditions *known,
                         struct cluster_conditions *c_r)
{
    *c_r = (struct cluster_conditions){.n = s->n, .voters = known->voters};
    for (unsigned i = 0; i < s->n; i++) {
        for (unsigned k = 0; k < known->n; k++)
            if (known->members[k].offer.member == s->members[i].id)
                c_r->members[i] = known->members[k];
        c_r->members[i].offer.duties = duties_of(&s->members[i]);
    }
}
