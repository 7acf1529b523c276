/* Result references. Pure. */
#include "protocol/jmap/reference.h"

#include "protocol/jmap/limits.h"

static json_t *evaluate(json_t *value, struct slice path);

/* "*" applies the rest of the path to each item, and flattens results that are arrays. */
static json_t *items_evaluate(const json_t *array, struct slice path)
{
    json_t *all = json_array();
    for (size_t i = 0; i < json_array_size(array); i++) {
        json_auto_t *one = evaluate(json_array_get(array, i), path);
        if (!one) {
            json_decref(all);
            return NULL;
        }
        if (json_is_array(one))
            json_array_extend(all, one);
        else
            json_array_append(all, one);
    }
    return all;
}

static json_t *child_of(const json_t *value, struct slice token)
{
    uint64_t index = 0;
    if (json_is_object(value))
        return json_object_getn(value, (const char *)token.p, token.n);
    if ((token.n > 1 && token.p[0] == '0') || slice_u64(token, UINT32_MAX, &index) != 0)
        return NULL;
    return json_array_get(value, index);
}

/* A new reference, or NULL. path: as for jmap_pointer_next. */
static json_t *evaluate(json_t *value, struct slice path)
{
    struct buf token = {0};
    bool is_map = false;
    while (value && path.p && !is_map) {
        if (!jmap_pointer_next(&path, &token))
            value = NULL;
        else if (json_is_array(value) && slice_eq(buf_slice(&token), SLICE_LITERAL("*")))
            is_map = true;
        else
            value = child_of(value, buf_slice(&token));
    }
    buf_close(&token);
    return is_map ? items_evaluate(value, path) : json_incref(value);
}

static const json_t *response_find(const struct jmap_call *c, const json_t *id)
{
    for (size_t i = 0; i < json_array_size(c->responses); i++)
        if (json_equal(json_array_get(json_array_get(c->responses, i), 2), id))
            return json_array_get(c->responses, i);
    return NULL;
}

static json_t *reference_evaluate(struct jmap_call *c, const char *key, const json_t *reference)
{
    enum { PATH_MAX_BYTES = 255 }; /* the path is read again for each item of an array */
    const json_t *response = response_find(c, json_object_get(reference, "resultOf"));
    struct slice path = json_slice(json_object_get(reference, "path"));
    json_t *value = NULL;
    if (!response)
        jmap_fail(c, "invalidResultReference", "%s: resultOf names no earlier call", key);
    else if (!json_equal(json_array_get(response, 0), json_object_get(reference, "name")))
        jmap_fail(c, "invalidResultReference", "%s: the response to that call has another name", key);
    else if (path.p && path.n <= PATH_MAX_BYTES && (path.n == 0 || path.p[0] == '/'))
        value = evaluate(json_array_get(response, 1), path.n ? slice_from(path, 1) : (struct slice){0});
    if (!value)
        jmap_fail(c, "invalidResultReference", "%s: the path leads to no value", key);
    return value;
}

/* The copy is counted first: a chain of references could otherwise double a result with each call. */
static bool argument_resolve(struct jmap_call *c, const char *key, json_t *resolved)
{
    if (json_object_get(c->args, key + 1))
        return jmap_fail(c, "invalidArguments", "both %s and %s are given", key, key + 1);
    if (json_object_size(resolved) == JMAP_REFERENCES_MAX)
        return jmap_fail(c, "invalidResultReference", "a call may have %d references", JMAP_REFERENCES_MAX);
    json_auto_t *value = reference_evaluate(c, key, json_object_get(c->args, key));
    if (value && jmap_result_count(c, value))
        json_object_set_new(resolved, key + 1, json_deep_copy(value));
    c->counted = 0;
    return !jmap_failed(c);
}

bool jmap_references_resolve(struct jmap_call *c)
{
    json_auto_t *resolved = json_object();
    json_t *value;
    const char *key;
    void *next;
    json_object_foreach_safe(c->args, next, key, value)
        if (key[0] == '#' && (!argument_resolve(c, key, resolved) || json_object_del(c->args, key) != 0))
            break;
    json_object_update(c->args, resolved);
    return !jmap_failed(c);
}
