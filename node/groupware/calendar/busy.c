/* Merges instances into busy periods (RFC 4791 7.10). Pure. */
#include "node/groupware/calendar/calendar.h"

#include <stdlib.h>

static int period_compare(const void *a, const void *b)
{
    const struct ical_instance *x = a, *y = b;
    return x->busy != y->busy ? (int)x->busy - (int)y->busy : (x->start > y->start) - (x->start < y->start);
}

static size_t merge(struct ical_instance *periods, size_t n)
{
    size_t kept = 0;
    qsort(periods, n, sizeof *periods, period_compare);
    for (size_t i = 0; i < n; i++) {
        if (kept > 0 && periods[kept - 1].busy == periods[i].busy && periods[kept - 1].end >= periods[i].start)
            periods[kept - 1].end = i64_max(periods[kept - 1].end, periods[i].end);
        else
            periods[kept++] = periods[i];
    }
    return kept;
}

size_t calendar_busy_periods(struct arena *a, struct ical_range range, const struct calendar_item *items, size_t n,
                             struct ical_instance **periods_r)
{
    size_t total = 0, period_n = 0;
    for (size_t i = 0; i < n; i++)
        total += items[i].instance_n;
    *periods_r = arena_alloc(a, total * sizeof **periods_r);
    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; k < items[i].instance_n; k++) {
            const struct ical_instance *instance = &items[i].instances[k];
            int64_t start = i64_max(instance->start, range.start), end = i64_min(instance->end, range.end);
            if (instance->busy != ICAL_FREE && start < end)
                (*periods_r)[period_n++] = (struct ical_instance){start, end, .busy = instance->busy};
        }
    }
    return merge(*periods_r, period_n);
}
