/* Tests of what a node needs from its machine and from other services. Their owners find a failure by themselves, when a request
 * meets it. This file also makes them test a service on request, because a node that has not needed one does not know that it
 * works. Main thread. */
#ifndef NODE_READINESS_DEPENDENCIES_H
#define NODE_READINESS_DEPENDENCIES_H

#include "io/dns.h"
#include "node/core/config/config.h"
#include "node/operations/readiness/tests.h"
#include "node/core/runtime/services.h"

constexpr uint32_t FILTER_TESTS = 1U << TEST_FILTER | 1U << TEST_MILTER | 1U << TEST_SCANNER;

struct dependencies {
    struct services *services;
    const struct config *config;
    uv_loop_t *loop;
    uint64_t account; /* whose directory to test */
    struct dns *dns;  /* made at its first use */
    struct dns_lookup lookup;
    int64_t filter_asked_ms, resolver_asked_ms; /* of the oldest test that may be unanswered */
    int64_t resolved_ms, inodes_due_ms;
    bool lacks_inodes;
};

void dependencies_close(struct dependencies *d); /* while the loop still runs */
/* Whether to test it every few seconds, although no other node asks. */
bool dependency_needs_test(enum node_test test);
/* Starts a test, if it is one that needs a request. */
void dependency_test(struct dependencies *d, enum node_test test);
/* Adds the fault, if any. Returns the steady time at which the dependency last worked, or 0. */
int64_t dependency_result(struct dependencies *d, enum node_test test, struct fault *fault);

#endif
