/* Expands a recurrence rule (RFC 5545 3.3.10) in local time. Calendar process only. */
#ifndef NODE_CALENDAR_RECURRENCE_H
#define NODE_CALENDAR_RECURRENCE_H

#include "protocol/ical/rule.h"

struct recurrence {
    const struct ical_rule *rule; /* UNTIL is left to the caller, who knows the zone */
    struct ical_time start;       /* DTSTART */
    bool start_is_first;          /* it counts as the first instance, whether or not it matches, and is not visited */
    int64_t from, to;             /* both inclusive */
    int64_t *budget;              /* steps left. Negative: the expansion is incomplete */
    bool (*visit)(void *arg, int64_t local); /* in ascending order; false stops */
    void *arg;
};
/* Returns false if the visitor or the budget stopped it. Without COUNT, the time before `from` costs nothing. */
bool recurrence_expand(const struct recurrence *r);

#endif
