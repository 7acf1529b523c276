/* Converts between local time and UTC, by a VTIMEZONE (RFC 5545 3.6.5) or the tz database. Calendar process only. */
#ifndef NODE_CALENDAR_ZONE_H
#define NODE_CALENDAR_ZONE_H

#include "protocol/ical/datetime.h"
#include "protocol/ical/tree.h"

struct calendar_zone;

/* The zone lives in the arena, and charges its work to the budget (recurrence.h). Without a usable definition, which may be NULL,
 * the name is looked up. Returns NULL if that fails too; the other functions take NULL as UTC. */
struct calendar_zone *calendar_zone_open(struct arena *a, const struct ical_node *definition, struct slice name,
                                         int64_t *budget);
/* A repeated local time is its first occurrence, and a skipped one has the offset from before the gap (RFC 5545 3.3.5). */
int64_t calendar_zone_to_utc(struct calendar_zone *z, int64_t local);
int64_t calendar_zone_to_local(struct calendar_zone *z, int64_t utc);
/* Appends what the definition says about the time from `utc` on, if the zone has one. */
void calendar_zone_summarize(struct calendar_zone *z, int64_t utc, struct buf *out);

#endif
