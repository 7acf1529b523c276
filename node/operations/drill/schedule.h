/* When a scheduled failover drill is due. Pure. Its state is JSON in DRILL_SCHEDULE_SETTING, with days counted from 1970 in the
 * cluster's time zone: {started_day, refused_day}. refused_day is the latest one since the last start. */
#ifndef NODE_DRILL_SCHEDULE_H
#define NODE_DRILL_SCHEDULE_H

#include "base/json.h"

enum { DRILL_DAY_S = 86400, DRILL_HOUR_S = 3600 };

/* local_s: the local time, as seconds since 1970. state may be NULL. A start in the future was recorded with a wrong clock, and is
 * ignored; tomorrow may come from a change of the time zone. */
static inline bool drill_is_due(const json_t *state, int64_t local_s, int64_t every_days, int64_t hour)
{
    const int64_t days = local_s / DRILL_DAY_S - json_get_int(state, "started_day");
    return every_days > 0 && local_s % DRILL_DAY_S / DRILL_HOUR_S == hour && (days >= every_days || days < -1);
}

#endif
