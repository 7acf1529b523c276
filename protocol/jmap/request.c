/* Parses the Request object. Pure. */
#include "protocol/jmap/request.h"

#include "base/format.h"
#include "protocol/jmap/fields.h"
#include "protocol/jmap/limits.h"

enum { VALUE_BYTES_MAX = 320 }; /* of an empty object that is the member of another */

bool jmap_problem_set(struct jmap_problem *p, int status, const char *type, const char *format, ...)
{
    *p = (struct jmap_problem){.status = status, .type = type};
    FORMAT_ARGUMENTS(p->detail, format);
    return false;
}

bool jmap_problem_limit(struct jmap_problem *p, int status, const char *limit, uint64_t value)
{
    jmap_problem_set(p, status, "limit", "the request exceeds %s, which is %llu", limit, (unsigned long long)value);
    p->limit = limit;
    return false;
}

json_t *jmap_problem_json(const struct jmap_problem *p)
{
    return json_pack("{s:s+, s:i, s:o, s:s*}", "type", p->type ? JMAP_ERROR_PREFIX : "about:blank",
                     p->type ? p->type : "", "status", p->status, "detail", jmap_text(slice_str(p->detail)), "limit",
                     p->limit);
}

bool jmap_request_measure(struct slice text, size_t *bytes_r, struct jmap_problem *problem_r)
{
    size_t values = 1;
    long depth = 0;
    bool in_string = false;
    if (text.n > JMAP_REQUEST_BYTES_MAX)
        return jmap_problem_limit(problem_r, 400, "maxSizeRequest", JMAP_REQUEST_BYTES_MAX);
    for (size_t i = 0; i < text.n && values <= JMAP_VALUES_MAX && depth <= JMAP_DEPTH_MAX; i++) {
        uint8_t c = text.p[i];
        if (c == '"') {
            in_string = !in_string;
        } else if (in_string) {
            i += c == '\\';
        } else {
            values += c == ',' || c == '[' || c == '{';
            depth += (c == '[' || c == '{') - (c == ']' || c == '}');
        }
    }
    *bytes_r = 2 * text.n + values * VALUE_BYTES_MAX;
    if (values <= JMAP_VALUES_MAX && depth <= JMAP_DEPTH_MAX)
        return true;
    jmap_problem_set(problem_r, 400, "limit", "a request may have %d JSON values, nested %d deep", JMAP_VALUES_MAX,
                     JMAP_DEPTH_MAX);
    problem_r->limit = "maxSizeRequest";
    return false;
}

static bool is_invocation(const json_t *v)
{
    return json_array_size(v) == 3 && json_is_string(json_array_get(v, 0)) && json_is_object(json_array_get(v, 1)) &&
           json_is_string(json_array_get(v, 2));
}

static bool is_id_map(json_t *map)
{
    JSON_EACH_MEMBER(key, value, map)
        if (!jmap_is(value, JMAP_ID))
            return false;
    return json_is_object(map);
}

static bool request_check(const json_t *request, struct jmap_problem *p)
{
    const json_t *calls = json_object_get(request, "methodCalls");
    json_t *created = json_object_get(request, "createdIds");
    if (!jmap_is(json_object_get(request, "using"), JMAP_STRINGS))
        return jmap_problem_set(p, 400, "notRequest", "using must be an array of strings");
    if (!json_is_array(calls))
        return jmap_problem_set(p, 400, "notRequest", "methodCalls must be an array");
    if (created && !json_is_null(created) && !is_id_map(created))
        return jmap_problem_set(p, 400, "notRequest", "createdIds must map creation ids to ids");
    if (json_array_size(calls) > JMAP_CALLS_MAX)
        return jmap_problem_limit(p, 400, "maxCallsInRequest", JMAP_CALLS_MAX);
    for (size_t i = 0; i < json_array_size(calls); i++)
        if (!is_invocation(json_array_get(calls, i)))
            return jmap_problem_set(p, 400, "notRequest", "methodCalls[%zu] must be [name, arguments, call id]", i);
    return true;
}

json_t *jmap_request_parse(struct slice text, struct jmap_problem *problem_r)
{
    json_error_t error;
    json_t *request =
        json_loadb(text.n ? (const char *)text.p : "", text.n, JSON_REJECT_DUPLICATES | JSON_DECODE_ANY, &error);
    if (!request) {
        jmap_problem_set(problem_r, 400, "notJSON", "byte %d: %s", error.position, error.text);
    } else if (!request_check(request, problem_r)) {
        json_decref(request);
        return NULL;
    }
    return request;
}
