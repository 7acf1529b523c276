/* Dates of mail (RFC 5322 3.3 and 4.3). */
#ifndef MIME_DATE_H
#define MIME_DATE_H

#include "base/buf.h"

struct mime_date {
    int64_t ms;        /* since the epoch, UTC */
    int32_t local_day; /* calendar day as written, days since 1970-01-01 */
    int32_t zone;      /* as written, in seconds east of UTC */
};
/* Unfolded value of Date:. Also understands obsolete syntax and what scripts write: the formats of asctime, JavaScript and
 * ISO 8601, "5-Mar-2024", "05.03.2024", AM and PM, and a date without a time. false: no date, or an ambiguous one such as
 * "03/05/2024". */
bool mime_date_parse(struct slice value, struct mime_date *date_r);
/* Appends a date-time. zone: in seconds east of UTC. */
void mime_date_write(int64_t ms, int32_t zone, struct buf *out);

#endif
