/* Dates as operators write them, and the names of time zones. Any thread. */
#ifndef ADMIN_DATE_H
#define ADMIN_DATE_H

#include "base/buf.h"

struct date {
    int64_t clock_s; /* the date and time as written, as seconds since the epoch: UTC is this minus offset_s */
    int32_t offset_s;
    bool has_time, has_offset;
};

/* "2027-01-08", with an optional time "17:00" or "17:00:30" after a space or "T", and an optional "Z", "UTC" or offset such as
 * "+08:00". False: it is none of these, or the month has no such day. */
bool date_read(const char *text, struct date *d_r);
/* Milliseconds since the epoch. is_last_day: a day without a time stands for its end. */
int64_t date_ms(const struct date *d, bool is_last_day);
/* Appends " UTC", or an offset such as " +08:00". */
void date_offset_write(long offset_s, struct buf *out);

enum { TIME_ZONE_MAX = 64 };
/* The value of TZ for "UTC", an offset such as "+08:00", or a zone of this machine's tz database such as "Asia/Singapore". False:
 * there is no such zone. It may read a file. */
bool time_zone_find(struct slice name, char tz_r[TIME_ZONE_MAX]);

#endif
