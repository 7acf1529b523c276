#include "node/http/api/bulk_sequence.h"

#include <stdio.h>
#include <stdlib.h>

#define EVENT_STREAM "text/event-stream"

/* ---- responses ---- */

void sequence_event(struct sequence *s, const char *event, struct slice json)
{
    struct http_call *call = s->request->call;
    struct slice accept = http_call_header(call, "Accept");

    if (!s->events && accept.n > 0 && memmem(accept.p, accept.n, EVENT_STREAM, strlen(EVENT_STREAM))) {
        http_call_stream_begin(call, 200, EVENT_STREAM);
        s->events = true;
    }
    if (s->events)
        (void)http_call_stream_event(call, event, json);
}

static void event_send(struct sequence *s, const char *event, const json_t *data)
{
    char *text = json_dumps(data, JSON_COMPACT);
    sequence_event(s, event, slice_str(text ? text : "{}"));
    free(text);
}

static void owner_free(struct sequence *s)
{
    admin_client_close(&s->client);
    json_decref(s->data);
    s->free(s);
}

void sequence_end(struct sequence *s)
{
    api_request_free(s->request);
    owner_free(s);
}

void sequence_respond_text(struct sequence *s, struct slice json)
{
    sequence_event(s, "result", json);
    if (s->events)
        http_call_stream_end(s->request->call);
    else
        http_call_respond(s->request->call, 200, "application/json", json);
    sequence_end(s);
}

void sequence_respond(struct sequence *s, json_t *data)
{
    char *text = json_dumps(data, JSON_COMPACT);
    json_decref(data);
    sequence_respond_text(s, slice_str(text ? text : "{}"));
    free(text);
}

void sequence_fail(struct sequence *s, int err, const char *text, const char *hint)
{
    ENSURE(!s->events);
    api_operation_failed(s->request, err, text, hint);
    owner_free(s);
}

/* ---- calls ---- */

static void failure_pass(struct sequence *s, int err, const char *text, const char *hint)
{
    (s->failed ? s->failed : sequence_fail)(s, err, text, hint);
}

static void resume(struct task *t)
{
    struct sequence *s = container_of(t, struct sequence, job.task);

    if (s->err)
        failure_pass(s, s->err, json_string_value(json_object_get(s->data, "text")),
                     json_string_value(json_object_get(s->data, "hint")));
    else if (s->request->call->gone)
        failure_pass(s, ERR_CANCELED, "the request was interrupted", "send it again, to any node");
    else
        s->then(s, s->data);
}

/* Takes the reference. */
static void resume_post(struct sequence *s, int err, json_t *data)
{
    json_decref(s->data);
    s->data = data;
    s->err = err;
    task_post(&s->request->host->loop->queue, &s->job.task);
}

static void call_ok(struct admin_client *client, json_t *data)
{
    resume_post(container_of(client, struct sequence, client), 0, json_incref(data));
}

static void call_error(struct admin_client *client, int code, const char *text, const char *hint)
{
    resume_post(container_of(client, struct sequence, client), code,
                json_pack("{s:o, s:s*}", "text", admin_text(slice_str(text)), "hint", hint));
}

static void call_progress(struct admin_client *client, json_t *progress)
{
    event_send(container_of(client, struct sequence, client), "progress", progress);
}

/* Between two calls, `resume` is pending already. */
static void client_gone(struct http_call *call)
{
    struct sequence *s = call->owner;

    if (!s->client.call)
        return;
    admin_client_close(&s->client);
    resume_post(s, 0, NULL);
}

void sequence_init(struct sequence *s, struct api_request *r, void (*free)(struct sequence *s))
{
    static const struct admin_transport transport = {.ok = call_ok, .error = call_error, .progress = call_progress};

    s->request = r;
    s->free = free;
    s->client.transport = &transport;
    s->job = (struct compute_job){.task.run = resume, .home = &r->host->loop->queue};
    r->call->owner = s;
    r->call->on_gone = client_gone;
}

void sequence_call(struct sequence *s, const char *verb, json_t *args, sequence_step *then)
{
    struct admin_request request = {.verb = admin_verb_find(verb), .args = args};

    s->then = then;
    admin_run(s->request->host, &s->client, &s->request->principal, &request);
}

static void work_run(struct compute_job *job)
{
    struct sequence *s = container_of(job, struct sequence, job);
    s->work(s);
}

void sequence_compute(struct sequence *s, void (*work)(struct sequence *s), sequence_step *then)
{
    s->work = work;
    s->then = then;
    s->job.work = work_run;
    compute_submit(s->request->host->services->behind, &s->job);
}

/* ---- arguments ---- */

static bool argument_refuse(struct sequence *s, const char *name, const char *problem)
{
    char text[256];
    snprintf(text, sizeof text, "%.64s %s", name, problem);
    sequence_fail(s, ERR_INVALID, text, "see " API_PREFIX "/openapi.json");
    return false;
}

bool sequence_flag(struct sequence *s, const char *name, bool *value_r)
{
    const json_t *value = json_object_get(s->request->args, name);
    const char *text = json_is_string(value) ? json_string_value(value) : "";

    *value_r = json_is_true(value) || strcmp(text, "true") == 0;
    return *value_r || !value || json_is_false(value) || strcmp(text, "false") == 0 ||
           argument_refuse(s, name, "must be true or false");
}

bool sequence_arguments_known(struct sequence *s, const char *const *names)
{
    json_t *args = s->request->args;

    for (void *at = json_object_iter(args); at; at = json_object_iter_next(args, at)) {
        const char *const *name = names;
        while (*name && strcmp(*name, json_object_iter_key(at)) != 0)
            name++;
        if (!*name)
            return argument_refuse(s, json_object_iter_key(at), "is not an argument of this operation");
    }
    return true;
}
