/* What the store keeps for meetings from format 6 on (docs/internals/calendars.md). Any thread.
 *
 * The record of a meeting is an item of its organizer's DAV_ID_HOME, and opaque to the store. Records are outside the quota, are not
 * retained after their deletion, and cannot be written by a client. */
#ifndef STORE_MEETINGS_H
#define STORE_MEETINGS_H

#include "store/dav_write.h"

enum {
    STORE_FORMAT_MEETINGS = 6,
    MEETING_RECORDS_MAX = 10000, /* beyond these two, an account drops those that were written least recently */
    MEETING_RECORD_BYTES = 16 << 20,
};

/* Adds a SCHEDULE_REVIEW job to a command that writes one account's items without scheduling, if it has meetings that are not over.
 * is_import: only meetings that have a record count. Returns whether it has added one. */
bool meetings_review_add(struct arena *a, Merlion__Command *command, bool is_import);

#endif
