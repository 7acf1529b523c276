/* The zone of dates and floating times in rooms, and in calendars that have no zone: the setting `time_zone`. Any thread. */
#ifndef NODE_CALENDAR_DEFAULT_ZONE_H
#define NODE_CALENDAR_DEFAULT_ZONE_H

#include "base/mem.h"
#include "store/store.h"

/* For calendar_caller.zone; in the arena. */
struct slice calendar_default_zone(struct store_view *v, struct arena *a);

#endif
