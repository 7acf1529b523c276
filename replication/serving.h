/* Who serves and who leads: one function of all members' reports (docs/internals/replication.md). Every node evaluates it on its
 * own view, which may be a moment old. Pure. */
#ifndef REPLICATION_SERVING_H
#define REPLICATION_SERVING_H

#include "replication/replication.h"

/* /readyz/read, /readyz, and deliveries from the queue. */
enum duty { DUTY_READ, DUTY_WRITE, DUTY_OUTBOUND, DUTIES };
enum {
    DUTIES_WRITE = 1 << DUTY_WRITE,
    DUTIES_CLIENTS = 1 << DUTY_READ | DUTIES_WRITE,
    DUTIES_OUTBOUND = 1 << DUTY_OUTBOUND,
    DUTIES_ALL = DUTIES_CLIENTS | DUTIES_OUTBOUND,
};

/* A member's grade for a duty is a set of these. A higher bit harms clients more. They are sent to other nodes, so they never change. */
enum {
    GRADE_SLOW = 1 << 0,
    GRADE_RECOVERING = 1 << 1,   /* it is out of service, and waits for its back-off to end */
    GRADE_TESTS = (1 << 29) - 4, /* a bit for each failed self-test */
    GRADE_RESERVE = 1 << 29,     /* replication_reserve_set */
    GRADE_STALLED = 1 << 30,
    GRADES_OF_SPEED = GRADE_SLOW | GRADE_RESERVE | GRADE_STALLED,
};

/* The bits of GRADE_TESTS (docs/reference/self-tests.md). */
enum node_test {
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

/* What a member's own tests have found. It travels in the member's report. */
struct offer {
    uint32_t duties;         /* that it could take: it is not drained, full, cut off or configured otherwise */
    uint32_t failed[DUTIES]; /* GRADE_… */
    uint32_t passed;         /* the tests that it has passed since it learned that another node fails them */
    bool holds_address;      /* node/operations/readiness/shared_address_0_8.h */
    uint64_t balancers;      /* a bit for the hash of each address that checks its health */
    uint64_t account;        /* whose directory TEST_DIRECTORY failed for */
};

enum disk_level {
    DISK_AMPLE,
    DISK_SHORT,     /* less than half a reserve is left above the reserve */
    DISK_FULL,      /* it refuses new mail */
    DISK_EXHAUSTED, /* half of the reserve is gone too, or writes fail */
};

struct serving_member {
    struct offer offer; /* all zero once it is too old */
    uint32_t speed;     /* GRADES_OF_SPEED */
    enum disk_level disk;
    bool votes;
    bool keeps_up;      /* it has reported lately, has the state, and is neither slow nor stalled */
    bool declines_lead; /* it drains, syncs, is silent, or has lead = no */
    bool has_offered;   /* the offer is its own, and recent */
    uint64_t id;
};

/* The members as one node sees them: the input of serving_decide. */
struct serving_view {
    unsigned n, voters;
    struct serving_member members[REPLICATION_MEMBERS_MAX + 1];
    bool is_balanced; /* a load balancer is in front of the nodes */
};

struct serving_decision {
    unsigned duties;          /* that the member offers */
    uint32_t reasons[DUTIES]; /* GRADE_…: why it leaves that duty to another member; 0: it does not */
    bool is_outpaced;         /* it is slow, and a majority keeps up without it */
    bool is_poor_leader;
    uint32_t heirs; /* a bit for each member that would be a clear gain as leader in its place */
};

/* The decision for c->members[index]. */
struct serving_decision serving_decide(const struct serving_view *c, unsigned index);
/* Nothing speaks against this member as leader. */
bool serving_can_lead(const struct serving_member *m);
/* The member's index, or c->n. */
unsigned serving_member_find(const struct serving_view *c, uint64_t id);

/* The back-off for every cause. */
struct hysteresis {
    bool active;
    int64_t seen_ms, ended_ms, hold_ms;
    bool only_relapses; /* the first hold is 0 */
};

/* Becomes active at once, and inactive when the condition has been false for 10 s; after relapses, for 20 s and then 40 s. */
bool hysteresis_update(struct hysteresis *h, bool condition, int64_t now_ms);
/* Whether the condition has been true for so long. *since_ms is when it became true, and 0 while it is false. */
bool has_been_true(int64_t *since_ms, bool condition, int64_t now_ms, int64_t duration_ms);

#endif
