#include "node/core/runtime/rides.h"

bool rides_begin(struct rides *r, size_t octets)
{
    if (octets > RIDES_RECORD_MAX)
        return false;
    if (atomic_load(&r->sparing) && atomic_fetch_add(&r->this_second, octets) + octets > RIDES_SPARING_MAX)
        return false;
    if (atomic_fetch_add(&r->under_way, octets) + octets <= RIDES_AT_ONCE_MAX)
        return true;
    rides_end(r, octets);
    return false;
}

void rides_end(struct rides *r, size_t octets)
{
    atomic_fetch_sub(&r->under_way, octets);
}

void rides_tick(struct rides *r, bool voter_away, int64_t now_ms)
{
    if (voter_away && !atomic_load(&r->sparing))
        r->sparing_from_ms = now_ms;
    int64_t away_ms = now_ms - r->sparing_from_ms;
    if (voter_away)
        r->sparing_until_ms = now_ms + (away_ms < RIDES_CATCH_UP_MS ? away_ms : RIDES_CATCH_UP_MS);
    atomic_store(&r->sparing, voter_away || now_ms < r->sparing_until_ms);
    if (now_ms / 1000 != r->second)
        atomic_store(&r->this_second, 0);
    r->second = now_ms / 1000;
}
