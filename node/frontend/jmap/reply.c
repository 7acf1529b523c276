/* The HTTP side of a JMAP request: its body, and responses in JSON. On the request's coroutine. */
#include "base/log.h"
#include "node/frontend/jmap/internal.h"
#include "node/identity/auth/auth.h"

enum { INLINE_BYTES_MAX = 256 * 1024, PIECE_BYTES = 256 * 1024 };

int jmap_request_read(struct jmap_context *x, uint64_t max, bool (*take)(void *arg, struct slice piece), void *arg)
{
    uint64_t length = 0, total = 0;
    if (slice_u64(http_call_header(x->http, "Content-Length"), UINT64_MAX, &length) == 0 && length > max)
        return ERR_TOOBIG;
    jmap_view_close(x);
    do {
        if (x->http->has_more_body && !jmap_piece_wait(x))
            return ERR_CANCELED;
        total += x->http->body.n;
        if (total > max)
            return ERR_TOOBIG;
        if (!take(arg, x->http->body))
            return ERR_CANCELED;
    } while (x->http->has_more_body);
    return 0;
}

void jmap_reply_abort(struct jmap_context *x)
{
    http_call_abort(x->http);
    x->http = NULL;
}

/* A large text goes out in pieces, so that it stays within the request's memory budget until the client has it. */
static void text_send(struct jmap_context *x, int status, const char *type, struct slice text)
{
    if (status < 400 && x->client.account)
        logins_count_download(x->worker->services, x->client.account, text.n);
    if (text.n <= PIECE_BYTES) {
        http_call_respond(x->http, status, type, text);
        x->http = NULL;
        return;
    }
    http_call_download_begin(x->http, status, type, text.n);
    while (text.n > 0 && http_call_stream_write(x->http, slice_first(text, PIECE_BYTES))) {
        text = slice_from(text, PIECE_BYTES);
        if (text.n > 0 && !jmap_room_wait(x))
            break;
    }
    http_call_stream_end(x->http); /* short of its length, this aborts it */
    x->http = NULL;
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
    json_decref(e->value);
    e->value = NULL;
    return false;
}

/* Not by jmap_compute: the response is due even if the request has used up its CPU time. */
void jmap_reply(struct jmap_context *x, int status, json_t *body)
{
    struct encoding e = {.op = {.work = encode, .arg = &e}, .value = body};
    jmap_view_close(x);
    if (jmap_json_size(body, INLINE_BYTES_MAX) <= INLINE_BYTES_MAX) {
        encode(&e);
    } else if (!jmap_is_abandoned(x)) {
        jmap_op_init(&x->call, &e.op.op);
        x->worker->backend.mailbox->compute(&x->worker->backend, &e.op);
        (void)jmap_op_wait(&x->call, &e.op.op);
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
        log_event(LOG_INFO, "jmap request refused", LOG_S("session", x->session_id), LOG_S("user", x->address),
                  LOG_S("type", problem->type), LOG_S("limit", problem->limit ? problem->limit : ""));
    if (problem->status == 429 || problem->status == 503)
        http_call_add_header(x->http, "Retry-After", "1");
    jmap_reply(x, problem->status, jmap_problem_json(problem));
}

void jmap_reply_error(struct jmap_context *x, int status, const char *detail)
{
    struct jmap_problem problem;
    jmap_problem_set(&problem, status, NULL, "%s", detail);
    jmap_reply_problem(x, &problem);
}
