#include "node/core/cluster/forecast.h"

#include "replication/condition.h"

static unsigned duties_of(const struct member_status *m)
{
    const unsigned configured =
        (m->limits.no_clients ? 0 : DUTIES_CLIENTS) | (m->limits.no_deliveries ? 0 : DUTIES_OUTBOUND);
    return configured & ~condition_set_takes(&m->has);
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
