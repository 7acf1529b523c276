/* Gives the dates in arguments and files the offset of the cluster's time zone, so that handlers need not know the zone. */
#ifndef NODE_ADMIN_DATES_H
#define NODE_ADMIN_DATES_H

#include "node/admin/admin.h"

#define ADMIN_ZONE_UNKNOWN                                                                                             \
    "the node does not know this time zone: expected UTC, an offset, or a name from its package tzdata"

/* If that member of the object is a date without an offset, appends the one that the zone has at that time. is_last_day: a day
 * without a time stands for its end. False: this node does not know the zone. Any thread. */
[[nodiscard]] bool admin_date_localize(json_t *object, const char *name, bool is_last_day, struct slice zone);
/* The same for all time arguments of a call. Main loop. False: the call has failed. */
[[nodiscard]] bool admin_dates_localize(struct admin_call *c);

#endif
