#include "node/operations/readiness/tests.h"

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

uint32_t test_backoff_apply(struct test_backoff *b, uint32_t failing, uint32_t peers_fail, int64_t now_ms,
                            struct offer *own)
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
        const uint32_t relapsed = own->duties >> d & 1 ? b->out_for[d] & held & ~(own->failed[d] & peers_fail) : 0;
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
