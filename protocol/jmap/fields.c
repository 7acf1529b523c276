/* Checks JSON against tables of fields. Pure. */
#include "protocol/jmap/fields.h"

enum { ID_BYTES_MAX = 255 };
static const json_int_t INT_MAX_SAFE = ((json_int_t)1 << 53) - 1;

static const char *const kind_names[] = {
    [JMAP_ANY] = "a value",
    [JMAP_BOOLEAN] = "true or false",
    [JMAP_INT] = "an integer",
    [JMAP_UNSIGNED] = "an integer that is not negative",
    [JMAP_STRING] = "a string",
    [JMAP_ID] = "an id",
    [JMAP_DATE] = "a date",
    [JMAP_UTC_DATE] = "a date in UTC",
    [JMAP_OBJECT] = "an object",
    [JMAP_STRINGS] = "an array of strings",
    [JMAP_IDS] = "an array of ids",
    [JMAP_OBJECTS] = "an array of objects",
    [JMAP_STRING_SET] = "an object whose values are true",
    [JMAP_ID_SET] = "an object that maps ids to true",
    [JMAP_OBJECT_MAP] = "an object that maps ids to objects",
};

/* ---- kinds ---- */

static bool is_id_length(size_t n)
{
    return n > 0 && n <= ID_BYTES_MAX;
}

static bool is_array_of(const json_t *array, enum jmap_kind kind)
{
    for (size_t i = 0; i < json_array_size(array); i++)
        if (!jmap_is(json_array_get(array, i), kind))
            return false;
    return json_is_array(array);
}

static bool is_map_of(const json_t *value, enum jmap_kind kind)
{
    json_t *map = (json_t *)(uintptr_t)value;
    for (void *at = json_object_iter(map); at; at = json_object_iter_next(map, at)) {
        const json_t *member = json_object_iter_value(at);
        if ((kind != JMAP_STRING_SET && !is_id_length(json_object_iter_key_len(at))) ||
            (kind == JMAP_OBJECT_MAP ? !json_is_object(member) : !json_is_true(member)))
            return false;
    }
    return json_is_object(map);
}

bool jmap_is(const json_t *value, enum jmap_kind kind)
{
    struct slice text = json_slice(value);
    json_int_t n = json_integer_value(value);
    int64_t ms = 0;
    switch (kind) {
    case JMAP_ANY:
        return value != NULL;
    case JMAP_BOOLEAN:
        return json_is_boolean(value);
    case JMAP_INT:
    case JMAP_UNSIGNED:
        return json_is_integer(value) && n <= INT_MAX_SAFE && n >= (kind == JMAP_INT ? -INT_MAX_SAFE : 0);
    case JMAP_STRING:
        return json_is_string(value);
    case JMAP_ID:
        return is_id_length(text.n);
    case JMAP_DATE:
    case JMAP_UTC_DATE:
        return text.n > 0 && jmap_date_parse(text, &ms, NULL) && (kind == JMAP_DATE || text.p[text.n - 1] == 'Z');
    case JMAP_OBJECT:
        return json_is_object(value);
    case JMAP_STRINGS:
        return is_array_of(value, JMAP_STRING);
    case JMAP_IDS:
        return is_array_of(value, JMAP_ID);
    case JMAP_OBJECTS:
        return is_array_of(value, JMAP_OBJECT);
    default:
        return is_map_of(value, kind);
    }
}

/* ---- creation ids ---- */

static void id_resolve(const struct jmap_call *c, json_t *id)
{
    const char *resolved = jmap_id_resolve(c, json_string_value(id));
    if (resolved != json_string_value(id))
        json_string_set(id, resolved);
}

static json_t *id_set_resolve(const struct jmap_call *c, json_t *set)
{
    json_t *resolved = json_object();
    JSON_EACH_MEMBER(key, value, set)
        json_object_set_new(resolved, jmap_id_resolve(c, key), json_true());
    return resolved;
}

bool jmap_member_check(const struct jmap_call *c, json_t *object, const char *name, enum jmap_kind kind)
{
    json_t *value = json_object_get(object, name);
    if (!jmap_is(value, kind))
        return false;
    if (kind == JMAP_ID)
        id_resolve(c, value);
    for (size_t i = 0; kind == JMAP_IDS && i < json_array_size(value); i++)
        id_resolve(c, json_array_get(value, i));
    if (kind == JMAP_ID_SET)
        json_object_set_new(object, name, id_set_resolve(c, value));
    return true;
}

/* ---- tables ---- */

const struct jmap_field *jmap_field_find(const struct jmap_field *fields, const char *name)
{
    for (const struct jmap_field *f = fields; f && f->name; f++) {
        size_t n = strcspn(f->name, "*");
        if (strncmp(f->name, name, n) == 0 && (f->name[n] == '*' || name[n] == 0))
            return f;
    }
    return NULL;
}

static bool required_args_check(struct jmap_call *c, const struct jmap_field *fields)
{
    for (const struct jmap_field *f = fields; f && f->name; f++)
        if ((f->flags & JMAP_REQUIRED) && !jmap_arg(c, f->name))
            return jmap_fail(c, "invalidArguments", "%s is required", f->name);
    return true;
}

bool jmap_args_check(struct jmap_call *c, const struct jmap_field *fields, const struct jmap_field *more)
{
    JSON_EACH_MEMBER(name, value, c->args) {
        const struct jmap_field *f = jmap_field_find(fields, name);
        if (!f)
            f = jmap_field_find(more, name);
        if (!f && strcmp(name, "accountId") != 0)
            return jmap_fail(c, "invalidArguments", "%s has no argument %s", c->name, name);
        if (f && jmap_arg(c, name) && !jmap_member_check(c, c->args, name, f->kind))
            return jmap_fail(c, "invalidArguments", "%s must be %s", name, kind_names[f->kind]);
    }
    return required_args_check(c, fields) && required_args_check(c, more);
}

/* RFC 8621 allows only true in a set, but some clients write false for "not a member". */
static void false_members_remove(json_t *set)
{
    const char *key;
    json_t *value;
    void *next;
    json_object_foreach_safe(set, next, key, value)
        if (json_is_false(value))
            json_object_del(set, key);
}

bool jmap_property_check(const struct jmap_call *c, const struct jmap_field *field, json_t *record, const char *name)
{
    if (json_is_null(json_object_get(record, name)))
        return field->flags & JMAP_NULLABLE;
    if (field->kind == JMAP_STRING_SET || field->kind == JMAP_ID_SET)
        false_members_remove(json_object_get(record, name));
    return jmap_member_check(c, record, name, field->kind);
}

json_t *jmap_record_check(const struct jmap_call *c, const struct jmap_field *fields, json_t *record)
{
    json_t *invalid = json_array();
    JSON_EACH_MEMBER(name, value, record) {
        const struct jmap_field *f = jmap_field_find(fields, name);
        if (!f || (f->flags & JMAP_SERVER_SET) || !jmap_property_check(c, f, record, name))
            json_array_append_new(invalid, json_string(name));
    }
    for (const struct jmap_field *f = fields; f->name; f++)
        if ((f->flags & JMAP_REQUIRED) && !json_object_get(record, f->name))
            json_array_append_new(invalid, json_string(f->name));
    if (json_array_size(invalid))
        return jmap_invalid_properties(invalid, "these are unknown, missing, of the wrong type or set by the server");
    json_decref(invalid);
    return NULL;
}

json_t *jmap_field_default(const struct jmap_field *field)
{
    if (field->initial)
        return json_loads(field->initial, JSON_DECODE_ANY, NULL);
    return field->flags & JMAP_NULLABLE ? json_null() : NULL;
}

json_t *jmap_invalid_properties(json_t *names, const char *description)
{
    json_t *error = jmap_error_new("invalidProperties", "%s", description);
    json_object_set_new(error, "properties", names);
    return error;
}
