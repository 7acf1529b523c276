/* Text in the arguments and results of administrative operations. Pure. */
#ifndef PROTOCOL_ADMIN_TEXT_H
#define PROTOCOL_ADMIN_TEXT_H

#include "base/buf.h"

#include <jansson.h>

/* A new JSON string. Text with a NUL or invalid UTF-8 is escaped. */
json_t *admin_text(struct slice s);
void admin_text_append(struct buf *out, struct slice s); /* the same text, as a part of a longer one */
json_t *admin_base64(struct slice bytes);
json_t *admin_time_or_null(int64_t ms);      /* null for 0 */
json_t *admin_texts(struct slice list);      /* each but the last one ends with NUL */
void admin_note(json_t *data, json_t *note); /* appends to its "notes"; takes the reference to the note */

enum { ADMIN_ADDRESS_MAX = 640 };
/* An address as it is stored: lower case, in out. */
struct slice admin_lower(const char *address, char out[ADMIN_ADDRESS_MAX]);
const char *admin_mailbox(const char *name); /* INBOX, however it is written; other names, and NULL, as they are */

#endif
