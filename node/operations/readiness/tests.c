#include "node/operations/readiness/tests.h"

#include "replication/condition.h"

#include <stdarg.h>
#include <stdio.h>

void fault_add(struct fault *f, unsigned duties, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    if (!f->duties)
        (void)vsnprintf(f->text, sizeof f->text, format, ap);
    va_end(ap);
    f->duties |= duties;
}

uint32_t tests_of_conditions(void)
{
    uint32_t tests = 0;
    for (unsigned i = 0; i < CONDITION_CODES; i++)
        tests |= condition_kinds[i].leaves ? 1U << condition_kinds[i].grade : 0;
    return tests;
}

void condition_fault_add(struct fault *f, const struct condition_set *has, unsigned grade)
{
    for (unsigned i = 0; i < CONDITION_CODES; i++) {
        const struct condition_kind *k = &condition_kinds[i];
        if (k->leaves && k->grade == grade && condition_set_has(has, (enum condition_code)i))
            fault_add(f, k->leaves, "it %s", k->says);
    }
}

struct offer test_results_offer(const struct test_results *results, uint64_t member)
{
    struct offer offer = {member, results->balancers, results->serves, .passed = results->passed};
    memcpy(offer.failed, results->failed, sizeof offer.failed);
    return offer;
}

/* For these, one better node is no reason to leave unless most are like it. It may only know more CAs, or be the first of a new
 * cluster to have replaced its self-signed certificate. */
void tests_mark_inconclusive(struct offers *offers, bool is_balanced)
{
    struct offer *const end = offers->list + offers->n;
    uint32_t usually_passed = 0;
    for (unsigned test = 0; test < TESTS; test++) {
        unsigned reporting = 0, passing = 0;
        for (const struct offer *o = offers->list; o < end; o++) {
            reporting += o->passed || o->failed[DUTY_READ];
            passing += o->passed >> test & 1;
        }
        usually_passed |= (uint32_t)(2 * passing > reporting) << test;
    }
    for (struct offer *o = offers->list; o < end; o++) {
        uint32_t tests = 1U << TEST_CERTIFICATE_TRUST;
        if ((o->failed[DUTY_READ] | o->failed[DUTY_WRITE]) & 1U << TEST_CERTIFICATE_ISSUER)
            tests |= 1U << TEST_CERTIFICATE_ISSUER | 1U << TEST_CERTIFICATE_NAME;
        o->inconclusive = (tests & ~usually_passed) | (is_balanced ? 0 : TESTS_OF_NAMES);
    }
}

uint32_t test_backoff_apply(struct test_backoff *b, uint32_t failing, uint32_t peers_fail, int64_t now_ms,
                            struct test_results *own)
{
    const uint32_t out = failing & (b->out_for[DUTY_READ] | b->out_for[DUTY_WRITE] | b->out_for[DUTY_OUTBOUND]);
    uint32_t held = 0, causes = 0;
    for (unsigned test = 0; test < TESTS; test++) {
        struct hysteresis *h = &b->holds[test];
        h->only_relapses = true;
        held |= (uint32_t)(hysteresis_update(h, out >> test & 1, now_ms) && h->hold_ms > 0) << test;
    }
    for (unsigned d = 0; d < DUTIES; d++) {
        b->out_for[d] &= held | failing;
        const uint32_t relapsed = own->serves >> d & 1 ? b->out_for[d] & held & ~(own->failed[d] & peers_fail) : 0;
        own->failed[d] |= relapsed ? GRADE_RECOVERING : 0;
        causes |= relapsed;
    }
    return causes;
}

void test_backoff_note(struct test_backoff *b, uint32_t failing, const struct serving_decision *decision)
{
    b->out_for[DUTY_WRITE] |= failing & 1U << TEST_SPACE;
    for (unsigned d = 0; d < DUTIES; d++)
        b->out_for[d] = decision->duties >> d & 1 ? 0 : b->out_for[d] | (decision->reasons[d] & GRADE_TESTS);
}
