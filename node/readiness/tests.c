#include "node/readiness/tests.h"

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

/* Whether a certificate verifies also depends on the node's own CAs: one node that knows more of them proves nothing. */
static uint32_t inconclusive_tests(const struct test_results *peers, unsigned n)
{
    unsigned passing = 0;
    for (unsigned i = 0; i < n; i++)
        passing += peers[i].passed >> TEST_CERTIFICATE_TRUST & 1;
    return 2 * passing > n + 1 ? 0 : 1U << TEST_CERTIFICATE_TRUST;
}

/* A healthy node that the load balancer does not know, such as a standby, cannot take over its clients. */
enum test test_that_ejects(const struct test_results *own, const struct test_results *peers, unsigned n, enum duty d)
{
    uint64_t shared_balancers = 0;
    enum test found = 0;
    for (unsigned i = 0; d != DUTY_OUTBOUND && i < n; i++)
        shared_balancers |= peers[i].balancers & own->balancers;
    for (unsigned i = 0; i < n; i++) {
        const struct test_results *peer = &peers[i];
        bool is_candidate = (peer->serves & 1U << d) && (!shared_balancers || (peer->balancers & shared_balancers));
        uint32_t better = own->failed[d] & ~peer->failed[d] & peer->passed & ~inconclusive_tests(peers, n);
        uint32_t worse = peer->failed[d] & ~own->failed[d];
        if (is_candidate && better > worse && worst(better) > found)
            found = worst(better);
    }
    return found;
}
