/* The API's OpenAPI 3.1 document, generated from the tables of verbs, routes and endpoints. */
#include "node/admin/api/openapi.h"

#include "base/json.h"
#include "node/identity/access/access.h"
#include "node/admin/api/request.h"
#include "protocol/admin/loss.h"
#include "protocol/admin/route_schema.h"

#include <pthread.h>

static const char skeleton[] =
    "{'openapi':'3.1.0',"
    " 'info':{'title':'Merlion', 'version':'" MERLION_VERSION "',"
    "   'description':'The operations of mailctl. An operationId is the name of a command, and parameters are its "
    "arguments. "
    "Sizes are bytes; in a request they may also be strings such as `10G`. Fields that end in `_ms` are milliseconds: "
    "a time since "
    "1970, or a duration. Later releases may add fields to any result.'},"
    " 'security':[{'token':[]}, {'login':[]}],"
    " 'paths':{},"
    " 'components':{"
    "   'securitySchemes':{"
    "     'token':{'type':'http', 'scheme':'bearer', 'description':'From `mailctl token add`.'},"
    "     'login':{'type':'apiKey', 'in':'cookie', 'name':'__Host-merlion', 'description':'From `session create`. "
    "Requests other "
    "than GET also need the header X-CSRF-Token, with the `csrf` of the session.'}},"
    "   'schemas':{},"
    "   'responses':{'Incomplete':{'description':'The operation is only partly done, or the preview of it would be "
    "refused. The body is the whole result, as for status 200, and `incomplete` says what is missing.',"
    "     'content':{'application/json':{'schema':{'$ref':'#/components/schemas/Incomplete'}}}},"
    "    'Problem':{'description':'The request failed (RFC 9457).',"
    "     'content':{'application/problem+json':{'schema':{'$ref':'#/components/schemas/Problem'}}}}}}}";

static const char events_schema[] =
    "{'type':'string', 'description':'Server-sent events: any number of `progress`, "
    "then `result` or `problem`. Their data is JSON. A `result` with `incomplete` is only partly done.'}";

static json_t *checked(json_t *schema)
{
    ENSURE(schema != NULL);
    return schema;
}

static void parameter_add(json_t *operation, const struct api_target *t, const char *name, bool required,
                          json_t *schema)
{
    bool in_path = admin_path_has_parameter(t->path, name);
    json_array_append_new(json_object_get(operation, "parameters"),
                          json_pack("{s:s, s:s, s:b, s:O*, s:O}", "name", name, "in", in_path ? "path" : "query",
                                    "required", required || in_path, "description",
                                    json_object_get(schema, "description"), "schema", schema));
    json_object_del(schema, "description");
}

static void body_set(json_t *operation, const char *type, json_t *schema)
{
    bool required = json_array_size(json_object_get(schema, "required")) > 0;
    json_object_set_new(operation, "requestBody",
                        json_pack("{s:b, s:{s:{s:O}}}", "required", required, "content", type, "schema", schema));
}

static bool is_required(json_t *schema, const char *name)
{
    JSON_EACH(item, json_object_get(schema, "required"))
        if (strcmp(json_string_value(item), name) == 0)
            return true;
    return false;
}

/* `schema` describes the arguments that the path does not give. Takes the reference. */
static void arguments_set(json_t *operation, const struct api_target *t, json_t *schema)
{
    json_t *properties = json_object_get(schema, "properties");
    bool is_form = t->endpoint && t->endpoint->takes_form;
    if (!admin_method_has_body(t->method)) {
        JSON_EACH_MEMBER(name, value, properties) {
            if (!admin_path_has_parameter(t->path, name))
                parameter_add(operation, t, name, is_required(schema, name), value);
        }
    } else if (t->endpoint || json_object_size(properties) > 0) {
        body_set(operation, is_form ? "application/x-www-form-urlencoded" : "application/json", schema);
    }
    json_decref(schema);
}

static json_t *arg_schema(const struct admin_arg *a)
{
    json_t *schema = checked(route_schema_of_arg(a));
    if (a->inner && strcmp(a->name, "after") == 0)
        json_object_set_new(schema, "description", json_string("the `after` of the previous page"));
    else if (a->help && (a->inner || !admin_is_secret(a->type))) /* a password's help is about the prompt */
        json_object_set_new(schema, "description", json_string(a->help));
    return schema;
}

static json_t *result_schema(const struct admin_route *route)
{
    json_t *schema = checked(route_schema_parse(route->response));
    json_object_set_new(json_object_get(schema, "properties"), "notes", route_schema_parse("[string]"));
    if (strcmp(route->method, "GET") != 0)
        json_object_set_new(json_object_get(schema, "properties"), "one_zone", route_schema_parse("bool"));
    return schema;
}

static void verb_describe(json_t *operation, const struct api_target *t)
{
    const struct admin_verb *verb = t->verb;
    json_t *body =
        json_pack("{s:s, s:{}, s:[], s:b}", "type", "object", "properties", "required", "additionalProperties", false);
    for (const struct admin_arg *a = verb->args; a < verb->args + ADMIN_ARGS_MAX && a->name; a++) {
        json_auto_t *schema = arg_schema(a);
        if (admin_path_has_parameter(t->path, a->name)) {
            parameter_add(operation, t, a->name, true, schema);
        } else if (!t->show_only && admin_route_accepts(verb, a)) {
            json_object_set(json_object_get(body, "properties"), a->name, schema);
            if (a->required)
                json_array_append_new(json_object_get(body, "required"), json_string(a->name));
        }
    }
    arguments_set(operation, t, body);
    json_object_set_new(operation, "summary",
                        t->show_only ? json_sprintf("Show what `%s` has set", verb->name) : json_string(verb->summary));
    AUTO_BUF about = {};
    buf_append_slice(&about, slice_str(verb->about));
    admin_loss_write(verb, buf_len(&about) ? "\n\n" : "", "", &about);
    if (!t->show_only && buf_len(&about) > 0)
        json_object_set_new(operation, "description", admin_text(buf_slice(&about)));
    json_object_set_new(json_object_get(operation, "responses"), "200",
                        json_pack("{s:s, s:{s:{s:o}, s:{s:{s:s}}}}", "description", "The result.", "content",
                                  "application/json", "schema", result_schema(t->route), "text/event-stream", "schema",
                                  "$ref", "#/components/schemas/Events"));
}

static void endpoint_describe(json_t *operation, const struct api_target *t)
{
    const struct api_endpoint *e = t->endpoint;
    json_t *responses = json_object_get(operation, "responses");
    for (const char *at = strchr(t->path, '{'); at; at = strchr(at + 1, '{')) {
        char name[64];
        json_auto_t *schema = route_schema_parse("string");
        snprintf(name, sizeof name, "%.*s", (int)strcspn(at + 1, "}"), at + 1);
        parameter_add(operation, t, name, true, schema);
    }
    if (e->request_schema)
        arguments_set(operation, t, checked(route_schema_load(e->request_schema)));
    json_object_set_new(operation, "summary", json_string(e->summary));
    if (e->anonymous)
        json_object_set_new(operation, "security", json_array());
    json_t *schema = e->response_schema ? checked(route_schema_load(e->response_schema)) : NULL;
    if (schema || e->response_type) {
        json_object_set_new(responses, "200",
                            json_pack("{s:s, s:{s:{s:o*}}}", "description", "The result.", "content",
                                      e->response_type ? e->response_type : "application/json", "schema", schema));
    } else {
        json_object_set_new(responses, "2XX", json_pack("{s:s}", "description", "Done."));
        if (strcmp(e->method, "GET") == 0)
            json_object_set_new(responses, "3XX", json_pack("{s:s}", "description", "A redirection."));
    }
}

static void operation_add(void *arg, const struct api_target *t)
{
    json_t *paths = arg;
    char path[256], method[ADMIN_ADDRESS_MAX];
    if (t->verb && access_is_local_only(t->verb))
        return;
    json_t *operation = json_pack("{s:s, s:[s#], s:[], s:{}}", "operationId", t->name, "tags", t->name,
                                  (int)strcspn(t->name, " "), "parameters", "responses");
    if (t->verb)
        verb_describe(operation, t);
    else
        endpoint_describe(operation, t);
    json_object_update_new(json_object_get(operation, "responses"),
                           json_pack("{s:{s:s}, s:{s:s}}", "424", "$ref", "#/components/responses/Incomplete",
                                     "default", "$ref", "#/components/responses/Problem"));
    snprintf(path, sizeof path, API_PREFIX "%s", t->path);
    if (!json_object_get(paths, path))
        json_object_set_new(paths, path, json_object());
    admin_lower(t->method, method);
    json_object_set_new(json_object_get(paths, path), method, operation);
}

static char *document; /* made once, and kept */

static void document_write(void)
{
    json_auto_t *root = checked(route_schema_load(skeleton));
    json_t *schemas = json_object_get(json_object_get(root, "components"), "schemas");
    json_object_set_new(schemas, "Problem",
                        checked(route_schema_parse("{type, title, status:int, detail, code, hint?}")));
    json_object_set_new(schemas, "Incomplete", checked(route_schema_parse("{incomplete:[string]}")));
    json_object_set_new(schemas, "Events", checked(route_schema_load(events_schema)));
    api_targets_each(NULL, operation_add, json_object_get(root, "paths"));
    document = json_dumps(root, JSON_COMPACT);
}

const char *api_openapi_document(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, document_write);
    return document;
}

static void openapi(struct api_request *r)
{
    http_call_respond(r->call, 200, "application/json", slice_str(api_openapi_document()));
    api_request_free(r);
}

const struct api_endpoint api_openapi_endpoints[] = {
    {.name = "openapi",
     .method = "GET",
     .path = "/openapi.json",
     .summary = "Describe this API",
     .anonymous = true,
     .response_schema = "{'type':'object', 'required':['openapi', 'info', 'paths']}",
     .run = openapi},
    {0}};
