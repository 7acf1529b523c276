/* Runs the method calls of a request in order. Pure. */
#include "protocol/jmap/call.h"

#include "base/err.h"
#include "base/json.h"
#include "protocol/jmap/limits.h"
#include "protocol/jmap/reference.h"

#include <stdarg.h>
#include <stdio.h>

enum { DESCRIPTION_SIZE = 400 };

/* ---- errors and results ---- */

__attribute__((format(printf, 2, 0))) static json_t *error_format(const char *type, const char *format,
                                                                  va_list arguments)
{
    char text[DESCRIPTION_SIZE];
    vsnprintf(text, sizeof text, format, arguments); // NOLINT(clang-analyzer-valist.Uninitialized)
    return json_pack("{s:s, s:o}", "type", type, "description", jmap_text(slice_str(text)));
}

json_t *jmap_error_new(const char *type, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    json_t *error = error_format(type, format, arguments);
    va_end(arguments);
    return error;
}

bool jmap_fail(struct jmap_call *c, const char *type, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    if (!c->error)
        c->error = error_format(type, format, arguments);
    va_end(arguments);
    return false;
}

void jmap_respond(struct jmap_call *c, json_t *result)
{
    json_t *account = jmap_arg(c, "accountId");
    ENSURE(json_is_object(result) && !c->result);
    if (account)
        json_object_set(result, "accountId", account);
    c->result = result;
}

static bool bytes_count(struct jmap_call *c, size_t bytes)
{
    if (bytes > JMAP_RESULTS_BYTES_MAX - c->results_bytes)
        return jmap_fail(c, "requestTooLarge", "the results of this request are too large: ask for less at a time");
    c->results_bytes += bytes;
    c->counted += bytes;
    return c->host->reserve(c, bytes);
}

bool jmap_result_count(struct jmap_call *c, const json_t *part)
{
    return bytes_count(c, jmap_json_size(part, JMAP_RESULTS_BYTES_MAX - c->results_bytes));
}

void jmap_call_implicit(struct jmap_call *c, const char *name, json_t *args)
{
    ENSURE(!c->implicit && json_is_object(args));
    c->implicit = json_pack("[s, o]", name, args);
}

/* ---- arguments ---- */

json_t *jmap_arg(const struct jmap_call *c, const char *name)
{
    json_t *value = json_object_get(c->args, name);
    return json_is_null(value) ? NULL : value;
}

const char *jmap_arg_string(const struct jmap_call *c, const char *name)
{
    return json_string_value(jmap_arg(c, name));
}

int64_t jmap_arg_int(const struct jmap_call *c, const char *name, int64_t fallback)
{
    const json_t *value = jmap_arg(c, name);
    return value ? json_integer_value(value) : fallback;
}

bool jmap_arg_true(const struct jmap_call *c, const char *name)
{
    return json_get_bool(c->args, name);
}

void jmap_created_add(struct jmap_call *c, const char *creation_id, const char *id)
{
    json_object_set_new(c->created_ids, creation_id, json_string(id));
}

const char *jmap_id_resolve(const struct jmap_call *c, const char *id)
{
    const char *created = id[0] == '#' ? json_get_string(c->created_ids, id + 1) : NULL;
    return created ? created : id;
}

/* ---- the sequence ---- */

/* The result of a write is bounded by its request, and must reach the client. */
static void result_count(struct jmap_call *c)
{
    size_t size = jmap_json_size(c->result, JMAP_RESULTS_BYTES_MAX);
    if (size > c->counted && !c->has_written)
        (void)bytes_count(c, size - c->counted);
}

static json_t *response_take(struct jmap_call *c, json_t *id)
{
    ENSURE(c->result || c->error);
    if (!c->error)
        result_count(c);
    if (!c->error)
        return json_pack("[s, o, O]", c->name, c->result, id);
    if (c->has_written)
        json_object_set_new(c->error, "type", json_string("serverPartialFail"));
    json_decref(c->result);
    json_decref(PTR_TAKE(c->implicit));
    return json_pack("[s, o, O]", "error", c->error, id);
}

/* Returns the implicit call that follows, or NULL. */
static json_t *call_run(struct jmap_call *c, const json_t *invocation, json_t *id, void (*dispatch)(struct jmap_call *))
{
    *c = (struct jmap_call){.name = json_string_value(json_array_get(invocation, 0)),
                            .args = json_array_get(invocation, 1),
                            .is_implicit = json_array_size(invocation) == 2,
                            .host = c->host,
                            .responses = c->responses,
                            .created_ids = c->created_ids,
                            .results_bytes = c->results_bytes};
    if (jmap_references_resolve(c))
        dispatch(c);
    json_array_append_new(c->responses, response_take(c, id));
    arena_close(&c->arena);
    return c->implicit;
}

json_t *jmap_calls_run(struct jmap_call *c, json_t *request, void (*dispatch)(struct jmap_call *c))
{
    json_t *calls = json_object_get(request, "methodCalls"), *given = json_object_get(request, "createdIds");
    c->responses = json_array();
    c->created_ids = json_is_object(given) ? json_incref(given) : json_object();
    for (size_t i = 0; i < json_array_size(calls); i++) {
        json_t *invocation = json_incref(json_array_get(calls, i)), *id = json_array_get(invocation, 2);
        while (invocation) {
            json_t *next = call_run(c, invocation, id, dispatch);
            json_decref(invocation);
            invocation = next;
        }
    }
    json_t *response =
        json_pack("{s:o, s:O*}", "methodResponses", c->responses, "createdIds", json_is_object(given) ? given : NULL);
    json_decref(c->created_ids);
    *c = (struct jmap_call){.host = c->host, .results_bytes = c->results_bytes};
    return response;
}
