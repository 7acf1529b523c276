/* Converts the events and contacts of Microsoft Graph v1.0 to iCalendar and vCard. Times must be in UTC, as they are by default. */
#ifndef CTL_GROUPWARE_GRAPH_CONVERT_H
#define CTL_GROUPWARE_GRAPH_CONVERT_H

#include "protocol/admin/tzif.h"
#include "protocol/ical/datetime.h"
#include "protocol/interchange/item.h"

#include <jansson.h>

#define GRAPH_SERIES_FIELDS                                                                                            \
    "id,iCalUId,subject,body,location,start,end,isAllDay,isCancelled,isOrganizer,showAs,sensitivity,importance,"       \
    "categories,organizer,attendees,responseStatus,isReminderOn,reminderMinutesBeforeStart,onlineMeeting,"             \
    "hasAttachments,lastModifiedDateTime,recurrence,originalStart,occurrenceId,cancelledOccurrences,"                  \
    "exceptionOccurrences"

/* An ISO 8601 date, or date and time. */
bool graph_time_read(const char *text, int64_t *s_r);
/* Exchange stores a date as midnight in some zone, or as about noon in UTC. */
static inline int64_t graph_nearest_day(int64_t s)
{
    return ical_floor_div(s + ICAL_DAY_S / 2 - 1, ICAL_DAY_S);
}
void graph_categories_add(struct ical_node *component, const json_t *object);

/* Sets the item's text and uid, or its refusal. zone: the IANA name of a series' time zone; "": unknown. */
void graph_event_convert(struct arena *a, json_t *event, const char *user, const char *zone,
                         struct interchange_item *item);
struct ical_node *graph_contact_convert(struct arena *a, const json_t *contact);

/* Adds a VTIMEZONE that is valid from this time on. */
void vtimezone_add(struct ical_node *calendar, const char *name, const struct tzif *zone, int64_t from_s);

#endif
