/* Members of Jansson objects. `object` may be NULL or of another type, and the member may be missing or of another type: the result
 * is then the empty value. Strings are borrowed from the object. */
#ifndef BASE_JSON_H
#define BASE_JSON_H

#include "base/buf.h"

#include <jansson.h>

const char *json_get_string(const json_t *object, const char *key); /* empty: NULL */
const char *json_get_text(const json_t *object, const char *key);   /* empty: "" */
struct slice json_get_slice(const json_t *object, const char *key); /* up to the first NUL */
json_int_t json_get_int(const json_t *object, const char *key);
uint64_t json_get_u64(const json_t *object, const char *key); /* the same bits */
bool json_get_bool(const json_t *object, const char *key);

/* Appends the encoded value, as json_dumps with these flags. False: it cannot be encoded, and a part may have been appended. */
bool json_append(struct buf *out, const json_t *value, size_t flags);

#endif
