/* Jansson's strings as slices. Strings may contain NULs. */
#ifndef BASE_JSON_STRING_H
#define BASE_JSON_STRING_H

#include "base/json.h"

/* Borrowed from `value`. Empty if it is nullptr or no string. */
static inline struct slice json_slice(const json_t *value)
{
    return slice_make(json_string_value(value), json_string_length(value));
}

/* nullptr: the text is not UTF-8. */
static inline json_t *json_of_slice(struct slice text)
{
    return json_stringn(text.n ? (const char *)text.p : "", text.n);
}

/* The same of a buffer, which it closes. */
static inline json_t *json_of_buf(struct buf *text)
{
    json_t *string = json_of_slice(buf_slice(text));
    buf_close(text);
    return string;
}

static inline bool json_member_is(const json_t *object, const char *key, const char *text)
{
    return strcmp(json_get_text(object, key), text) == 0;
}

#endif
