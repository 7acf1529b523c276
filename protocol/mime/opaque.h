/* The summary that stands in for that of a message which must not be parsed (base/crash.h). Any thread. */
#ifndef MIME_OPAQUE_H
#define MIME_OPAQUE_H

#include "base/mem.h"

/* It has a subject that says so, no header, and all `size` bytes as one attachment. message_id may be empty. */
struct slice mime_opaque_summary(struct arena *a, uint64_t size, struct slice message_id);
/* The summary to use for the message of the crash context: `stored`, unless the message is blocked. The stand-in keeps the
 * Message-ID, by which the operator finds the message. */
struct slice mime_summary_guarded(struct arena *a, struct slice stored, uint64_t size);
/* mime_message_id_is, on that summary. */
bool mime_guarded_message_id_is(struct slice stored, struct slice id);
/* A stand-in of size 0, which is never freed. */
struct slice mime_opaque_empty(void);

#endif
