/* Counts distinct zone names, up to three. The names are borrowed, and an empty one is no zone. Pure. */
#ifndef REPLICATION_ZONE_SET_H
#define REPLICATION_ZONE_SET_H

#include "base/slice.h"

struct zone_set {
    struct slice names[3];
    unsigned n;
};

static inline void zone_set_add(struct zone_set *set, struct slice zone)
{
    for (unsigned i = 0; i < set->n; i++)
        if (slice_eq(set->names[i], zone))
            return;
    if (zone.n && set->n < 3)
        set->names[set->n++] = zone;
}

#endif
