#include "node/transport/inbound/checks/offenders.h"

static const int64_t hour_ms = 3600 * 1000;

/* His place, or that of whoever began first. */
static struct offender *offender_of(struct offender all[OFFENDERS_MAX], const struct offence *by)
{
    struct offender *o = &all[0];
    for (unsigned i = 0; i < OFFENDERS_MAX; i++) {
        if (all[i].account == by->account && by->now_ms - all[i].since_ms < hour_ms)
            return &all[i];
        if (all[i].since_ms < o->since_ms)
            o = &all[i];
    }
    *o = (struct offender){.account = by->account, .since_ms = by->now_ms};
    return o;
}

static bool is_known(const struct offender *o, uint64_t message)
{
    for (unsigned i = 0; i < OFFENCES_KNOWN; i++)
        if (o->known[i] == message)
            return true;
    return false;
}

unsigned offenders_note(struct offender all[OFFENDERS_MAX], const struct offence *by, unsigned enough)
{
    struct offender *o = offender_of(all, by);
    if (is_known(o, by->message))
        return 0;
    o->known[o->at++ % OFFENCES_KNOWN] = by->message;
    if (++o->n < enough || enough == 0)
        return 0;
    o->n = 0;
    return enough;
}
