/* Finds the conflicts of an event with the bookings in a room's default calendar. The result holds only while that calendar is
 * unchanged, which the caller makes a condition of its write. On the caller's thread. */
#ifndef NODE_CALENDAR_BOOKING_H
#define NODE_CALENDAR_BOOKING_H

#include "node/groupware/calendar/calendar.h"
#include "node/core/runtime/services.h"
#include "store/dav_write.h"

#define BOOKING_CONFLICT "the room is already booked at that time"

struct booking {
    struct calendar_caller caller;
    struct store_view *view;
    struct dav_collection calendar;
    struct slice summary; /* of the event, as is the span */
    struct ical_range span;
    uint64_t replaced; /* the version of an item to ignore */
    int64_t now_s;
    int64_t longest_s; /* a longer occurrence counts as a conflict; 0: no limit */
    bool *is_taken;    /* out, for each entry; the last one also stands for any further entries */
    size_t entry_n;
    struct booking_refusal {
        bool is_too_long, has_conflict;
        struct ical_instance conflict; /* the event's first occurrence whose time is taken */
    } * refusal;                       /* out; optional */
};
/* Only future occurrences count, if there are any. What cannot be expanded counts as a conflict. 0 or ERR_UNAVAILABLE. */
int booking_search(const struct booking *b);

/* For an import, undelete or restore: checks a PUT, and adds the condition to it. It must be the only change of its command. Blocks. */
int booking_check(struct services *s, Merlion__DavChange *put, bool *is_taken_r);

#endif
