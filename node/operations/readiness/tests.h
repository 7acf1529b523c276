/* What a node tests about itself, and the rule by which it leaves service (docs/guide/failover.md). Pure. */
#ifndef NODE_READINESS_TESTS_H
#define NODE_READINESS_TESTS_H

#include <stdbool.h>
#include <stdint.h>

/* /readyz/read, /readyz, and deliveries from the queue. */
enum duty { DUTY_READ, DUTY_WRITE, DUTY_OUTBOUND, DUTIES };
enum {
    DUTIES_WRITE = 1 << DUTY_WRITE,
    DUTIES_CLIENTS = 1 << DUTY_READ | DUTIES_WRITE,
    DUTIES_OUTBOUND = 1 << DUTY_OUTBOUND,
};

/* A higher number harms clients more. The numbers are sent to other nodes, so they never change. */
enum test {
    TEST_PARSER = 2,
    TEST_RESOLVER = 4,
    TEST_MILTER = 6,
    TEST_FILTER = 8,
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

/* What a node tells the others every second. */
struct test_results {
    uint32_t serves;         /* duties that it could take, apart from these tests */
    uint32_t failed[DUTIES]; /* a bit for each test */
    uint32_t passed;         /* the tests that it has passed since it learned that another node fails them */
    bool holds_address;      /* the first one of [balancer] address */
    uint64_t balancers;      /* a bit for the hash of each address that checks its health */
    uint64_t account;        /* whose directory TEST_DIRECTORY failed for */
};

/* The test for which a node leaves this duty to one of the peers, or 0 if it stays. Nodes are ordered by their worst failure,
 * then by the next worst, and a node leaves only for an earlier one. So the best nodes always stay. */
enum test test_that_ejects(const struct test_results *own, const struct test_results *peers, unsigned n, enum duty d);

#endif
