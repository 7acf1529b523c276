#include "store/backup/retention.h"

enum { HOUR_MS = 3600 * 1000, ALL_MS = 3 * HOUR_MS, HOURLY_MS = 48 * HOUR_MS };

static bool is_first(const int64_t *times_ms, size_t i, int64_t period_ms, int64_t start_ms)
{
    return i == 0 || (times_ms[i] - start_ms) / period_ms != (times_ms[i - 1] - start_ms) / period_ms;
}

void retention_choose(const struct backup_retention *policy, bool thin, const int64_t *times_ms, size_t n, bool *keep_r)
{
    size_t counted = 0;
    for (size_t i = n; i-- > 0;) {
        const int64_t age_ms = times_ms[n - 1] - times_ms[i];
        const bool counts = !thin || is_first(times_ms, i, policy->interval_ms, policy->start_ms);
        const bool recent = thin && (age_ms < ALL_MS || (age_ms < HOURLY_MS && is_first(times_ms, i, HOUR_MS, 0)));
        counted += counts;
        keep_r[i] = recent || (counts && (policy->keep == 0 || counted <= policy->keep));
    }
}
