/* Who serves and who leads: one function of all members' conditions (docs/internals/replication.md). Every node evaluates it on its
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

/* What a member's own tests have found. All zero apart from `member` once that is too old. */
struct offer {
    uint64_t member;
    uint64_t balancers;      /* a bit for the hash of each address that checks its health */
    uint32_t duties;         /* that it could take: it is not drained, full, cut off or configured otherwise */
    uint32_t failed[DUTIES]; /* GRADE_… */
    uint32_t passed;         /* the tests that it has passed since it learned that another node fails them */
    uint32_t inconclusive;   /* tests whose failure is no reason for it to leave */
};

struct offers {
    unsigned n;
    struct offer list[REPLICATION_MEMBERS_MAX + 1];
};

enum disk_level {
    DISK_AMPLE,
    DISK_SHORT,     /* less than half a reserve is left above the reserve */
    DISK_FULL,      /* it refuses new mail */
    DISK_EXHAUSTED, /* half of the reserve is gone too, or writes fail */
};

struct member_conditions {
    struct offer offer;
    uint32_t speed; /* GRADES_OF_SPEED */
    enum disk_level disk;
    bool votes;
    bool keeps_up;      /* it has reported lately, has the state, and is neither slow nor stalled */
    bool declines_lead; /* it drains, syncs, is silent, or has lead = no */
};

struct cluster_conditions {
    unsigned n, voters;
    struct member_conditions members[REPLICATION_MEMBERS_MAX + 1];
};

struct serving_decision {
    unsigned duties;          /* that the member offers */
    uint32_t reasons[DUTIES]; /* GRADE_…: why it leaves that duty to another member; 0: it does not */
    bool is_outpaced;         /* it is slow, and a majority keeps up without it */
    bool is_poor_leader;
    uint32_t heirs; /* a bit for each member that would be a clear gain as leader in its place */
};

/* The decision for c->members[index]. */
struct serving_decision serving_decide(const struct cluster_conditions *c, unsigned index);
/* Nothing speaks against this member as leader. */
bool serving_can_lead(const struct member_conditions *m);
/* Replaces the members' offers, and adds members that `c` lacks. The first of both is the same one. */
void serving_offers_apply(struct cluster_conditions *c, const struct offers *offers);

/* The back-off for every cause. */
struct hysteresis {
    bool active;
    int64_t seen_ms, ended_ms, hold_ms;
    bool only_relapses; /* the first hold is 0 */
};

/* Becomes active at once, and inactive when the condition has been false for 10 s; after relapses, for 20 s and then 40 s. */
bool hysteresis_update(struct hysteresis *h, bool condition, int64_t now_ms);

#endif
