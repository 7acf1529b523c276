/* One-click unsubscription (RFC 8058): which URL a delivered message offers for it. Pure. */
#ifndef PROTOCOL_DKIM_UNSUBSCRIBE_H
#define PROTOCOL_DKIM_UNSUBSCRIBE_H

#include "protocol/mime/verdict.h"

#define UNSUBSCRIBE_POST "List-Unsubscribe=One-Click"

/* Appends the first HTTPS URL of List-Unsubscribe, which is not checked further. Returns NULL, or why the header offers none. Both
 * fields must be covered by a signature of a domain that passed DKIM when this server received the message (section 4). */
const char *unsubscribe_url_find(struct slice header, const struct sender_verdict *verdict, struct buf *out);

#endif
