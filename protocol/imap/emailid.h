/* EMAILID (RFC 8474 5.1): "E" and a digest of the message, which reveals nothing about other accounts. Messages that
 * earlier releases stored keep the number that those gave out (message_info.numeric_id). Pure; any thread. */
#ifndef PROTOCOL_IMAP_EMAILID_H
#define PROTOCOL_IMAP_EMAILID_H

#include "protocol/backend_mailbox.h"

enum { EMAILID_DIGEST_BYTES = 20, EMAILID_SIZE = 2 + 2 * EMAILID_DIGEST_BYTES };

/* Writes the identifier and a NUL to text, and returns text. */
const char *imap_emailid(const struct message_info *m, char text[EMAILID_SIZE]);
/* Whether id is the message's identifier. The form that FETCH does not show never matches. */
bool imap_emailid_is(const struct message_info *m, struct slice id);

/* THREADID (RFC 8474 5.2) of a message that has a thread, which is JMAP's threadId. As imap_emailid. */
enum { THREADID_SIZE = 18 };
const char *imap_threadid(const struct message_info *m, char text[THREADID_SIZE]);

#endif
