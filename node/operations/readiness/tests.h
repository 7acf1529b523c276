/* What a node tests about itself, as input for serving_decide (docs/reference/self-tests.md). Pure. */
#ifndef NODE_READINESS_TESTS_H
#define NODE_READINESS_TESTS_H

#include "replication/serving.h"

/* A higher number harms clients more. The numbers are sent to other nodes, so they never change. */
enum test {
    TEST_SPACE = 0, /* not a grade, as it takes away the duty itself: it refuses new mail that a peer accepts */
    TEST_PARSER = 2,
    TEST_RESOLVER = 4,
    TEST_MILTER = 6,
    TEST_FILTER = 8,
    TEST_SCANNER = 9, /* it defers mail, which a node with a failed spam filter accepts */
    TEST_INODES = 10,
    TEST_CERTIFICATE_TRUST = 12,
    TEST_SNI = 13,
    TEST_DIRECTORY = 14,
    TEST_CAPACITY = 16,
    TEST_CERTIFICATE_NAME = 18,
    TEST_CERTIFICATE_ISSUER = 20,
    TEST_CERTIFICATE_DATES = 22,
    TEST_SESSION = 24,
    TEST_LISTENERS = 26,
    TESTS = 32
};

/* Without a load balancer, the names that these tests miss may lead only to other nodes. */
enum { TESTS_OF_NAMES = 1 << TEST_CERTIFICATE_NAME | 1 << TEST_SNI };

enum { FAULT_TEXT_MAX = 300 };

/* A failed test. The text has the cause and the fix. It appears on the status page, so it has no addresses. */
struct fault {
    unsigned duties; /* a bit for each that suffers; 0: there is no fault */
    char text[FAULT_TEXT_MAX];
};
/* Adds the duties. The first text stays. */
__attribute__((format(printf, 3, 4))) void fault_add(struct fault *f, unsigned duties, const char *format, ...);

/* A bit for each number that is the `grade` of a condition. */
uint32_t tests_of_conditions(void);
/* Adds the fault of a condition with that grade. */
void condition_fault_add(struct fault *f, const struct condition_set *has, unsigned grade);

/* What a node tells the others every second. */
struct test_results {
    uint32_t serves;         /* duties that it could take, apart from these tests */
    uint32_t failed[DUTIES]; /* GRADE_… */
    uint32_t passed;         /* the tests that it has passed since it learned that another node fails them */
    bool holds_address;      /* shared_address_0_8.h */
    uint64_t balancers;      /* a bit for the hash of each address that checks its health */
    uint64_t account;        /* whose directory TEST_DIRECTORY failed for */
};

struct offer test_results_offer(const struct test_results *results, uint64_t member);
/* Sets `inconclusive` in each. is_balanced: drift_is_balanced. */
void tests_mark_inconclusive(struct offers *offers, bool is_balanced);

/* Keeps a node out of a duty for a while after the repair, if it has left for the same test shortly before. It never takes one out. */
struct test_backoff {
    struct hysteresis holds[TESTS];
    uint32_t out_for[DUTIES]; /* the tests that have failed since it left */
};
/* Adds GRADE_RECOVERING to `own`, and returns the tests that cause it. failing: a bit for each test, TEST_SPACE included.
 * peers_fail: a fault that they share does not keep it out. */
uint32_t test_backoff_apply(struct test_backoff *b, uint32_t failing, uint32_t peers_fail, int64_t now_ms,
                            struct test_results *own);
void test_backoff_note(struct test_backoff *b, uint32_t failing, const struct serving_decision *decision);

#endif
