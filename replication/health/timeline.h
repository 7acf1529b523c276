/* When the log reached which index, and how much mail had arrived by then: this turns a replica's position into its lag. The
 * memory is fixed, and the error is a few percent of a point's age. Pure. All zero is a new one. */
#ifndef REPLICATION_HEALTH_TIMELINE_H
#define REPLICATION_HEALTH_TIMELINE_H

#include <stdint.h>

enum { TIMELINE_POINTS = 512 };

struct timeline_point {
    uint64_t index;
    int64_t ms;               /* steady clock */
    uint64_t messages, bytes; /* running totals */
};

struct timeline {
    unsigned n;
    struct timeline_point points[TIMELINE_POINTS];
};

/* Ignores a point whose index is not higher than the last one's. */
void timeline_add(struct timeline *t, const struct timeline_point *p);
/* The last point at or before the index, or else the first one. The timeline must not be empty. */
const struct timeline_point *timeline_at(const struct timeline *t, uint64_t index);
/* The first point after the index; NULL if there is none. */
const struct timeline_point *timeline_after(const struct timeline *t, uint64_t index);

#endif
