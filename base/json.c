#include "base/json.h"

const char *json_get_string(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

const char *json_get_text(const json_t *object, const char *key)
{
    const char *text = json_get_string(object, key);
    return text ? text : "";
}

struct slice json_get_slice(const json_t *object, const char *key)
{
    return slice_str(json_get_string(object, key));
}

json_int_t json_get_int(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

uint64_t json_get_u64(const json_t *object, const char *key)
{
    return (uint64_t)json_get_int(object, key);
}

bool json_get_bool(const json_t *object, const char *key)
{
    return json_is_true(json_object_get(object, key));
}

static int append(const char *bytes, size_t n, void *out)
{
    buf_append(out, bytes, n);
    return 0;
}

bool json_append(struct buf *out, const json_t *value, size_t flags)
{
    return json_dump_callback(value, append, out, flags) == 0;
}

void json_set_int(json_t *object, const char *key, json_int_t value)
{
    json_object_set_new(object, key, json_integer(value));
}

struct slice json_slice_at(const json_t *array, size_t i)
{
    return slice_str(json_string_value(json_array_get(array, i)));
}

bool json_array_has(const json_t *array, const json_t *value)
{
    JSON_EACH(item, array)
        if (json_equal(item, value))
            return true;
    return false;
}

json_t *json_parse(struct slice text, size_t flags)
{
    return text.n ? json_loadb((const char *)text.p, text.n, flags, NULL) : NULL;
}
