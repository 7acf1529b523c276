/* The handler's side of a request (call.h). On the handler's thread, except where internal.h says otherwise. */
#include "node/frontend/http/internal.h"

#include "base/auto.h"
#include "base/crash.h"

#include <stdarg.h>
#include <stdio.h>

static struct exchange *exchange_of(struct http_call *call)
{
    return (struct exchange *)(void *)call;
}

void http_call_uncount(struct http_call *call)
{
    struct exchange *x = exchange_of(call);
    if (x->is_uncounted)
        return;
    x->is_uncounted = true;
    if (x->account)
        conn_counts_remove(x->server->calls_by_account, x->account);
    conn_counts_remove(x->server->calls_by_address, x->client);
    atomic_fetch_sub(&x->server->call_n, 1);
}

static void call_end(struct exchange *x)
{
    ENSURE(!x->has_ended);
    x->has_ended = true;
    list_remove(&x->link);
    http_call_uncount(&x->call);
    exchange_unref(x);
}

static void call_enter(const struct http_call *call)
{
    struct crash_context c = {.request.protocol = "web"};
    crash_text(c.request.client, sizeof c.request.client, call->client);
    crash_context_set(&c);
}

static void step_run(struct exchange *x)
{
    CRASH_SCOPE;
    call_enter(&x->call);
    http_step *step = x->step;
    x->step = NULL;
    step(&x->call);
}

static void body_take(struct exchange *x)
{
    x->call.body = buf_len(&x->body) ? buf_slice(&x->body) : SLICE_LITERAL("");
    x->call.has_more_body = x->has_more_body;
}

static void call_gone(struct exchange *x)
{
    if (x->has_ended || x->call.gone)
        return;
    x->call.gone = true;
    if (x->step)
        step_run(x);
    else if (x->call.on_gone)
        x->call.on_gone(&x->call);
}

static void dispatched(struct task *t)
{
    static const char stopping[] = "{\"type\":\"about:blank\",\"title\":\"Service Unavailable\",\"status\":503,"
                                   "\"detail\":\"this node is stopping\",\"code\":\"busy\"}";
    struct exchange *x = container_of(t, struct exchange, dispatch);
    call_enter(&x->call);
    if (!x->mount->on_worker)
        list_append(&x->server->calls, &x->link);
    if (!x->has_more_body)
        body_take(x);
    if (x->server->stopped)
        http_call_respond(&x->call, 503, "application/problem+json", slice_str(stopping));
    else
        x->mount->handle(x->mount->arg, &x->call);
}

int exchange_dispatch(struct exchange *x)
{
    struct http_server *server = x->server;
    if (!conn_counts_add(server->calls_by_address, x->client, HTTP_CALLS_PER_ADDRESS_MAX))
        return 429;
    if (atomic_fetch_add(&server->call_n, 1) >= HTTP_CALLS_MAX) {
        atomic_fetch_sub(&server->call_n, 1);
        conn_counts_remove(server->calls_by_address, x->client);
        return 503;
    }
    x->is_dispatched = true;
    x->dispatch.run = dispatched;
    exchange_ref(x); /* the handler's, until call_end */
    task_post(x->handler_queue, &x->dispatch);
    return 0;
}

static void resumed(struct task *t)
{
    struct exchange *x = container_of(t, struct exchange, resume);
    if (!x->has_ended && x->step) { /* otherwise call_gone has run it */
        if (!x->is_streaming)
            body_take(x);
        step_run(x);
    }
    exchange_unref(x);
}

void exchange_resume(struct exchange *x)
{
    x->resume.run = resumed;
    exchange_ref(x);
    task_post(x->handler_queue, &x->resume);
}

static void abandoned(struct task *t)
{
    struct exchange *x = container_of(t, struct exchange, abandon);
    call_gone(x);
    exchange_unref(x);
}

void exchange_abandon(struct exchange *x)
{
    x->abandon.run = abandoned;
    exchange_ref(x);
    task_post(x->handler_queue, &x->abandon);
}

void http_server_stop(struct http_server *server)
{
    struct list untold;
    list_init(&untold);
    server->stopped = true;
    LIST_EACH(it, tmp, &server->calls) {
        list_remove(it);
        list_append(&untold, it);
    }
    while (!list_empty(&untold)) { /* on_gone may end any call */
        struct list *it = untold.next;
        list_remove(it);
        list_append(&server->calls, it);
        call_gone(container_of(it, struct exchange, link));
    }
}

bool http_call_admit(struct http_call *call, uint64_t account)
{
    struct exchange *x = exchange_of(call);
    ENSURE(account != 0);
    if (x->account)
        return true;
    if (!conn_counts_add(x->server->calls_by_account, account, HTTP_CALLS_PER_ACCOUNT_MAX))
        return false;
    AUTO_LOCK(&x->lock);
    x->account = account;
    return true;
}

int http_call_reserve(struct http_call *call, size_t bytes)
{
    struct exchange *x = exchange_of(call);
    ENSURE(!x->reservation.exchange);
    exchange_claim_restart(x, &x->reservation);
    return exchange_claim_take(&x->reservation, bytes);
}

/* read_bytes 0: waits for room in the stream. If the session has let go, `abandon` is on its way and runs the step. */
static void step_await(struct exchange *x, size_t read_bytes, http_step *then)
{
    ENSURE(!x->step);
    if (x->call.gone) {
        then(&x->call);
        return;
    }
    x->step = then;
    AUTO_LOCK(&x->lock);
    x->output.read_bytes = read_bytes;
    x->output.wants_room = read_bytes == 0;
    exchange_notify(x);
}

void http_call_read(struct http_call *call, size_t bytes, http_step *then)
{
    struct exchange *x = exchange_of(call);
    ENSURE(call->has_more_body && !x->is_streaming && bytes > 0);
    call->body = SLICE_LITERAL("");
    step_await(x, bytes, then);
}

struct slice http_call_header(const struct http_call *call, const char *name)
{
    return http_field_find(((const struct exchange *)(const void *)call)->fields, name);
}

void http_call_add_header(struct http_call *call, const char *name, const char *format, ...)
{
    char *value;
    va_list arguments;
    va_start(arguments, format);
    int n = vasprintf(&value, format, arguments);
    va_end(arguments);
    ENSURE(n >= 0);
    http_field_format(&exchange_of(call)->response_fields, name, slice_make(value, (size_t)n));
    mem_wipe(value, (size_t)n);
    free(value);
}

/* Adds the head in `part` if it has a status, then the data, then the end. False if the session has let go. */
static bool output_add(struct exchange *x, struct exchange_output part, const char *content_type, struct slice data)
{
    struct exchange_output *o = &x->output;
    AUTO_LOCK(&x->lock);
    bool is_wanted = exchange_notify(x); /* the session needs the lock to look */
    if (is_wanted && part.status) {
        o->status = part.status;
        o->framing = part.framing;
        o->length = part.length;
        o->content_type = content_type ? mem_strdup(content_type) : NULL;
        o->fields = x->response_fields;
        x->response_fields = (struct buf){0};
    }
    if (is_wanted)
        buf_append_slice(&o->data, data);
    o->is_complete = part.is_complete;
    o->is_aborted = part.is_aborted;
    return is_wanted;
}

void http_call_respond(struct http_call *call, int status, const char *content_type, struct slice body)
{
    struct exchange *x = exchange_of(call);
    ENSURE(!x->is_streaming && status >= 200);
    output_add(x, (struct exchange_output){.status = status, .is_complete = true}, content_type, body);
    call_end(x);
}

static void stream_begin(struct exchange *x, struct exchange_output head, const char *content_type)
{
    ENSURE(!x->is_streaming && !x->step && head.status >= 200);
    x->is_streaming = true;
    output_add(x, head, content_type, SLICE_LITERAL(""));
}

void http_call_stream_begin(struct http_call *call, int status, const char *content_type)
{
    const struct exchange_output head = {.status = status, .framing = EXCHANGE_STREAM};
    stream_begin(exchange_of(call), head, content_type);
}

void http_call_download_begin(struct http_call *call, int status, const char *content_type, uint64_t length)
{
    const struct exchange_output head = {.status = status, .framing = EXCHANGE_DOWNLOAD, .length = length};
    stream_begin(exchange_of(call), head, content_type);
}

bool http_call_stream_write(struct http_call *call, struct slice data)
{
    struct exchange *x = exchange_of(call);
    ENSURE(x->is_streaming);
    return !call->gone && output_add(x, (struct exchange_output){0}, NULL, data);
}

bool http_call_stream_event(struct http_call *call, const char *event, struct slice data)
{
    AUTO_SECRET text = {};
    http_event_format(&text, event, data);
    return http_call_stream_write(call, buf_slice(&text));
}

void http_call_stream_wait(struct http_call *call, http_step *then)
{
    ENSURE(exchange_of(call)->is_streaming);
    step_await(exchange_of(call), 0, then);
}

static void stream_finish(struct exchange *x, bool is_aborted)
{
    const struct exchange_output end = {
        .status = x->is_streaming ? 0 : 503, .is_complete = true, .is_aborted = is_aborted && x->is_streaming};
    output_add(x, end, NULL, SLICE_LITERAL(""));
    call_end(x);
}

void http_call_stream_end(struct http_call *call)
{
    stream_finish(exchange_of(call), false);
}

void http_call_abort(struct http_call *call)
{
    stream_finish(exchange_of(call), true);
}
