#include "node/operations/monitor/uptime_outbound.h"

#include "replication/condition.h"

enum { DELIVERY_VALID_MS = 5 * 60 * 1000 };

static const struct outage {
    enum uptime_outbound state;
    enum condition_code code;
    const char *cause;
} outages[] = {
    {OUTBOUND_RESOLVER, CONDITION_RESOLVER_UNAVAILABLE, "no DNS resolver answers"},
    {OUTBOUND_SMARTHOST_LOGIN, CONDITION_SMARTHOST_LOGIN_REFUSED, "a smarthost refuses the login"},
    {OUTBOUND_SMARTHOST, CONDITION_SMARTHOST_UNAVAILABLE, "a smarthost is unavailable"},
    {OUTBOUND_BLOCKED, CONDITION_OUTBOUND_BLOCKED, "no remote mail server answers"},
    {OUTBOUND_REJECTED, CONDITION_OUTBOUND_REJECTED, "remote servers reject the mail"},
    {OUTBOUND_DEFERRED, CONDITION_OUTBOUND_DEFERRED, "remote servers defer all mail"},
};
enum { OUTAGE_N = sizeof outages / sizeof outages[0] };

static const struct outage *outage_find(const struct condition_set *has)
{
    for (const struct outage *o = outages; o < outages + OUTAGE_N; o++)
        if (condition_set_has(has, o->code))
            return o;
    return NULL;
}

/* A delivery during an outage shows that it concerns only some routes. */
enum uptime_outbound uptime_outbound_judge(const struct uptime_sender *s, int64_t now_ms, int64_t *failing_ms)
{
    const struct outage *outage = outage_find(&s->has);
    if (!outage || !*failing_ms)
        *failing_ms = outage ? now_ms : 0;
    if (!s->has_quorum)
        return s->is_read_only ? OUTBOUND_READ_ONLY : OUTBOUND_NO_QUORUM;
    if (!s->sends)
        return OUTBOUND_UNMEASURED;
    if (s->delivered_ms > *failing_ms && now_ms - s->delivered_ms < DELIVERY_VALID_MS)
        return OUTBOUND_DELIVERING;
    return outage ? outage->state : OUTBOUND_READY;
}

const char *uptime_outbound_cause(unsigned state)
{
    for (const struct outage *o = outages; o < outages + OUTAGE_N; o++)
        if (o->state == state)
            return o->cause;
    return state == OUTBOUND_NO_QUORUM || state == OUTBOUND_READ_ONLY ? "no quorum" : NULL;
}
