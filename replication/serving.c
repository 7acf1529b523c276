#include "replication/serving.h"

enum { HOLD_FIRST_MS = 10000, HOLD_RELAPSE_MS = 20000, HOLD_MAX_MS = 40000, RELAPSE_MS = 120000 };

static bool majority_keeps_up(const struct cluster_conditions *c)
{
    unsigned n = 0;
    for (unsigned i = 0; i < c->n; i++)
        n += c->members[i].votes && c->members[i].keeps_up;
    return n > c->voters / 2;
}

/* Grades are ordered as numbers: by the worst fault, then by the next worst. A member leaves only for a lower one, so the lowest always
 * stays, whichever peers each one sees. A healthy node that the load balancer does not know, such as a standby, cannot take over. */
static uint32_t reasons_find(const struct cluster_conditions *c, const struct member_conditions *own, enum duty d,
                             uint32_t ignored)
{
    const uint32_t grade = own->offer.failed[d] | own->speed;
    uint64_t balancers = 0;
    uint32_t reasons = 0;
    for (const struct member_conditions *m = c->members; d != DUTY_OUTBOUND && m < c->members + c->n; m++)
        balancers |= m == own ? 0 : m->offer.balancers & own->offer.balancers;
    for (const struct member_conditions *m = c->members; m < c->members + c->n; m++) {
        const uint32_t theirs = m->offer.failed[d] | m->speed, untested = GRADE_TESTS & ~m->offer.passed;
        const uint32_t better = grade & ~theirs & ~untested & ~ignored, worse = theirs & ~grade;
        if ((m->offer.duties >> d & 1) && (!balancers || (m->offer.balancers & balancers)) && better > worse)
            reasons |= better;
    }
    return reasons;
}

bool serving_can_lead(const struct member_conditions *m)
{
    return m->votes && !m->declines_lead && !m->speed && m->disk < DISK_FULL;
}

struct serving_decision serving_decide(const struct cluster_conditions *c, unsigned index)
{
    const struct member_conditions *own = &c->members[index];
    /* Otherwise every write waits for a slow node, whichever one takes it. */
    const bool speed_counts = majority_keeps_up(c);
    struct serving_decision s = {.duties = own->offer.duties, .is_outpaced = own->speed && speed_counts};
    for (unsigned d = 0; d < DUTIES; d++) {
        s.reasons[d] = reasons_find(c, own, d, own->offer.inconclusive | (speed_counts ? 0 : GRADES_OF_SPEED));
        s.duties &= s.reasons[d] ? ~(1U << d) : DUTIES_ALL;
    }
    /* Replicas fill up together, so one that is about to be full as well is no gain over a leader that still works. */
    const bool is_urgent = own->declines_lead || s.is_outpaced || own->disk == DISK_EXHAUSTED;
    s.is_poor_leader = is_urgent || own->disk == DISK_FULL;
    for (unsigned i = 0; s.is_poor_leader && i < c->n; i++)
        s.heirs |= (uint32_t)(serving_can_lead(&c->members[i]) && (is_urgent || c->members[i].disk == DISK_AMPLE)) << i;
    return s;
}

void serving_offers_apply(struct cluster_conditions *c, const struct offers *offers)
{
    for (unsigned k = 0; k < offers->n; k++) {
        unsigned i = k > 0;
        while (k > 0 && i < c->n && c->members[i].offer.member != offers->list[k].member)
            i++;
        if (i > REPLICATION_MEMBERS_MAX)
            continue;
        c->members[i].offer = offers->list[k];
        c->n += i == c->n;
    }
}

bool hysteresis_update(struct hysteresis *h, bool condition, int64_t now_ms)
{
    if (condition && !h->active) {
        if (h->ended_ms != 0 && now_ms - h->ended_ms < RELAPSE_MS)
            h->hold_ms = h->hold_ms < HOLD_RELAPSE_MS ? HOLD_RELAPSE_MS : HOLD_MAX_MS;
        else
            h->hold_ms = h->only_relapses ? 0 : HOLD_FIRST_MS;
        h->active = true;
    }
    if (condition) {
        h->seen_ms = now_ms;
    } else if (h->active && now_ms - h->seen_ms >= h->hold_ms) {
        h->active = false;
        h->ended_ms = now_ms;
    }
    return h->active;
}
