/* Any bytes as what an HTTP client sends. The handler sees the same requests however the bytes are split and whenever it pauses
 * or responds. Each request ends exactly once, within its limits, and is harmless to compare and to log. */
#include "protocol/http/session.h"
#include "tests/fuzz/fuzz.h"

enum { BODY_MAX = 1000 };

struct connection {
    struct session_host host; /* first */
    struct http_handler handler;
    struct fuzz_dice dice;
    struct buf request;  /* the present one */
    struct buf complete; /* all that have ended */
    size_t body_bytes;
    bool has_request, is_paused, owes_response;
};

static struct connection *connection_of(struct http_handler *h)
{
    return (struct connection *)(void *)((char *)h - offsetof(struct connection, handler));
}

static void on_wake(struct session_host *h)
{
    (void)h;
}

static int64_t on_now(struct session_host *h)
{
    (void)h;
    return 1700000000000;
}

static void pause_sometimes(struct connection *c)
{
    c->is_paused = fuzz_roll(&c->dice, 3) == 0;
    if (c->is_paused)
        http_body_pause(c->handler.session);
}

static bool on_begin(struct http_handler *h, const struct http_request *r)
{
    struct connection *c = connection_of(h);
    ENSURE(!c->has_request && r->path.n > 0 && r->path.p[0] == '/' && !(r->is_chunked && r->has_length));
    for (size_t i = 0; i < r->path.n; i++)
        ENSURE(r->path.p[i] > ' ' && r->path.p[i] < 127 && r->path.p[i] != '?');
    ENSURE(slice_find(r->fields, '\r') == r->fields.n && slice_find(r->fields, '\n') == r->fields.n);
    buf_clear(&c->request);
    buf_append_str(&c->request, r->method);
    buf_append_slice(&c->request, r->path);
    buf_append_slice(&c->request, r->query);
    buf_append_slice(&c->request, r->fields);
    c->has_request = true;
    c->body_bytes = 0;
    h->body_max = BODY_MAX;
    pause_sometimes(c);
    return true;
}

static void on_body(struct http_handler *h, struct slice piece)
{
    struct connection *c = connection_of(h);
    c->body_bytes += piece.n;
    ENSURE(c->has_request && !c->is_paused && piece.n > 0 && c->body_bytes <= BODY_MAX);
    buf_append_slice(&c->request, piece);
    pause_sometimes(c);
}

static void respond(struct connection *c)
{
    struct http_session *s = c->handler.session;
    const struct http_response response = {.status = 200, .content_type = "text/event-stream"};
    c->owes_response = false;
    if (buf_len(&c->request) % 2) /* not by the dice: a stream can end the connection */
        http_respond(s, &response, buf_slice(&c->request));
    else if (http_stream_begin(s, &response) && http_stream_write(s, buf_slice(&c->request)))
        http_stream_end(s);
    c->has_request = false;
}

static void on_end(struct http_handler *h, const struct http_request *r)
{
    struct connection *c = connection_of(h);
    ENSURE(c->has_request && !c->owes_response && (r->is_chunked || c->body_bytes == r->length));
    buf_put_bytes(&c->complete, buf_slice(&c->request));
    c->is_paused = false;
    c->owes_response = true;
    if (fuzz_roll(&c->dice, 2))
        respond(c);
}

static void on_abort(struct http_handler *h)
{
    struct connection *c = connection_of(h);
    ENSURE(c->has_request);
    c->has_request = c->is_paused = c->owes_response = false;
}

/* Returns the complete requests. */
static struct buf run(struct slice in, struct fuzz_dice dice, uint32_t step, bool accepts_bare_lf)
{
    static const struct http_handler_ops ops = {.begin = on_begin, .body = on_body, .end = on_end, .abort = on_abort};
    struct connection c = {.host = {.wake = on_wake, .now_ms = on_now}, .handler.ops = &ops, .dice = dice};
    const struct http_session_options options = {.idle_ms = 1000, .accepts_bare_lf = accepts_bare_lf};
    struct http_session *http = http_session_new(&c.host, NULL, &(struct session_peer){0}, &options);
    struct session *s = http_session_base(http);
    http_session_add(http, &c.handler);
    while (in.n > 0 && !s->closing) {
        ENSURE(s->blocked == (c.is_paused || c.owes_response));
        if (c.owes_response) {
            respond(&c);
        } else if (c.is_paused) {
            c.is_paused = false;
            http_body_resume(http);
        } else {
            struct slice piece = slice_first(in, step ? 1 + fuzz_roll(&c.dice, step) : in.n);
            size_t used = s->ops->input(s, piece);
            ENSURE(used > 0 && used <= piece.n);
            in = slice_from(in, used);
        }
        buf_clear(&s->out);
    }
    s->ops->close(s);
    ENSURE(!c.has_request);
    s->ops->free(s);
    buf_close(&c.request);
    return c.complete;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct slice in = slice_make(data, n);
    struct fuzz_dice dice = fuzz_dice_take(&in);
    bool accepts_bare_lf = fuzz_roll(&dice, 2);
    uint32_t step = 1 + fuzz_roll(&dice, 40);
    struct buf whole = run(in, dice, 0, accepts_bare_lf), split = run(in, dice, step, accepts_bare_lf);
    ENSURE(slice_eq(buf_slice(&whole), buf_slice(&split)));
    buf_close(&whole);
    buf_close(&split);
    return 0;
}
