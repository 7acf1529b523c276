/* Finds DMARC and TLS reports in stored mail, and tells who sent them. Pure; any thread. */
#ifndef PROTOCOL_REPORT_MAIL_H
#define PROTOCOL_REPORT_MAIL_H

#include "protocol/mime/verdict.h"
#include "protocol/report/report.h"

enum { REPORT_PARTS_MAX = 4 }; /* of one message; further ones are ignored */

/* Does a Subject field have the form of RFC 7489 7.2.1.1 and RFC 8460 5.3? Allows a prefix such as "[Preview]". */
bool report_subject_matches(struct slice subject);

/* Does the subject in a summary suggest a report? This decodes charsets. */
bool report_is_announced(struct slice summary);

/* A MIME part that should be a report. */
struct report_part {
    char name[REPORT_TEXT_MAX + 1]; /* its file name; may be empty */
    struct slice encoding;          /* points into the summary */
    uint64_t at, n;                 /* its encoded body within the message */
};
/* Decides from the message's summary (protocol/mime/summary.h), without reading the body. Leaves out files whose name
 * says that they are about another domain. In an `announced` message, any file of a suitable format counts.
 * Returns the number of parts. */
unsigned report_parts_find(struct slice summary, const char *domain, bool announced,
                           struct report_part parts_r[REPORT_PARTS_MAX]);
/* report_read for such a part. */
int report_part_read(struct slice message, const struct report_part *part, struct report *report_r,
                     struct err_detail *e);

struct report_sender {
    char domain[REPORT_TEXT_MAX + 1]; /* of the From address, in lower case; empty unless there is exactly one */
    bool authenticated;               /* DMARC or DKIM passed for that domain on arrival, or this cluster wrote it */
};
/* recorded: NULL for a message that was stored before verdicts were. The fields that the server put in front of it decide then. */
void report_sender_read(struct slice message, const struct sender_verdict *recorded, struct report_sender *sender_r);

#endif
