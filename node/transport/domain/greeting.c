#include "node/transport/domain/greeting.h"

#include <stdio.h>

void greeting_cancel(struct greeting *g)
{
    if (g->stream)
        stream_close(g->stream, 0);
    g->stream = NULL;
}

static void finish(struct greeting *g, enum greeting_result result, struct slice text)
{
    text = slice_first(text, sizeof g->text - 1);
    for (size_t i = 0; i < text.n; i++)
        g->text[i] = (char)(text.p[i] >= ' ' && text.p[i] < 127 ? text.p[i] : '?');
    g->text[text.n] = 0;
    g->result = result;
    greeting_cancel(g);
    g->done(g);
}

static size_t on_read(void *arg, struct slice in)
{
    struct greeting *g = arg;
    struct slice line = slice_first(in, slice_find(in, '\n'));
    if (line.n == in.n && in.n < sizeof g->text)
        return 0;
    if (line.n && line.p[line.n - 1] == '\r')
        line.n--;
    if (slice_istarts(line, SLICE_LITERAL("220 ")))
        stream_write(g->stream, SLICE_LITERAL("QUIT\r\n"));
    finish(g, GREETING_READ, line);
    return in.n;
}

static void on_closed(void *arg, int status, const char *why)
{
    struct greeting *g = arg;
    int error = stream_connect_error(g->stream);
    if (g->connected || status == 0 || error == UV_ECONNRESET)
        finish(g, GREETING_CLOSED, slice_str(""));
    else if (error == UV_ECONNREFUSED || error == UV_EHOSTUNREACH)
        finish(g, GREETING_REFUSED, slice_str(why));
    else
        finish(g, GREETING_UNREACHABLE, slice_str(why));
}

static void on_connected(void *arg)
{
    ((struct greeting *)arg)->connected = true;
}

void greeting_expire(struct greeting *g)
{
    if (g->stream)
        finish(g, g->connected ? GREETING_SILENT : GREETING_UNREACHABLE, slice_str("timed out"));
}

void greeting_begin(struct greeting *g, uv_loop_t *loop, const char *address)
{
    static const struct stream_events events = {.read = on_read, .closed = on_closed};
    char target[80];
    snprintf(target, sizeof target, strchr(address, ':') ? "[%s]:25" : "%s:25", address);
    g->stream = stream_connect(loop, target, NULL, NULL, &events, g, on_connected);
}
