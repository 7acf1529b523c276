/* The PatchObject. Pure. */
#include "protocol/jmap/patch.h"

enum { PATH_BYTES_MAX = 1024 };

static bool path_is_valid(const json_t *patch, struct slice path, struct buf *token)
{
    struct slice rest = path;
    while (rest.p)
        if (path.n > PATH_BYTES_MAX || !jmap_pointer_next(&rest, token) ||
            (rest.p && json_object_getn(patch, (const char *)path.p, path.n - rest.n - 1)))
            return false;
    return true;
}

json_t *jmap_patch_properties(json_t *patch)
{
    json_t *names = json_object();
    AUTO_BUF token = {};
    for (void *at = json_object_iter(patch); at && names; at = json_object_iter_next(patch, at)) {
        struct slice path = slice_str(json_object_iter_key(at));
        if (path_is_valid(patch, path, &token) && jmap_pointer_next(&path, &token)) {
            json_object_setn_new(names, (const char *)buf_slice(&token).p, buf_len(&token), json_true());
        } else {
            json_decref(PTR_TAKE(names));
        }
    }
    return names;
}

static const char *key_next(struct slice *path, bool lower, struct buf *token)
{
    (void)jmap_pointer_next(path, token);
    for (uint8_t *c = token->base + token->start; lower && c < token->base + token->end; c++)
        *c = *c >= 'A' && *c <= 'Z' ? (uint8_t)(*c | 0x20) : *c;
    return buf_terminate(token);
}

/* False: the path leads into something that is missing or is no object. */
static bool path_apply(const struct jmap_call *c, const struct jmap_field *fields, json_t *record, struct slice path,
                       const json_t *value)
{
    AUTO_BUF token = {};
    const char *key = key_next(&path, false, &token);
    const struct jmap_field *field = jmap_field_find(fields, key);
    json_t *parent = record;
    while (path.p) {
        parent = json_object_get(parent, key);
        key = key_next(&path, field && (field->flags & JMAP_LOWER_CASE), &token);
    }
    if (parent != record && field && field->kind == JMAP_ID_SET)
        key = jmap_id_resolve(c, key);
    json_t *initial = json_is_null(value) && parent == record && field ? jmap_field_default(field) : NULL;
    if (json_is_null(value) && parent != record)
        json_object_del(parent, key);
    else
        json_object_set_new(parent, key, initial ? initial : json_deep_copy(value));
    return json_is_object(parent);
}

/* Removes the unchanged properties from the record, and returns the names of the invalid ones. */
static json_t *changes_check(const struct jmap_call *c, const struct jmap_field *fields, const json_t *old,
                             json_t *record)
{
    json_t *invalid = json_array(), *value;
    const char *name;
    void *next;
    json_object_foreach_safe(record, next, name, value) {
        const struct jmap_field *f = jmap_field_find(fields, name);
        bool is_valid = f && jmap_property_check(c, f, record, name);
        if (json_equal(json_object_get(old, name), json_object_get(record, name)))
            json_object_del(record, name);
        else if (!is_valid || (f->flags & (JMAP_SERVER_SET | JMAP_IMMUTABLE)))
            json_array_append_new(invalid, json_string(name));
    }
    return invalid;
}

json_t *jmap_patch_apply(const struct jmap_call *c, const struct jmap_field *fields, const json_t *old, json_t *patch,
                         json_t **changed_r)
{
    json_t *record = json_deep_copy(old);
    JSON_EACH_MEMBER(path, value, patch) {
        if (!path_apply(c, fields, record, slice_str(path), value)) {
            json_decref(record);
            return jmap_error_new("invalidPatch", "%s leads into something that is not an object", path);
        }
    }
    json_t *invalid = changes_check(c, fields, old, record);
    if (json_array_size(invalid)) {
        json_decref(record);
        return jmap_invalid_properties(invalid, "these are unknown, of the wrong type or cannot be changed");
    }
    json_decref(invalid);
    *changed_r = record;
    return NULL;
}
