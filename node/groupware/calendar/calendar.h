/* Everything about calendar items that needs recurrence rules or time zones. The work is done in sandboxed processes that serve
 * nothing else, and in which accounts take turns (docs/internals/calendars.md).
 *
 * Each call suspends the calling coroutine. Its arguments must stay valid meanwhile, so they must not point into a store view.
 * It returns 0, or ERR_UNAVAILABLE if no process can run or the node is stopping. Results are in the caller's arena. */
#ifndef NODE_CALENDAR_CALENDAR_H
#define NODE_CALENDAR_CALENDAR_H

#include "base/task.h"
#include "protocol/ical/filter.h"
#include "protocol/ical/instance.h"
#include "protocol/ical/validate.h"

struct frame;
struct parsers;

/* The program's main must call calendar_child_main (child.h). */
struct calendar_service *calendar_service_new(struct parsers *parsers);
/* Ends the pending calls, whose threads must still run. Later calls fail at once. */
void calendar_service_stop(struct calendar_service *service);
void calendar_service_free(struct calendar_service **service); /* NULL is fine */

struct calendar_caller {
    struct calendar_service *service; /* services->calendar */
    uint64_t account;                 /* whose turn is used */
    struct arena *arena;              /* another thread uses it during the call */
    struct frame *frame;              /* nothing else may wake it during the call. NULL: blocks the thread */
    /* The zone of dates and floating times: an IANA or Windows name, or a VCALENDAR with a VTIMEZONE. Empty or unknown: UTC. */
    struct slice zone;
};

struct calendar_analysis {
    struct ical_object object; /* the rest is set only if its verdict is ICAL_VALID */
    struct ical_range span;    /* contains all instances in any zone, but not their alarms. Either end may be open */
    bool is_recurring;
    /* To be stored with the item: what decides its times. Typically 100 to 600 bytes, but it grows with the overrides, up to
     * ICAL_SIZE_MAX. Empty for a vCard. */
    struct slice summary;
};
/* ical_validate with these flags; then judges the rules. For a vCard it does not suspend. */
int calendar_analyze(const struct calendar_caller *caller, struct slice data, unsigned flags,
                     struct calendar_analysis *analysis_r);

/* One of a batch, which may have any size. */
struct calendar_item {
    struct slice text; /* in: the summary, which is much faster, or the whole data */
    /* The item is unreadable or exceeded a limit. Then `matches` is true, so that the client decides; `instances` has only some,
     * or none; and `output` is `text`. */
    bool is_incomplete;
    bool matches;
    struct ical_instance *instances;
    size_t instance_n;
    struct slice output;
};

/* Sets `matches`. Pass the data if ical_filter_needs_data says so. Also takes vCards, which keeps the work off the loop. */
int calendar_filter(const struct calendar_caller *caller, const struct ical_filter *filter, struct calendar_item *items,
                    size_t n);
/* Sets `instances` to those that overlap the range (RFC 4791 9.9), sorted by start. */
int calendar_instances(const struct calendar_caller *caller, struct ical_range range, struct calendar_item *items,
                       size_t n);
/* The busy time of items after calendar_instances: clipped to the range, merged for each type, sorted by type and start. Only
 * start, end and busy are set. Returns their number. Does not suspend. */
size_t calendar_busy_periods(struct arena *a, struct ical_range range, const struct calendar_item *items, size_t n,
                             struct ical_instance **periods_r);

enum calendar_rewrite {
    CALENDAR_EXPAND, /* these three: RFC 4791 9.6.5 to 9.6.7 */
    CALENDAR_LIMIT_RECURRENCE,
    CALENDAR_LIMIT_FREEBUSY,
    CALENDAR_TO_UTC, /* converts each value that has a TZID, and removes the VTIMEZONEs; ignores the range */
};
/* Sets `output`. Pass the data. */
int calendar_rewrite(const struct calendar_caller *caller, enum calendar_rewrite how, struct ical_range range,
                     struct calendar_item *items, size_t n);

#endif
