/* HTTP sessions. */
#include "protocol/http/session.h"
#include "tests/cost/cost.h"
#include "tests/unit/protocol/support_client.h"

static bool on_begin(struct http_handler *h, const struct http_request *r)
{
    (void)r;
    h->body_max = UINT64_MAX;
    return true;
}

static void on_body(struct http_handler *h, struct slice piece)
{
    (void)h;
    (void)piece;
}

static void on_end(struct http_handler *h, const struct http_request *r)
{
    http_respond(h->session, &(struct http_response){.status = 200}, http_field_find(r->fields, "Cookie"));
}

static void run(struct slice in, size_t step)
{
    static const struct http_handler_ops ops = {.begin = on_begin, .body = on_body, .end = on_end};
    struct http_handler handler = {.ops = &ops};
    struct client c;
    client_init(&c);
    c.step = step;
    struct http_session *s = http_session_new(&c.host, NULL, &c.peer, &(struct http_session_options){.idle_ms = 1000});
    http_session_add(s, &handler);
    client_attach(&c, http_session_base(s));
    cost_begin();
    client_send(&c, in.p, in.n);
    client_close(&c);
}

static void at_once(struct slice in, unsigned n)
{
    (void)n;
    run(in, 0);
}

static void in_portions(struct slice in, unsigned n)
{
    (void)n;
    run(in, 7);
}

static void as_event(struct slice in, unsigned n)
{
    struct buf out = {0};
    (void)n;
    http_event_format(&out, "lines", in);
    buf_close(&out);
}

SHAPE_REPEAT(pipelined, "", "GET / HTTP/1.1\r\nHost: x\r\n\r\n", "")
SHAPE_REPEAT(fields, "GET / HTTP/1.1\r\nHost: x\r\n", "a:\r\n", "\r\n")
SHAPE_REPEAT(chunks, "POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n", "1\r\nx\r\n", "0\r\n\r\n")
SHAPE_REPEAT(lines, "", "x\r", "")

const struct shape shapes_http[] = {
    {"HTTP: pipelined requests", 250, 8000, pipelined, at_once},
    {"HTTP: header fields", 125, 2000, fields, in_portions},
    {"HTTP: chunks of one byte", 1000, 32000, chunks, in_portions},
    {"HTTP: lines of an event", 1000, 32000, lines, as_event},
    {0},
};
