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

static enum test worst(uint32_t tests)
{
    return (enum test)(TESTS - 1 - __builtin_clz(tests));
}

/* For these, one better node is no reason to leave unless most are like it. It may only know more CAs, or be the first of a new
 * cluster to have replaced its self-signed certificate. */
static uint32_t inconclusive_tests(uint32_t failed, const struct test_results *peers, unsigned n)
{
    uint32_t tests = 1U << TEST_CERTIFICATE_TRUST;
    if (failed & 1U << TEST_CERTIFICATE_ISSUER)
        tests |= 1U << TEST_CERTIFICATE_ISSUER | 1U << TEST_CERTIFICATE_NAME;
    for (unsigned test = 0; test < TESTS; test++) {
        unsigned passing = 0;
        for (unsigned i = 0; i < n; i++)
            passing += peers[i].passed >> test & 1;
        tests &= 2 * passing > n + 1 ? ~(1U << test) : UINT32_MAX;
    }
    return tests;
}

/* A healthy node that the load balancer does not know, such as a standby, cannot take over its clients. */
enum test test_that_ejects(const struct test_results *own, const struct test_results *peers, unsigned n, enum duty d)
{
    uint64_t shared_balancers = 0;
    const uint32_t inconclusive = inconclusive_tests(own->failed[d], peers, n);
    enum test found = 0;
    for (unsigned i = 0; d != DUTY_OUTBOUND && i < n; i++)
        shared_balancers |= peers[i].balancers & own->balancers;
    for (unsigned i = 0; i < n; i++) {
        const struct test_results *peer = &peers[i];
        bool is_candidate = (peer->serves & 1U << d) && (!shared_balancers || (peer->balancers & shared_balancers));
        uint32_t better = own->failed[d] & ~peer->failed[d] & peer->passed & ~inconclusive;
        uint32_t worse = peer->failed[d] & ~own->failed[d];
        if (is_candidate && better > worse && worst(better) > found)
            found = worst(better);
    }
    return found;
}
