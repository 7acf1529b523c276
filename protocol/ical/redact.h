/* Reduces a calendar object to its times, for users who may only know when its owner is busy. Pure. */
#ifndef PROTOCOL_ICAL_REDACT_H
#define PROTOCOL_ICAL_REDACT_H

#include "base/buf.h"

/* Appends an object with the same UID and instances, whose summary is "Busy". */
void ical_redact(struct slice text, struct buf *out);
/* Appends the object without its organizer, attendees and alarms. */
void ical_redact_people(struct slice text, struct buf *out);

#endif
