/* The handler's side of a request (call.h). Main thread, except where internal.h says otherwise. */
#include "node/http/internal.h"

#include <stdarg.h>
#include <stdio.h>

static struct exchange *exchange_of(struct http_call *call)
{
    return (struct exchange *)(void *)call;
}

static void call_end(struct exchange *x)
{
    ENSURE(!x->has_ended);
    x->has_ended = true;
    list_remove(&x->link);
    exchange_body_release(x);
    conn_counts_remove(x->server->calls_by_address, x->client);
    atomic_fetch_sub(&x->server->call_n, 1);
    exchange_unref(x);
}

static void call_gone(struct exchange *x)
{
    if (x->has_ended || x->call.gone)
        return;
    x->call.gone = true;
    if (x->call.on_gone)
        x->call.on_gone(&x->call);
}

static void dispatched(struct task *t)
{
    static const char stopping[] = "{\"type\":\"about:blank\",\"title\":\"Service Unavailable\",\"status\":503,"
                                   "\"detail\":\"this node is stopping\",\"code\":\"busy\"}";
    struct exchange *x = container_of(t, struct exchange, dispatch);
    list_append(&x->server->calls, &x->link);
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
    task_post(server->main, &x->dispatch);
    return 0;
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
    task_post(x->server->main, &x->abandon);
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

/* Adds to the output. status 0: the response has begun already. False if the session has let go. */
static bool output_add(struct exchange *x, int status, const char *content_type, struct slice data, bool is_complete)
{
    struct exchange_output *o = &x->output;
    pthread_mutex_lock(&x->lock);
    bool is_wanted = exchange_notify(x); /* the session needs the lock to look */
    if (is_wanted && status) {
        o->status = status;
        o->content_type = content_type ? mem_strdup(content_type) : NULL;
        o->fields = x->response_fields;
        x->response_fields = (struct buf){0};
    }
    if (is_wanted)
        buf_append_slice(&o->data, data);
    o->is_stream = x->is_streaming;
    o->is_complete = is_complete;
    pthread_mutex_unlock(&x->lock);
    return is_wanted;
}

void http_call_respond(struct http_call *call, int status, const char *content_type, struct slice body)
{
    struct exchange *x = exchange_of(call);
    ENSURE(!x->is_streaming && status >= 200);
    output_add(x, status, content_type, body, true);
    call_end(x);
}

void http_call_stream_begin(struct http_call *call, int status, const char *content_type)
{
    struct exchange *x = exchange_of(call);
    ENSURE(!x->is_streaming && status >= 200);
    x->is_streaming = true;
    output_add(x, status, content_type, SLICE_LITERAL(""), false);
}

bool http_call_stream_write(struct http_call *call, struct slice data)
{
    struct exchange *x = exchange_of(call);
    ENSURE(x->is_streaming);
    return !call->gone && output_add(x, 0, NULL, data, false);
}

bool http_call_stream_event(struct http_call *call, const char *event, struct slice data)
{
    struct buf text = {0};
    http_event_format(&text, event, data);
    bool is_sent = http_call_stream_write(call, buf_slice(&text));
    buf_wipe(&text);
    return is_sent;
}

void http_call_stream_end(struct http_call *call)
{
    struct exchange *x = exchange_of(call);
    output_add(x, x->is_streaming ? 0 : 503, NULL, SLICE_LITERAL(""), true);
    call_end(x);
}
