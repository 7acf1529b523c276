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

void json_set_int(json_t *object, const char *key, json_int_t value);
/* Of an array's element, up to the first NUL. Empty if it is missing or no string. */
struct slice json_slice_at(const json_t *array, size_t i);
bool json_array_has(const json_t *array, const json_t *value); /* as json_equal */
/* As json_loadb with these flags. NULL: the text is empty or invalid. */
json_t *json_parse(struct slice text, size_t flags);

/* As json_array_foreach and json_object_foreach, but these declare their variables. */
#define JSON_EACH(item, array)                                                                                         \
    for (size_t item##_at = 0, item##_once = 1; item##_once; item##_once = 0)                                          \
        for (json_t *item = nullptr; (item = json_array_get(array, item##_at)) != nullptr; item##_at++)
#define JSON_EACH_MEMBER(key, value, object)                                                                           \
    for (json_t *value = nullptr, **key##_once = &value; key##_once; key##_once = nullptr)                             \
        for (const char *key = json_object_iter_key(json_object_iter(object));                                         \
             key && (value = json_object_iter_value(json_object_key_to_iter(key))) != nullptr;                         \
             key = json_object_iter_key(json_object_iter_next(object, json_object_key_to_iter(key))))

#endif
