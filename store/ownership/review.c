#include "store/ownership_review.h"

static enum ownership_verdict change(struct ownership_change *change_r, enum ownership_action action)
{
    change_r->action = action;
    return OWNERSHIP_CHANGE;
}

/* The owner, according to that peer. A peer at which the domain is absent has removed it, or has never had it. */
static uint64_t owner_of(const struct ownership_answer *a)
{
    return ownership_is_owner(&a->record) || a->record.state == OWNERSHIP_ABSENT ? a->cluster : a->record.peer;
}

static enum ownership_verdict follow(const struct ownership_review *r, const struct ownership_answer *a,
                                     struct ownership_change *change_r)
{
    change_r->epoch = a->record.epoch;
    change_r->peer = owner_of(a);
    return change(change_r, change_r->peer == r->cluster ? OWNERSHIP_ADOPT : OWNERSHIP_YIELD);
}

/* Two domains of one name that have never moved are unrelated. */
static bool is_rival(const struct ownership_review *r, const struct ownership_answer *a)
{
    return a->is_known && ownership_is_owner(&a->record) && (a->record.epoch || r->local.epoch);
}

/* A confirmed rival accepts writes, so it wins at any epoch. */
static bool rival_wins(const struct ownership_review *r, const struct ownership_answer *a)
{
    return !a->record.is_unconfirmed || a->record.epoch > r->local.epoch ||
           (a->record.epoch == r->local.epoch && a->cluster > r->cluster);
}

static enum ownership_verdict restored_review(const struct ownership_review *r, struct ownership_change *change_r)
{
    const struct ownership_answer *newest = NULL, *awaited = NULL;
    for (const struct ownership_answer *a = r->answers; a < r->answers + r->answer_count; a++) {
        if (is_rival(r, a) && rival_wins(r, a))
            return follow(r, a, change_r);
        /* An incoming copy can still be activated by a message from the lost history. */
        if (!a->is_known || is_rival(r, a) || a->record.state == OWNERSHIP_INCOMING)
            awaited = a;
        else if (a->record.epoch > (newest ? newest->record.epoch : r->local.epoch))
            newest = a;
    }
    if (awaited) {
        change_r->peer = awaited->cluster;
        return OWNERSHIP_UNDECIDED;
    }
    if (newest)
        return follow(r, newest, change_r);
    return r->is_partial && r->local.lineage ? change(change_r, OWNERSHIP_ADOPT) : OWNERSHIP_AGREED;
}

/* A confirmed owner never yields by itself: no peer can take a domain by asserting that it has it. */
static enum ownership_verdict owner_review(const struct ownership_review *r, struct ownership_change *change_r)
{
    for (const struct ownership_answer *a = r->answers; a < r->answers + r->answer_count; a++)
        if (is_rival(r, a) && !a->record.is_unconfirmed) {
            change_r->peer = a->cluster;
            return OWNERSHIP_DOUBLED;
        }
    return OWNERSHIP_AGREED;
}

static bool is_sending(const struct ownership_review *r, const struct ownership *source)
{
    return source->peer == r->cluster && (source->state == OWNERSHIP_LEAVING || source->state == OWNERSHIP_FROZEN ||
                                          source->state == OWNERSHIP_SWITCHED);
}

static bool is_wanted(const struct ownership_review *r, const struct ownership *source)
{
    return is_sending(r, source) && source->move == r->local.move &&
           (source->state == OWNERSHIP_SWITCHED ? source->copy == r->local.version : source->epoch == r->local.epoch);
}

/* The owner has the copy's writes only if it continues the same lineage. */
static enum ownership_verdict copy_review(const struct ownership_review *r, const struct ownership *owner,
                                          struct ownership_change *change_r)
{
    if (ownership_may_have_diverged(&r->local))
        return OWNERSHIP_KEPT;
    if (owner->epoch < r->local.epoch || owner->lineage != r->local.lineage) {
        change_r->move = 0;
        return change(change_r, OWNERSHIP_YIELD);
    }
    return r->is_expired ? change(change_r, OWNERSHIP_PURGE) : OWNERSHIP_AGREED;
}

static enum ownership_verdict given_review(const struct ownership_review *r, const struct ownership_answer *owner,
                                           struct ownership_change *change_r)
{
    const struct ownership *theirs = &owner->record;
    if (theirs->is_unconfirmed || theirs->state == OWNERSHIP_INCOMING)
        return OWNERSHIP_UNDECIDED;
    if (r->local.state == OWNERSHIP_SWITCHED && theirs->epoch >= r->local.epoch)
        return change(change_r, OWNERSHIP_SETTLE);
    const bool is_older = theirs->epoch < r->local.epoch;
    if (ownership_is_owner(theirs) && r->local.state == OWNERSHIP_SWITCHED)
        return OWNERSHIP_LOST; /* what it has under that name is not what it was given */
    if (ownership_is_owner(theirs) || (theirs->state == OWNERSHIP_ABSENT && !is_older))
        return r->local.state == OWNERSHIP_RETAINED ? copy_review(r, theirs, change_r) : OWNERSHIP_AGREED;
    if (theirs->epoch > r->local.epoch && theirs->peer != r->cluster)
        return follow(r, owner, change_r);
    const struct ownership_answer *other = ownership_claim(r, &(struct ownership_change){0});
    if (!other)
        return OWNERSHIP_LOST;
    change_r->move = 0; /* only the known owner may pass on control of the copy */
    return ownership_is_owner(&other->record) ? follow(r, other, change_r) : OWNERSHIP_UNDECIDED;
}

enum ownership_verdict ownership_review(const struct ownership_review *r, struct ownership_change *change_r)
{
    const struct ownership *local = &r->local;
    const struct ownership_answer *owner = NULL;
    *change_r = (struct ownership_change){.version = local->version, .epoch = local->epoch, .peer = local->peer};
    if (ownership_is_owner(local))
        return local->is_unconfirmed ? restored_review(r, change_r) : owner_review(r, change_r);
    if (local->state == OWNERSHIP_ABSENT || local->is_unconfirmed)
        return OWNERSHIP_AGREED;
    change_r->move = local->move;
    for (size_t i = 0; i < r->answer_count; i++)
        if (r->answers[i].cluster == local->peer)
            owner = &r->answers[i];
    if (owner && !owner->is_known)
        return OWNERSHIP_UNDECIDED;
    if (local->state == OWNERSHIP_INCOMING)
        return owner && is_wanted(r, &owner->record) ? OWNERSHIP_AGREED : change(change_r, OWNERSHIP_DISCARD);
    if (owner)
        return given_review(r, owner, change_r);
    /* The owner is not paired with this cluster, or no longer. It may have been destroyed. */
    if (local->state == OWNERSHIP_SWITCHED)
        return OWNERSHIP_LOST;
    const bool is_due = local->state == OWNERSHIP_RETAINED && r->is_expired;
    return is_due || ownership_may_have_diverged(local) ? OWNERSHIP_KEPT : OWNERSHIP_AGREED;
}

const struct ownership_answer *ownership_claim(const struct ownership_review *r, struct ownership_change *change_r)
{
    *change_r = (struct ownership_change){.action = OWNERSHIP_CLAIM, .version = r->local.version};
    for (const struct ownership_answer *a = r->answers; a < r->answers + r->answer_count; a++) {
        if (a->is_known && (ownership_is_owner(&a->record) || a->record.state == OWNERSHIP_INCOMING))
            return a;
        if (a->is_known && a->record.epoch > change_r->epoch)
            change_r->epoch = a->record.epoch;
    }
    return NULL;
}
