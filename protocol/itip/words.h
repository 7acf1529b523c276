/* Describes scheduling messages and failures in words, for people whose client shows no calendar part. Pure. */
#ifndef PROTOCOL_ITIP_WORDS_H
#define PROTOCOL_ITIP_WORDS_H

#include "protocol/itip/itip.h"

/* Why a change has not reached an attendee. */
enum itip_failure {
    ITIP_ROOM_TAKEN,
    ITIP_ROOM_TOO_LONG,
    ITIP_ROOM_CLOSED,
    ITIP_ROOM_UNAVAILABLE,
    ITIP_NOT_STORED,
    ITIP_ADDRESS_LOST,
    ITIP_MAY_NOT_SEND,
    ITIP_NOT_SENT,
    ITIP_DELAYED,
    ITIP_RESTORED,
    ITIP_DROPPED,
    ITIP_FAILURES
};
/* Appends a sentence. detail: a time, a number of minutes, or a server's reply, where the failure has one. */
void itip_failure_write(enum itip_language language, enum itip_failure failure, struct slice detail, struct buf *out);
/* Appends "2030-01-07 09:00 ZONE" for a time on the clock of the property, or only the date. */
void itip_time_write(const struct ical_node *property, int64_t local_s, struct buf *out);
/* Appends the subject and the text of a mail. */
void itip_subject_write(const struct itip_mail *mail, const struct ical_node *entry, struct buf *out);
void itip_text_write(struct itip *t, const struct itip_mail *mail, struct buf *out);
/* Appends a notice to somebody who answers for `owner`. Its first line is a subject. */
void itip_request_write(enum itip_language language, struct slice owner, const struct ical_node *entry,
                        struct buf *out);
/* Returns a copy whose titles begin with "[Possible impostor]". The title is the only text that every client shows. */
struct itip_meeting *itip_warning_add(struct itip *t, const struct itip_meeting *m, enum itip_language language);
bool itip_has_warning(const struct ical_node *entry);
void itip_warning_remove(const struct itip_meeting *m);
/* Appends the line that introduces a meeting's failures. */
void itip_heading_write(enum itip_language language, const struct itip_meeting *m, struct buf *out);

#endif
