#include "node/core/cluster/emailid.h"

#include "base/clock.h"

enum { LEAD_MS = 60 * 1000 }; /* longer than two commands take to commit or to time out */

int64_t emailid_numeric_until_propose(struct store *s)
{
    struct store_position p;
    store_position(s, &p);
    int64_t now_ms = clock_wall_ms();
    return (p.time_ms > now_ms ? p.time_ms : now_ms) + LEAD_MS;
}

int64_t emailid_numeric_until(struct store_view *v)
{
    struct slice value;
    uint64_t until_ms;
    if (store_setting_get(v, SLICE_LITERAL(EMAILID_NUMERIC_UNTIL), &value) || slice_u64(value, INT64_MAX, &until_ms))
        return INT64_MIN;
    return (int64_t)until_ms;
}
