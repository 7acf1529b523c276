/* The next step of a domain move, from the records of both clusters. Pure. */
#include "store/ownership_review.h"

static enum ownership_step at_source(const struct ownership_move *m, enum ownership_action action,
                                     struct ownership_change *change_r)
{
    *change_r =
        (struct ownership_change){.action = action, .version = m->source.version, .peer = m->target_id, .move = m->id};
    if (action == OWNERSHIP_FREEZE)
        change_r->move = m->target->version;
    if (action == OWNERSHIP_OFFER)
        change_r->epoch = m->target->epoch;
    return OWNERSHIP_STEP_SOURCE;
}

static enum ownership_step at_target(const struct ownership_move *m, enum ownership_action action, uint64_t epoch,
                                     struct ownership_change *change_r)
{
    *change_r = (struct ownership_change){
        .action = action, .version = m->target->version, .epoch = epoch, .peer = m->source_id, .move = m->id};
    if (action == OWNERSHIP_RECEIVE)
        change_r->version = m->source.lineage;
    return OWNERSHIP_STEP_TARGET;
}

static bool is_receiving(const struct ownership_move *m, uint64_t epoch)
{
    const struct ownership *t = m->target;
    return t && t->state == OWNERSHIP_INCOMING && t->peer == m->source_id && t->move == m->id && t->epoch == epoch;
}

static enum ownership_step before_offer(const struct ownership_move *m, struct ownership_change *change_r)
{
    if (m->source.state == OWNERSHIP_LEAVING) /* a deposed leader's offer, for a move that has ended */
        return at_source(m, OWNERSHIP_CANCEL, change_r);
    if (m->is_canceled)
        return OWNERSHIP_STEP_CANCELED;
    if (m->source.state != OWNERSHIP_HERE)
        return OWNERSHIP_STEP_REFUSED;
    if (!m->target || m->target->is_unconfirmed || m->source.is_unconfirmed)
        return OWNERSHIP_STEP_WAIT;
    if (ownership_is_owner(m->target))
        return OWNERSHIP_STEP_REFUSED;
    return at_source(m, OWNERSHIP_OFFER, change_r);
}

static enum ownership_step while_leaving(const struct ownership_move *m, struct ownership_change *change_r)
{
    if (!m->target)
        return OWNERSHIP_STEP_WAIT;
    if (is_receiving(m, m->source.epoch))
        return m->is_caught_up ? at_source(m, OWNERSHIP_FREEZE, change_r) : OWNERSHIP_STEP_COPY;
    if (m->target->epoch >= m->source.epoch || ownership_is_owner(m->target))
        return at_source(m, OWNERSHIP_CANCEL, change_r);
    struct ownership trial = *m->target;
    at_target(m, OWNERSHIP_RECEIVE, m->source.epoch, change_r);
    return ownership_transition(&trial, change_r) == 0 ? OWNERSHIP_STEP_TARGET : OWNERSHIP_STEP_WAIT;
}

static enum ownership_step while_frozen(const struct ownership_move *m, struct ownership_change *change_r)
{
    if (!is_receiving(m, m->source.epoch) || m->target->version != m->source.copy || !m->is_caught_up)
        return at_source(m, OWNERSHIP_THAW, change_r);
    return m->equal_version == m->source.version ? at_source(m, OWNERSHIP_SWITCH, change_r) : OWNERSHIP_STEP_COMPARE;
}

static enum ownership_step after_switch(const struct ownership_move *m, struct ownership_change *change_r)
{
    if (!m->target || m->target->is_unconfirmed)
        return OWNERSHIP_STEP_WAIT;
    if (is_receiving(m, m->source.epoch - 1) && m->target->version == m->source.copy)
        return at_target(m, OWNERSHIP_ACTIVATE, m->target->epoch, change_r);
    return m->target->epoch >= m->source.epoch ? at_source(m, OWNERSHIP_SETTLE, change_r) : OWNERSHIP_STEP_LOST;
}

enum ownership_step ownership_move_next(const struct ownership_move *m, struct ownership_change *change_r)
{
    if (m->source.move != m->id)
        return before_offer(m, change_r);
    switch (m->source.state) {
    case OWNERSHIP_LEAVING:
        return m->is_canceled ? at_source(m, OWNERSHIP_CANCEL, change_r) : while_leaving(m, change_r);
    case OWNERSHIP_FROZEN:
        return m->is_canceled ? at_source(m, OWNERSHIP_CANCEL, change_r) : while_frozen(m, change_r);
    case OWNERSHIP_SWITCHED:
        return after_switch(m, change_r);
    case OWNERSHIP_RETAINED:
    case OWNERSHIP_PURGING:
    case OWNERSHIP_AWAY:
        return OWNERSHIP_STEP_DONE;
    default: /* A target that is unreachable now discards its copy at its next review. */
        return is_receiving(m, m->source.epoch) ? at_target(m, OWNERSHIP_DISCARD, m->source.epoch, change_r)
                                                : OWNERSHIP_STEP_CANCELED;
    }
}
