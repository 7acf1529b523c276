/* What a node tests about itself, as input for serving_decide (docs/reference/self-tests.md). Pure. */
#ifndef NODE_READINESS_TESTS_H
#define NODE_READINESS_TESTS_H

#include "replication/serving.h"

enum { FAULT_TEXT_MAX = 300 };

/* A failed test. The text has the cause and the fix. It appears on the status page, so it has no addresses. */
struct fault {
    unsigned duties; /* a bit for each that suffers; 0: there is no fault */
    char text[FAULT_TEXT_MAX];
};
/* Adds the duties. The first text stays. */
__attribute__((format(printf, 3, 4))) void fault_add(struct fault *f, unsigned duties, const char *format, ...);

/* Keeps a node out of a duty for a while after the repair, if it has left for the same test shortly before. It never takes one out. */
struct test_backoff {
    struct hysteresis holds[TESTS];
    uint32_t out_for[DUTIES]; /* the tests that have failed since it left */
};
/* Adds GRADE_RECOVERING to `own`, and returns the tests that cause it. failing: a bit for each test, TEST_SPACE included.
 * peers_fail: a fault that they share does not keep it out. */
uint32_t test_backoff_apply(struct test_backoff *b, uint32_t failing, uint32_t peers_fail, int64_t now_ms,
                            struct offer *own);
void test_backoff_note(struct test_backoff *b, uint32_t failing, const struct serving_decision *decision);

#endif
