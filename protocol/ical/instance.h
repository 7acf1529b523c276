/* One occurrence of an event, task or journal entry, or one period of a VFREEBUSY. node/groupware/calendar computes them. */
#ifndef PROTOCOL_ICAL_INSTANCE_H
#define PROTOCOL_ICAL_INSTANCE_H

#include "protocol/ical/datetime.h"

/* From TRANSP and STATUS (RFC 4791 7.10). Tasks and journal entries are free. */
enum ical_busy { ICAL_FREE, ICAL_BUSY, ICAL_BUSY_TENTATIVE, ICAL_BUSY_UNAVAILABLE };

struct ical_instance {
    int64_t start, end;    /* UTC */
    int64_t recurrence_id; /* UTC: the start before any override */
    int64_t local_start;   /* `start` on the clock of the entry's DTSTART */
    uint32_t entry;        /* its component, counted from 0 as by ICAL_EACH_ENTRY */
    enum ical_busy busy;
    bool is_all_day;
};

#endif
