/* The messages between maild and a calendar process, which are the same binary. Pure.
 *
 * A job is a request, followed by the texts of some items. Its result has, for the first of them and perhaps more, a byte that
 * says whether the answer is incomplete, and the answer. Texts and answers are written with buf_put_bytes. */
#ifndef NODE_CALENDAR_REQUEST_H
#define NODE_CALENDAR_REQUEST_H

#include "node/groupware/calendar/calendar.h"

enum { CALENDAR_ANSWER_MAX = 16 * 1024 * 1024 }; /* bytes, for one item */

/* With their answers. */
enum calendar_operation {
    CALENDAR_OP_ANALYZE,   /* span, u8 is_recurring, summary */
    CALENDAR_OP_FILTER,    /* u8 matches */
    CALENDAR_OP_INSTANCES, /* instances */
    CALENDAR_OP_REWRITE,   /* text */
};

struct calendar_request {
    enum calendar_operation operation;
    enum calendar_rewrite how;
    struct slice zone;
    struct ical_range range;
    const struct ical_filter *filter;
};
void calendar_request_write(const struct calendar_request *request, struct buf *out);
struct calendar_request calendar_request_read(struct reader *in, struct arena *a);

/* These readers also run in maild, and fail on impossible values. */
void calendar_range_write(struct ical_range range, struct buf *out);
struct ical_range calendar_range_read(struct reader *in);
enum { CALENDAR_INSTANCE_BYTES = 38 };
void calendar_instance_write(const struct ical_instance *instance, struct buf *out);
struct ical_instance calendar_instance_read(struct reader *in);

#endif
