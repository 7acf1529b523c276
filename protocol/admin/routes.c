#include "protocol/admin/routes.h"

#include "base/json.h"
#include "base/percent.h"
#include "protocol/admin/codec.h"

#include <stdio.h>

const struct admin_route *admin_route_find(const char *verb)
{
    const struct admin_verb *v = admin_verb_find(verb);
    return v && v->route.method ? &v->route : NULL;
}

bool admin_method_has_body(const char *method)
{
    return strcmp(method, "GET") != 0 && strcmp(method, "DELETE") != 0;
}

bool admin_path_has_parameter(const char *path, const char *name)
{
    size_t n = strlen(name);
    for (const char *at = strchr(path, '{'); at; at = strchr(at + 1, '{'))
        if (strncmp(at + 1, name, n) == 0 && at[n + 1] == '}')
            return true;
    return false;
}

static bool names_client_file(const char *name)
{
    const char *word = strrchr(name, '_');
    return strcmp(word ? word + 1 : name, "file") == 0;
}

bool admin_route_accepts(const struct admin_verb *verb, const struct admin_arg *arg)
{
    char file_option[64];
    if (!arg->inner)
        return !arg->local && arg->type != ADMIN_PATH && !names_client_file(arg->name);
    snprintf(file_option, sizeof file_option, "%s_file", arg->name);
    return strcmp(arg->name, "after") == 0 || strcmp(arg->name, "time_zone") == 0 ||
           admin_verb_arg(verb, file_option) != NULL;
}

/* RFC 3986 section 2.1. "@" may stand in a path segment and in a query. */
static void value_encode(const json_t *value, struct buf *out)
{
    if (json_is_integer(value))
        buf_printf(out, "%" JSON_INTEGER_FORMAT, json_integer_value(value));
    else if (json_is_boolean(value))
        buf_append_str(out, json_is_true(value) ? "true" : "false");
    percent_encode(slice_str(json_string_value(value)), PERCENT_UNRESERVED "@", out);
}

static int path_write(const char *path, json_t *args, struct buf *out, struct err_detail *e)
{
    buf_append_str(out, ADMIN_ROUTE_PREFIX);
    for (const char *open; (open = strchr(path, '{')) != NULL; path = strchr(open, '}') + 1) {
        char name[64];
        snprintf(name, sizeof name, "%.*s", (int)strcspn(open + 1, "}"), open + 1);
        if (!json_object_get(args, name))
            return err_set(e, ERR_INVALID, "%s is missing", name);
        buf_append(out, path, (size_t)(open - path));
        value_encode(json_object_get(args, name), out);
    }
    buf_append_str(out, path);
    return 0;
}

static void query_write(json_t *members, struct buf *out)
{
    char separator = '?';
    JSON_EACH_MEMBER(name, value, members) {
        size_t n = json_is_array(value) ? json_array_size(value) : 1;
        for (size_t i = 0; i < n; i++, separator = '&') {
            buf_printf(out, "%c%s=", separator, name);
            value_encode(json_is_array(value) ? json_array_get(value, i) : value, out);
        }
    }
}

/* An empty NAME_file removes what an earlier one set, and so does an empty NAME in the API. */
static void removal_add(const char *file_option, json_t *path, json_t *members)
{
    char name[64];
    const char *suffix = strrchr(file_option, '_');
    if (!suffix || json_string_length(path) > 0)
        return;
    snprintf(name, sizeof name, "%.*s", (int)(suffix - file_option), file_option);
    json_object_set(members, name, path);
}

int admin_route_request(const struct admin_verb *verb, const struct admin_route *route, json_t *args,
                        struct buf *target, json_t **body_r, struct err_detail *e)
{
    json_auto_t *members = json_object();
    int rc = path_write(route->path, args, target, e);
    JSON_EACH_MEMBER(name, value, args) {
        const struct admin_arg *a = admin_verb_arg(verb, name);
        if (a && names_client_file(name))
            removal_add(name, value, members);
        else if (!a || !admin_route_accepts(verb, a))
            rc = err_set(e, ERR_INVALID, "%s is not available through the HTTP API", name);
        else if (!admin_path_has_parameter(route->path, name))
            json_object_set(members, name, value);
    }
    *body_r = rc == 0 && admin_method_has_body(route->method) ? json_incref(members) : NULL;
    if (rc == 0 && !*body_r)
        query_write(members, target);
    return rc;
}
