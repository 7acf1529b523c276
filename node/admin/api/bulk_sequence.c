#include "node/admin/api/bulk_sequence.h"

#include "base/json.h"
#include "node/admin/api/request.h"

/* ---- responses ---- */

void sequence_event(struct sequence *s, const char *event, struct slice json)
{
    if (api_exchange_of(s->request)->streaming)
        (void)http_call_stream_event(s->request->call, event, json);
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
    if (api_exchange_of(s->request)->streaming)
        http_call_stream_end(s->request->call);
    else
        http_call_respond(s->request->call, 200, "application/json", json);
    sequence_end(s);
}

void sequence_respond(struct sequence *s, json_t *data)
{
    api_respond(s->request, 200, data);
    owner_free(s);
}

void sequence_fail(struct sequence *s, int err, const char *text, const char *hint)
{
    api_call_failed(s->request, &s->client, err, text, hint);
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
        failure_pass(s, s->err, json_get_string(s->data, "text"), json_get_string(s->data, "hint"));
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

/* Only a long call is abandoned when the client is gone. Any other one keeps its request's place among those in progress. */
static void call_progress(struct admin_client *client, json_t *progress)
{
    struct sequence *s = container_of(client, struct sequence, client);

    api_progress(s->request, progress);
    if (!s->request->call->gone)
        return;
    admin_client_close(client);
    resume_post(s, 0, NULL);
}

void sequence_init(struct sequence *s, struct api_request *r, void (*free)(struct sequence *s))
{
    static const struct admin_transport transport = {.ok = call_ok, .error = call_error, .progress = call_progress};

    s->request = r;
    s->free = free;
    s->client.transport = &transport;
    s->client.address = r->call->client;
    s->job = (struct compute_job){.task.run = resume, .home = &r->host->loop->queue};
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
    if (s->request->host->services->behind) {
        compute_submit(s->request->host->services->behind, &s->job);
    } else { /* the node is stopping */
        work(s);
        task_post(s->job.home, &s->job.task);
    }
}
