#include "replication/serving.h"

enum { HOLD_FIRST_MS = 10000, HOLD_RELAPSE_MS = 20000, HOLD_MAX_MS = 40000, RELAPSE_MS = 120000 };

static bool majority_keeps_up(const struct serving_view *c)
{
    unsigned n = 0;
    for (unsigned i = 0; i < c->n; i++)
        n += c->members[i].votes && c->members[i].keeps_up;
    return n > c->voters / 2;
}

/* The test's bit, or 0. */
static uint32_t unless_most_pass(const struct serving_view *c, enum node_test test)
{
    unsigned reporting = 0, passing = 0;
    for (const struct serving_member *m = c->members; m < c->members + c->n; m++) {
        reporting += m->offer.passed || m->offer.failed[DUTY_READ];
        passing += m->offer.passed >> test & 1;
    }
    return 2 * passing > reporting ? 0 : 1U << test;
}

/* The tests whose failure is no reason to leave. For certificates, one better node is none unless most are like it. It may only know
 * more CAs, or be the first of a new cluster to have replaced its self-signed certificate. */
static uint32_t inconclusive_tests(const struct serving_view *c, const struct offer *own)
{
    uint32_t tests = (c->is_balanced ? 0 : TESTS_OF_NAMES) | unless_most_pass(c, TEST_CERTIFICATE_TRUST);
    if ((own->failed[DUTY_READ] | own->failed[DUTY_WRITE]) & 1U << TEST_CERTIFICATE_ISSUER)
        tests |= unless_most_pass(c, TEST_CERTIFICATE_ISSUER) | unless_most_pass(c, TEST_CERTIFICATE_NAME);
    return tests;
}

/* Grades are ordered as numbers: by the worst fault, then by the next worst. A member leaves only for a lower one, so the lowest always
 * stays, whichever peers each one sees. A healthy node that the load balancer does not know, such as a standby, cannot take over. */
static uint32_t reasons_find(const struct serving_view *c, const struct serving_member *own, enum duty d,
                             uint32_t ignored)
{
    const uint32_t grade = own->offer.failed[d] | own->speed;
    uint64_t balancers = 0;
    uint32_t reasons = 0;
    for (const struct serving_member *m = c->members; d != DUTY_OUTBOUND && m < c->members + c->n; m++)
        balancers |= m == own ? 0 : m->offer.balancers & own->offer.balancers;
    for (const struct serving_member *m = c->members; m < c->members + c->n; m++) {
        const uint32_t theirs = m->offer.failed[d] | m->speed, untested = GRADE_TESTS & ~m->offer.passed;
        const uint32_t better = grade & ~theirs & ~untested & ~ignored, worse = theirs & ~grade;
        if ((m->offer.duties >> d & 1) && (!balancers || (m->offer.balancers & balancers)) && better > worse)
            reasons |= better;
    }
    return reasons;
}

bool serving_can_lead(const struct serving_member *m)
{
    return m->votes && !m->declines_lead && !m->speed && m->disk < DISK_FULL;
}

struct serving_decision serving_decide(const struct serving_view *c, unsigned index)
{
    const struct serving_member *own = &c->members[index];
    /* Otherwise every write waits for a slow node, whichever one takes it. */
    const bool speed_counts = majority_keeps_up(c);
    const uint32_t ignored = inconclusive_tests(c, &own->offer) | (speed_counts ? 0 : GRADES_OF_SPEED);
    struct serving_decision s = {.duties = own->offer.duties, .is_outpaced = own->speed && speed_counts};
    for (unsigned d = 0; d < DUTIES; d++) {
        s.reasons[d] = reasons_find(c, own, d, ignored);
        s.duties &= s.reasons[d] ? ~(1U << d) : DUTIES_ALL;
    }
    /* Replicas fill up together, so one that is about to be full as well is no gain over a leader that still works. */
    const bool is_urgent = own->declines_lead || s.is_outpaced || own->disk == DISK_EXHAUSTED;
    s.is_poor_leader = is_urgent || own->disk == DISK_FULL;
    for (unsigned i = 0; s.is_poor_leader && i < c->n; i++)
        s.heirs |= (uint32_t)(serving_can_lead(&c->members[i]) && (is_urgent || c->members[i].disk == DISK_AMPLE)) << i;
    return s;
}

unsigned serving_member_find(const struct serving_view *c, uint64_t id)
{
    unsigned i = 0;
    while (i < c->n && c->members[i].id != id)
        i++;
    return i;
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

bool has_been_true(int64_t *since_ms, bool condition, int64_t now_ms, int64_t duration_ms)
{
    *since_ms = !condition ? 0 : *since_ms ? *since_ms : now_ms;
    return condition && now_ms - *since_ms >= duration_ms;
}
