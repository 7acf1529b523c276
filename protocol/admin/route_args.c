#include "protocol/admin/route_args.h"

#include "base/json.h"
#include "base/percent.h"
#include "base/split.h"
#include "protocol/admin/codec.h"
#include "protocol/admin/size.h"

#include <stdio.h>

/* ---- decoding ---- */

/* RFC 3986 section 2.1. NULL for a malformed escape, a NUL, or invalid UTF-8. */
static json_t *text_decode(struct slice in, bool plus_is_space)
{
    struct buf out = {0};
    uint8_t *text = buf_reserve(&out, in.n + 1);
    size_t n;
    for (size_t i = 0; in.p && i < in.n; i++)
        text[i] = in.p[i] == '+' && plus_is_space ? ' ' : in.p[i];
    bool valid = percent_decode(slice_make(text, in.n), text, &n) && !memchr(text, 0, n);
    json_t *value = valid ? json_stringn((const char *)text, n) : NULL;
    buf_wipe(&out);
    return value;
}

bool route_path_matches(const char *pattern, struct slice path)
{
    if (path.n == 0 || path.p[path.n - 1] == '/')
        return false;
    struct slice rest = slice_str(pattern);
    while (rest.n > 0 && path.n > 0) {
        struct slice want = split_next(&rest, '/'), got = split_next(&path, '/');
        if (want.n > 0 && want.p[0] == '{' ? got.n == 0 : !slice_eq(want, got))
            return false;
    }
    return rest.n == 0 && path.n == 0;
}

int route_path_decode(const char *pattern, struct slice path, json_t *args, struct err_detail *e)
{
    for (struct slice rest = slice_str(pattern); rest.n > 0;) {
        struct slice want = split_next(&rest, '/'), got = split_next(&path, '/');
        char name[64];
        if (want.n == 0 || want.p[0] != '{')
            continue;
        snprintf(name, sizeof name, "%.*s", (int)want.n - 2, (const char *)want.p + 1);
        json_t *value = text_decode(got, false), *other = json_object_get(args, name);
        if (!value)
            return err_set(e, ERR_INVALID, "%s: must be percent-encoded UTF-8", name);
        if (other && !json_equal(other, value)) {
            json_decref(value);
            return err_set(e, ERR_INVALID, "%s: the path already gives another value", name);
        }
        json_object_set_new(args, name, value);
    }
    return 0;
}

static int field_add(const char *name, json_t *value, bool lists, json_t *args, struct err_detail *e)
{
    json_t *earlier = json_object_get(args, name);
    if (!earlier)
        json_object_set(args, name, value);
    else if (!lists)
        return err_set(e, ERR_INVALID, "%.64s: must be given only once", name);
    else if (json_is_array(earlier))
        json_array_append(earlier, value);
    else
        json_object_set_new(args, name, json_pack("[O, O]", earlier, value));
    return 0;
}

int route_form_decode(struct slice form, bool lists, json_t *args, struct err_detail *e)
{
    int rc = 0;
    for (size_t count = 0; rc == 0 && form.n > 0; count++) {
        struct slice field = split_next(&form, '&');
        if (count == ROUTE_FIELDS_MAX)
            return err_set(e, ERR_INVALID, "more than %d parameters", ROUTE_FIELDS_MAX);
        if (field.n == 0)
            continue;
        json_auto_t *name = text_decode(split_next(&field, '='), true), *value = text_decode(field, true);
        rc = name && value ? field_add(json_string_value(name), value, lists, args, e)
                           : err_set(e, ERR_INVALID, "parameters must be percent-encoded UTF-8");
    }
    return rc;
}

/* Each value but the outermost follows a comma or an opening bracket. A parsed value takes far more memory than its text. */
static bool has_too_many_values(struct slice json)
{
    size_t values = 0;
    bool in_string = false;
    for (size_t i = 0; i < json.n && values <= ROUTE_VALUES_MAX; i++) {
        uint8_t c = json.p[i];
        if (c == '"')
            in_string = !in_string;
        else if (in_string && c == '\\')
            i++;
        else if (!in_string && (c == ',' || c == '[' || c == '{'))
            values++;
    }
    return values > ROUTE_VALUES_MAX;
}

int route_json_decode(struct slice body, json_t *args, struct err_detail *e)
{
    json_error_t error;
    if (has_too_many_values(body))
        return err_set(e, ERR_INVALID, "the body has more than %d JSON values", ROUTE_VALUES_MAX);
    json_auto_t *root = json_loadb((const char *)body.p, body.n, JSON_REJECT_DUPLICATES | JSON_DECODE_ANY, &error);
    if (!root) {
        const char *quote = strstr(error.text, " near "); /* what follows may be a password */
        return err_set(e, ERR_INVALID, "the body is not valid JSON: line %d, column %d: %.*s", error.line, error.column,
                       (int)(quote ? (size_t)(quote - error.text) : strlen(error.text)), error.text);
    }
    int rc = json_is_object(root) ? json_object_update(args, root) : -1;
    return rc ? err_set(e, ERR_INVALID, "the body must be a JSON object") : 0;
}

/* ---- types ---- */

/* The value in the argument's type, or NULL if it is to stay as it is, for admin_args_check to judge. */
static json_t *converted(const struct admin_arg *a, json_t *value, bool from_query)
{
    const char *text = json_string_value(value);
    uint64_t n;
    if (a->type == ADMIN_STRING && json_is_integer(value)) /* such as `days`: a number, or "default" */
        return json_sprintf("%" JSON_INTEGER_FORMAT, json_integer_value(value));
    if (a->type == ADMIN_SIZE && text && size_parse(text, &n) == 0 && n <= INT64_MAX)
        return json_integer((json_int_t)n);
    if (!from_query || !text)
        return NULL;
    if (a->type == ADMIN_COUNT && slice_u64(slice_str(text), INT64_MAX, &n) == 0)
        return json_integer((json_int_t)n);
    if (a->type == ADMIN_BOOL && (strcasecmp(text, "true") == 0 || strcmp(text, "1") == 0))
        return json_true();
    if (a->type == ADMIN_BOOL && (strcasecmp(text, "false") == 0 || strcmp(text, "0") == 0))
        return json_false();
    return a->type == ADMIN_LIST ? json_pack("[O]", value) : NULL;
}

/* Operations remove the contents of a file when NAME_file is empty. The API has only NAME to say so. */
static void removals_convert(const struct admin_verb *verb, json_t *args)
{
    for (const struct admin_arg *a = verb->args; a < verb->args + ADMIN_ARGS_MAX && a->name; a++) {
        json_t *value = json_object_get(args, a->name);
        char option[64];
        snprintf(option, sizeof option, "%s_file", a->name);
        const struct admin_arg *file = admin_verb_arg(verb, option);
        if (file && file->empty_ok && json_is_string(value) && json_string_length(value) == 0) {
            json_object_set(args, option, value);
            json_object_del(args, a->name);
        }
    }
}

int route_args_convert(const struct admin_verb *verb, bool from_query, json_t *args, struct err_detail *e)
{
    for (void *at = json_object_iter(args); at; at = json_object_iter_next(args, at)) {
        const char *name = json_object_iter_key(at);
        const struct admin_arg *a = admin_verb_arg(verb, name);
        json_t *value = json_object_iter_value(at);
        if (!a || !admin_route_accepts(verb, a))
            return err_set(e, ERR_INVALID, "unknown parameter: %.64s", name);
        if (from_query && json_is_array(value) && a->type != ADMIN_LIST)
            return err_set(e, ERR_INVALID, "%s: must be given only once", name);
        if (json_array_size(value) > ROUTE_LIST_MAX)
            return err_set(e, ERR_INVALID, "%s: more than %d items", name, ROUTE_LIST_MAX);
        if ((value = converted(a, value, from_query)) != NULL)
            json_object_iter_set_new(args, at, value);
    }
    removals_convert(verb, args);
    return admin_args_check(verb, args, e);
}

static bool has_type(const json_t *value, const char *type)
{
    static const char *const names[] = {
        [JSON_OBJECT] = "object", [JSON_ARRAY] = "array",  [JSON_STRING] = "string", [JSON_INTEGER] = "integer",
        [JSON_REAL] = "number",   [JSON_TRUE] = "boolean", [JSON_FALSE] = "boolean", [JSON_NULL] = "null"};
    return strcmp(type, names[json_typeof(value)]) == 0 || (json_is_number(value) && strcmp(type, "number") == 0);
}

int route_args_check_members(json_t *schema, json_t *args, struct err_detail *e)
{
    json_t *properties = json_object_get(schema, "properties");
    for (void *at = json_object_iter(args); properties && at; at = json_object_iter_next(args, at)) {
        const char *name = json_object_iter_key(at);
        json_t *property = json_object_get(properties, name);
        const char *type = json_get_string(property, "type");
        if (!property)
            return err_set(e, ERR_INVALID, "unknown parameter: %.64s", name);
        if (type && !has_type(json_object_iter_value(at), type))
            return err_set(e, ERR_INVALID, "%s: must be of type %s", name, type);
    }
    return 0;
}
