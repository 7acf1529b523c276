#include "replication/health/timeline.h"

#include <string.h>

/* Removes the point that leaves the smallest gap for its age. The first and the last one stay. */
static void thin(struct timeline *t, int64_t now_ms)
{
    unsigned best = 1;
    double best_gap = 0;
    for (unsigned i = 1; i + 1 < t->n; i++) {
        double gap = (double)(t->points[i + 1].ms - t->points[i - 1].ms) / (double)(now_ms - t->points[i + 1].ms + 1);
        if (i == 1 || gap < best_gap) {
            best = i;
            best_gap = gap;
        }
    }
    t->n--;
    memmove(&t->points[best], &t->points[best + 1], (t->n - best) * sizeof t->points[0]);
}

void timeline_add(struct timeline *t, const struct timeline_point *p)
{
    if (t->n > 0 && p->index <= t->points[t->n - 1].index)
        return;
    if (t->n == TIMELINE_POINTS)
        thin(t, p->ms);
    t->points[t->n++] = *p;
}

/* How many points are at or before the index. Most replicas are near the end. */
static unsigned count_until(const struct timeline *t, uint64_t index)
{
    unsigned n = t->n;
    while (n > 0 && t->points[n - 1].index > index)
        n--;
    return n;
}

const struct timeline_point *timeline_at(const struct timeline *t, uint64_t index)
{
    unsigned n = count_until(t, index);
    return &t->points[n ? n - 1 : 0];
}

const struct timeline_point *timeline_after(const struct timeline *t, uint64_t index)
{
    unsigned n = count_until(t, index);
    return n < t->n ? &t->points[n] : NULL;
}
