/* Compares this cluster's record of a domain with those of its peers (store/ownership.h). Pure. */
#ifndef STORE_OWNERSHIP_REVIEW_H
#define STORE_OWNERSHIP_REVIEW_H

#include "store/ownership.h"

struct ownership_answer {
    uint64_t cluster;
    bool is_known; /* false: unreachable */
    struct ownership record;
};
/* Read `local` before the answers. */
struct ownership_review {
    uint64_t cluster;
    struct ownership local;
    const struct ownership_answer *answers; /* one for each paired cluster */
    size_t answer_count;
    bool is_expired; /* the retention period has passed since local.since_ms */
    bool is_partial; /* the operator confirms a restore without the answers of some clusters */
};
enum ownership_verdict {
    OWNERSHIP_AGREED,
    OWNERSHIP_CHANGE,    /* commit the change here */
    OWNERSHIP_UNDECIDED, /* a peer has to answer or act first */
    OWNERSHIP_LOST,      /* no cluster has the domain */
    OWNERSHIP_DOUBLED,   /* two clusters have it */
    OWNERSHIP_KEPT,      /* only the operator may purge the copy */
};
/* change_r->peer is the cluster that any other verdict than AGREED is about. An unconfirmed cluster may CONFIRM once all domains
 * that it owns are AGREED in two consecutive rounds with the same answers: a single round can miss a move between two peers. */
enum ownership_verdict ownership_review(const struct ownership_review *r, struct ownership_change *change_r);
/* Makes the CLAIM. Returns NULL, or the answer of a peer that has or receives the domain. Unreachable peers are ignored. */
const struct ownership_answer *ownership_claim(const struct ownership_review *r, struct ownership_change *change_r);
/* What a restore or forced recovery makes of a record. */
void ownership_restore(struct ownership *o);

static inline bool ownership_is_owner(const struct ownership *o)
{
    return o->state == OWNERSHIP_RENEWING || (o->state != OWNERSHIP_ABSENT && !ownership_is_elsewhere(o));
}
/* The retained copy may have writes that the owner lacks: no move is known to have taken them there. */
static inline bool ownership_may_have_diverged(const struct ownership *o)
{
    return o->state == OWNERSHIP_RETAINED && !o->move;
}

#endif
