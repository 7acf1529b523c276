/* The tz database by TZID, for items without a VTIMEZONE. Calendar process only, except for zone_name_iana. */
#ifndef NODE_CALENDAR_ZONE_NAMES_H
#define NODE_CALENDAR_ZONE_NAMES_H

#include "protocol/admin/tzif.h"

/* Reads all zones, because the sandbox cannot open files. */
void zone_names_load(void);
/* Takes IANA names, also obsolete ones and after a prefix such as "/mozilla.org/20050126_1/", and Windows names. NULL: unknown. */
const struct tzif *zone_name_find(struct slice name);
/* Appends the name that an IANA or Windows zone has in the tz database, if any. It reads files. Any thread. */
void zone_name_iana(struct slice name, struct buf *out);

#endif
