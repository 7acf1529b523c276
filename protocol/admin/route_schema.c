#include "protocol/admin/route_schema.h"

#include "base/mem.h"

static json_t *type_parse(const char **at);

static bool take(const char **at, const char *token)
{
    *at += strspn(*at, " ");
    if (strncmp(*at, token, strlen(token)) != 0)
        return false;
    *at += strlen(token);
    return true;
}

static bool member_parse(const char **at, json_t *object)
{
    *at += strspn(*at, " ");
    const char *name = *at;
    size_t n = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_*");
    *at += n;
    bool optional = take(at, "?");
    json_t *type = take(at, ":") ? type_parse(at) : json_pack("{s:s}", "type", "string");
    if (!type || n == 0) {
        json_decref(type);
        return false;
    }
    if (name[0] == '*')
        return json_object_set_new(object, "additionalProperties", type) == 0;
    if (!optional)
        json_array_append_new(json_object_get(object, "required"), json_stringn(name, n));
    return json_object_setn_new(json_object_get(object, "properties"), name, n, type) == 0;
}

static json_t *object_parse(const char **at)
{
    json_t *object = json_pack("{s:s, s:{}, s:[]}", "type", "object", "properties", "required");
    bool ok = take(at, "}");
    while (!ok && member_parse(at, object))
        if (!take(at, ",")) {
            ok = take(at, "}");
            break;
        }
    if (json_array_size(json_object_get(object, "required")) == 0)
        json_object_del(object, "required");
    if (!ok)
        json_decref(object);
    return ok ? object : NULL;
}

static json_t *single_parse(const char **at)
{
    static const char *const names[][2] = {
        {"string", "string"}, {"int", "integer"}, {"number", "number"}, {"bool", "boolean"}, {"null", "null"}};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (take(at, names[i][0]))
            return json_pack("{s:s}", "type", names[i][1]);
    if (take(at, "any"))
        return json_object();
    if (take(at, "{"))
        return object_parse(at);
    json_auto_t *items = take(at, "[") ? type_parse(at) : NULL;
    return items && take(at, "]") ? json_pack("{s:s, s:O}", "type", "array", "items", items) : NULL;
}

/* Alternatives differ in their JSON type, and each keyword applies to one type only, so one schema can hold them all. */
static json_t *type_parse(const char **at)
{
    json_t *schema = single_parse(at);
    while (schema && take(at, "|")) {
        json_t *other = single_parse(at), *own = json_object_get(schema, "type");
        json_auto_t *types = json_is_array(own) ? json_incref(own) : json_pack("[O]", own);
        if (json_array_append(types, json_object_get(other, "type")) == 0) {
            json_object_update(schema, other);
            json_object_set(schema, "type", types);
        } else {
            json_decref(PTR_TAKE(schema));
        }
        json_decref(other);
    }
    return schema;
}

json_t *route_schema_parse(const char *notation)
{
    json_t *schema = type_parse(&notation);
    if (*notation == '\0')
        return schema;
    json_decref(schema);
    return NULL;
}

json_t *route_schema_load(const char *text)
{
    char *copy = mem_strdup(text);
    for (char *quote = copy; (quote = strchr(quote, '\'')) != NULL;)
        *quote = '"';
    json_t *schema = json_loads(copy, 0, NULL);
    mem_free(copy);
    return schema;
}

static json_t *string_schema(const struct admin_arg *arg)
{
    json_t *schema = json_pack("{s:s}", "type", "string");
    if (admin_is_secret(arg->type))
        json_object_set_new(schema, "format", json_string("password"));
    if (!arg->choices)
        return schema;
    json_t *choices = json_array();
    for (struct slice rest = slice_str(arg->choices), word; (word = slice_word(&rest)).n > 0;)
        json_array_append_new(choices, json_stringn((const char *)word.p, word.n));
    json_object_set_new(schema, "enum", choices);
    return schema;
}

json_t *route_schema_of_arg(const struct admin_arg *arg)
{
    switch (arg->type) {
    case ADMIN_LIST:
        return route_schema_load("{'type':'array', 'items':{'type':'string', 'minLength':1}, 'minItems':1}");
    case ADMIN_SIZE:
        return route_schema_load("{'type':['integer', 'string'], 'minimum':0}");
    case ADMIN_COUNT:
        return route_schema_load("{'type':'integer', 'minimum':0}");
    case ADMIN_BOOL:
        return route_schema_parse("bool");
    default:
        return string_schema(arg);
    }
}
