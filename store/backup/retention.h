/* Which restore points remain. Pure.
 *
 * Without thinning, the newest `keep` do. With it, these do, by their age at the time of the newest point:
 *   - all of the last 3 hours,
 *   - the first of each hour for 48 hours,
 *   - the first of each interval, for the newest `keep` intervals that have one.
 * A point that is chosen as the first of its period stays the first, so later runs never need a point that is gone. */
#ifndef STORE_BACKUP_RETENTION_H
#define STORE_BACKUP_RETENTION_H

#include "store/backup.h"

/* times_ms: of n points, ascending. */
void retention_choose(const struct backup_retention *policy, bool thin, const int64_t *times_ms, size_t n,
                      bool *keep_r);

#endif
