/* The state machine of one cluster's ownership record. Pure. */
#include "store/ownership_review.h"

#define IN(state) (1U << OWNERSHIP_##state)
#define GIVEN_AWAY (IN(SWITCHED) | IN(RETAINED) | IN(PURGING) | IN(AWAY))

static const uint64_t EPOCH_MAX = (uint64_t)1 << 52;

static const struct {
    unsigned from;
    enum ownership_state to;
    bool while_unconfirmed;
} transitions[OWNERSHIP_ACTIONS] = {
    [OWNERSHIP_OFFER] = {IN(HERE), OWNERSHIP_LEAVING, false},
    [OWNERSHIP_FREEZE] = {IN(LEAVING), OWNERSHIP_FROZEN, false},
    [OWNERSHIP_THAW] = {IN(FROZEN), OWNERSHIP_LEAVING, false},
    [OWNERSHIP_CANCEL] = {IN(LEAVING) | IN(FROZEN), OWNERSHIP_HERE, false},
    [OWNERSHIP_SWITCH] = {IN(FROZEN), OWNERSHIP_SWITCHED, false},
    [OWNERSHIP_SETTLE] = {IN(SWITCHED), OWNERSHIP_RETAINED, true},
    [OWNERSHIP_RECEIVE] = {IN(ABSENT) | IN(AWAY) | IN(RETAINED), OWNERSHIP_INCOMING, false},
    [OWNERSHIP_ACTIVATE] = {IN(INCOMING), OWNERSHIP_HERE, false},
    [OWNERSHIP_DISCARD] = {IN(INCOMING), OWNERSHIP_PURGING, false},
    [OWNERSHIP_PURGE] = {IN(RETAINED), OWNERSHIP_PURGING, false},
    [OWNERSHIP_YIELD] = {IN(HERE) | IN(RENEWING) | GIVEN_AWAY, OWNERSHIP_RETAINED, true},
    [OWNERSHIP_ADOPT] = {IN(HERE), OWNERSHIP_HERE, true},
    [OWNERSHIP_CLAIM] = {IN(SWITCHED) | IN(RETAINED) | IN(AWAY), OWNERSHIP_RENEWING, false},
};

const char *ownership_state_name(enum ownership_state state)
{
    static const char *const names[OWNERSHIP_STATES] = {"absent",   "here",     "leaving", "frozen", "incoming",
                                                        "switched", "retained", "purging", "away",   "renewing"};
    return names[state];
}

static bool condition_holds(const struct ownership *o, const struct ownership_change *c)
{
    switch (c->action) {
    case OWNERSHIP_RECEIVE:
        /* The sender gains control of a retained copy, so it must be the known owner. A copy that no move has left behind, or
         * one of another lineage, may have diverged, and the operator has to purge it first. */
        return c->peer && c->move && c->epoch > o->epoch &&
               (o->state != OWNERSHIP_RETAINED || (c->peer == o->peer && o->move && c->version == o->lineage));
    case OWNERSHIP_ACTIVATE:
        return c->peer == o->peer && c->move == o->move && c->version == o->version;
    case OWNERSHIP_DISCARD:
        return c->peer == o->peer && c->move == o->move && c->epoch == o->epoch;
    default:
        return c->version == o->version;
    }
}

static uint64_t lineage_after(const struct ownership *o, const struct ownership_change *c)
{
    if (c->action == OWNERSHIP_ADOPT || c->action == OWNERSHIP_CLAIM)
        return 0;
    /* A target with a higher epoch remembers a move that the source has forgotten. */
    if (c->action == OWNERSHIP_OFFER && (!o->lineage || c->epoch > o->epoch))
        return c->move;
    return c->action == OWNERSHIP_RECEIVE ? c->version : o->lineage;
}

int ownership_transition(struct ownership *o, const struct ownership_change *change)
{
    const enum ownership_action action = change->action;
    if ((unsigned)action >= OWNERSHIP_ACTIONS || !(transitions[action].from & 1U << o->state) ||
        (o->is_unconfirmed && !transitions[action].while_unconfirmed) || change->epoch > EPOCH_MAX ||
        !condition_holds(o, change))
        return ERR_CONFLICT;
    if (action == OWNERSHIP_OFFER || action == OWNERSHIP_RECEIVE || action == OWNERSHIP_YIELD) {
        o->peer = change->peer;
        o->move = change->move;
    }
    o->lineage = lineage_after(o, change);
    if (change->epoch > o->epoch)
        o->epoch = change->epoch;
    o->epoch += action == OWNERSHIP_OFFER || action == OWNERSHIP_SWITCH || action == OWNERSHIP_ACTIVATE ||
                action == OWNERSHIP_CLAIM;
    o->freeze_ms = 0;
    if (action == OWNERSHIP_FREEZE) {
        o->freeze_ms = change->freeze_ms ? change->freeze_ms : OWNERSHIP_FREEZE_MS;
        o->copy = change->move;
    }
    if (action != OWNERSHIP_YIELD || (o->state != OWNERSHIP_PURGING && o->state != OWNERSHIP_AWAY))
        o->state = (uint8_t)transitions[action].to;
    return 0;
}

void ownership_restore(struct ownership *o)
{
    if (o->state == OWNERSHIP_LEAVING || o->state == OWNERSHIP_FROZEN)
        o->state = OWNERSHIP_HERE;
    if (o->state == OWNERSHIP_INCOMING) /* it may be older than the copy that the source has compared */
        o->state = OWNERSHIP_PURGING;
    o->freeze_ms = 0;
    o->is_unconfirmed = true;
}
