/* Local time in a zone of the tz database (RFC 8536). No library of Debian does this job: the C library knows only the zone in the
 * environment, which a process with threads cannot change, and ICU has its own, outdated copy of the database.
 * Times are seconds since the epoch; a local one counts as if it were UTC. Any thread. */
#ifndef PROTOCOL_ADMIN_TZIF_H
#define PROTOCOL_ADMIN_TZIF_H

#include "base/buf.h"

/* All zero: UTC. */
struct tzif {
    struct buf file;
    struct slice times, indexes, types;
    int32_t standard_s, daylight_s; /* the offsets after the last transition */
    struct tzif_rule {
        int month, week, weekday; /* month 0: no daylight saving time */
        int32_t time_s;
    } start, end;
};

/* The names are those of time_zone_find (date.h). It may read a file. False: there is no such zone, and *z_r is UTC. */
bool tzif_open(struct slice name, struct tzif *z_r);
void tzif_close(struct tzif *z);
int64_t tzif_to_local(const struct tzif *z, int64_t utc_s);
/* A repeated local time gives its first occurrence. A skipped one is read with the offset from before the change. */
int64_t tzif_to_utc(const struct tzif *z, int64_t local_s);
/* The same for a zone of another kind, which `to_local` gets as its first argument. */
int64_t local_time_to_utc(int64_t (*to_local)(void *zone, int64_t utc_s), void *zone, int64_t local_s);

#endif
