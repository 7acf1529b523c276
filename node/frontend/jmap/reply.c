/* The HTTP side of a JMAP request: its body, and responses in JSON. On the request's coroutine. */
#include "base/log.h"
#include "node/frontend/jmap/internal.h"
#include "node/identity/auth/auth.h"

enum { INLINE_BYTES_MAX = 256 * 1024, PIECE_BYTES = 256 * 1024 };

void jmap_reply_abort(struct jmap_context *x)
{
    http_call_abort(x->request.http);
    x->request.http = NULL;
}

/* A large text goes out in pieces, so that it stays within the request's memory budget until the client has it. */
static void text_send(struct jmap_context *x, int status, const char *type, struct slice text)
{
    if (status < 400 && x->request.client.account)
        logins_count_download(x->request.worker->services, x->request.client.account, text.n);
    if (text.n <= PIECE_BYTES) {
        http_call_respond(x->request.http, status, type, text);
        x->request.http = NULL;
        return;
    }
    http_call_download_begin(x->request.http, status, type, text.n);
    while (text.n > 0 && http_call_stream_write(x->request.http, slice_first(text, PIECE_BYTES))) {
        text = slice_from(text, PIECE_BYTES);
        if (text.n > 0 && !request_room_wait(&x->request))
            break;
    }
    http_call_stream_end(x->request.http); /* short of its length, this aborts it */
    x->request.http = NULL;
}

struct encoding {
    struct backend_compute op;
    json_t *value;
    struct buf text;
};

static bool encode(void *arg)
{
    struct encoding *e = arg;
    jmap_json_write(e->value, &e->text);
    json_decref(PTR_TAKE(e->value));
    return false;
}

/* Not by jmap_compute: the response is due even if the request has used up its CPU time. */
void jmap_reply(struct jmap_context *x, int status, json_t *body)
{
    struct encoding e = {.op = {.work = encode, .arg = &e}, .value = body};
    request_view_close(&x->request);
    if (jmap_json_size(body, INLINE_BYTES_MAX) <= INLINE_BYTES_MAX) {
        encode(&e);
    } else if (!request_is_abandoned(&x->request)) {
        e.op.op = frame_op(&x->request.frame, &x->request.client);
        x->request.worker->backend.mailbox->compute(&x->request.worker->backend, &e.op);
        (void)frame_op_wait(&x->request.frame, &e.op.op);
    }
    if (e.value)
        jmap_reply_abort(x);
    else
        text_send(x, status, status < 400 ? "application/json" : "application/problem+json", buf_slice(&e.text));
    json_decref(e.value);
    buf_close(&e.text);
}

void jmap_reply_problem(struct jmap_context *x, const struct jmap_problem *problem)
{
    counter_add(x->server->refused, 1);
    if (problem->type)
        log_event(LOG_INFO, "jmap request refused", LOG_S("session", x->request.session_id),
                  LOG_S("user", x->request.address), LOG_S("type", problem->type),
                  LOG_S("limit", problem->limit ? problem->limit : ""));
    if (problem->status == 429 || problem->status == 503)
        http_call_add_header(x->request.http, "Retry-After", "1");
    jmap_reply(x, problem->status, jmap_problem_json(problem));
}

void jmap_reply_error(struct jmap_context *x, int status, const char *detail)
{
    struct jmap_problem problem;
    jmap_problem_set(&problem, status, NULL, "%s", detail);
    jmap_reply_problem(x, &problem);
}
