/* Ends a command that has found no message to change. An earlier attempt may have expunged or moved them without being acknowledged,
 * so the OK waits until the mailbox's expunges are durable. On the session's thread. */
#ifndef PROTOCOL_IMAP_UNCHANGED_H
#define PROTOCOL_IMAP_UNCHANGED_H

#include "protocol/imap/internal.h"

/* Calls `finish`, usually at once, or ends the command with NO [UNAVAILABLE]. */
void imap_unchanged(struct imap *im, void (*finish)(struct imap *im));

#endif
