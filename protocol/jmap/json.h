/* The JSON values of JMAP (RFC 8620 sections 1.2 to 1.5), on top of jansson. Pure. */
#ifndef PROTOCOL_JMAP_JSON_H
#define PROTOCOL_JMAP_JSON_H

#include "base/buf.h"
#include "base/json_string.h"

#include <jansson.h>

/* A JSON string of any bytes: invalid UTF-8 and NUL become U+FFFD. Use it for all text that comes from mail or from the store,
 * because json_string returns NULL for such bytes. */
json_t *jmap_text(struct slice text);
/* Returns the array or object, or frees it and returns null if it is empty. */
json_t *jmap_null_if_empty(json_t *value);
bool jmap_strings_have(const json_t *array, const char *text);

/* A UTCDate, without fractions of a second. ms: since the epoch. */
json_t *jmap_utc_date(int64_t ms);
/* Parses a Date or a UTCDate. zone_r, which may be NULL, gets the offset in seconds east of UTC. */
bool jmap_date_parse(struct slice text, int64_t *ms_r, int32_t *zone_r);

/* Takes the first token off a JSON Pointer (RFC 6901) whose leading slash is already removed, and replaces `token` with it,
 * unescaped. After the last token, pointer->p is NULL. False: an invalid escape. */
bool jmap_pointer_next(struct slice *pointer, struct buf *token);

/* About how many bytes of memory the value takes. Stops counting soon after `max`. */
size_t jmap_json_size(const json_t *value, size_t max);
/* Appends the compact text. */
void jmap_json_write(const json_t *value, struct buf *out);

#endif
