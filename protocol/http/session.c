#include "protocol/http/session.h"

#include "base/err.h"
#include "base/mem.h"

#include "protocol/cluster_tag.h"
#include "protocol/request_outcome.h"

#include <stdio.h>

enum {
    PIECE_MAX = 64 * 1024, /* bytes of a body that one input() takes */
    HUNG_UP_MS = 10000,    /* a client that has closed its side may still wait this long for a response */
};

enum state { STATE_IDLE, STATE_HEAD, STATE_BODY, STATE_WAITING, STATE_STREAMING, STATE_FLUSHING, STATE_CLOSING };

struct http_session {
    struct session base; /* first */
    struct http_session_options options;
    struct http_parser *parser;
    struct http_handler *handlers;
    struct http_handler *active; /* has the request */
    enum state state;
    int64_t deadline_ms; /* for the head, the body or an event stream during a drain; 0: none */
    int64_t since_ms;    /* WAITING: its start; STREAMING: the last write */
    uint64_t body_bytes;
    uint64_t download_left; /* bytes */
    bool is_download;       /* until the host has sent its last bytes, or the next request begins */
    bool is_chunked;        /* the stream */
    bool is_last;           /* the connection is closed after this response */
    bool is_draining;
    bool is_paused, owes_continue;
    bool is_event_stream;
    bool between_events; /* in an event stream, where a comment may go */
};

static const struct session_ops ops;

static int64_t now_ms(struct http_session *s)
{
    return s->base.host->now_ms(s->base.host);
}

static const struct http_request *request_of(const struct http_session *s)
{
    return http_parser_request(s->parser);
}

static void move(struct http_session *s, enum state state)
{
    s->state = state;
    s->deadline_ms = 0;
    s->base.blocked = state == STATE_WAITING || state == STATE_STREAMING || state == STATE_FLUSHING;
    s->base.closing = state == STATE_CLOSING;
}

static void wake(struct http_session *s)
{
    if (!s->base.closed)
        s->base.host->wake(s->base.host);
}

static void handler_abort(struct http_handler *h)
{
    if (h && h->ops->abort)
        h->ops->abort(h);
}

/* Closes the connection without completing the response. */
static void cut(struct http_session *s)
{
    struct http_handler *h = PTR_TAKE(s->active);
    move(s, STATE_CLOSING);
    handler_abort(h);
    wake(s);
}

/* ---- responses ---- */

static void head_write(struct http_session *s, const struct http_response *r, const char *framing)
{
    ENSURE(s->state == STATE_HEAD || s->state == STATE_BODY || s->state == STATE_WAITING);
    if (s->state != STATE_WAITING || !request_of(s)->keep_alive) /* the rest of the request would follow */
        s->is_last = true;
    if (r->status < 400 || (r->status >= 500 && r->status != 501 && r->status != 507)) /* 507: a quota */
        request_report_of_user(&s->base, r->status < 400 ? REQUEST_SERVED : REQUEST_FAILED);
    http_response_format(&s->base.out, r);
    if (http_field_find(request_of(s)->fields, CLUSTER_TAG_REQUEST_FIELD).n > 0)
        cluster_tag_field_write(&s->base);
    buf_printf(&s->base.out, "%sConnection: %s\r\n\r\n", framing, s->is_last ? "close" : "keep-alive");
}

static void response_end(struct http_session *s)
{
    s->active = NULL;
    if (s->is_download && (s->is_last || s->base.hung_up)) /* a host gives a closed connection only seconds to flush */
        move(s, STATE_FLUSHING);
    else
        move(s, s->is_last ? STATE_CLOSING : STATE_IDLE);
    http_parser_reset(s->parser);
    wake(s);
}

void http_respond(struct http_session *s, const struct http_response *r, struct slice body)
{
    char framing[48] = "";
    bool has_content = r->status != 204 && r->status != 304;
    if (has_content)
        snprintf(framing, sizeof framing, "Content-Length: %zu\r\n", body.n);
    head_write(s, r, framing);
    if (has_content && !request_of(s)->is_head)
        buf_append_slice(&s->base.out, body);
    response_end(s);
}

void http_respond_status(struct http_session *s, int status, struct slice fields)
{
    char text[64];
    snprintf(text, sizeof text, "%d %s\n", status, http_reason(status));
    http_respond(s, &(struct http_response){status, HTTP_TEXT_PLAIN, fields}, slice_str(text));
}

static const char *problem_code(int status)
{
    return err_name(status == 413 ? ERR_TOOBIG : status == 408 ? ERR_TIMEOUT : status >= 429 ? ERR_BUSY : ERR_INVALID);
}

void http_refuse(struct http_session *s, int status, const char *detail)
{
    struct http_response r = {.status = status, .content_type = HTTP_TEXT_PLAIN};
    const char *reason = http_reason(status);
    AUTO_BUF body = {};
    if (status == 405)
        r.fields = SLICE_LITERAL("Allow: GET, HEAD\r\n");
    else if (status == 429 || status == 503)
        r.fields = SLICE_LITERAL("Retry-After: 1\r\n");
    if (s->active && s->active->ops->uses_problem_json) {
        r.content_type = "application/problem+json";
        buf_printf(&body, "{\"type\":\"about:blank\",\"title\":\"%s\",\"status\":%d,\"detail\":\"%s\",\"code\":\"%s\"}",
                   reason, status, detail ? detail : reason, problem_code(status));
    } else {
        buf_printf(&body, "%d %s%s%s\n", status, reason, detail ? ": " : "", detail ? detail : "");
    }
    s->is_last = true;
    http_respond(s, &r, buf_slice(&body));
}

/* The session's own refusal, of which the handler must hear. */
static void reject(struct http_session *s, int status, const char *detail)
{
    struct http_handler *h = s->active;
    http_refuse(s, status, detail);
    handler_abort(h);
}

/* ---- streams ---- */

static bool stream_begin(struct http_session *s, const struct http_response *r, const char *framing)
{
    head_write(s, r, framing);
    if (request_of(s)->is_head) {
        struct http_handler *h = s->active;
        response_end(s);
        handler_abort(h);
        return false;
    }
    move(s, STATE_STREAMING);
    s->since_ms = now_ms(s);
    s->is_event_stream = !s->is_download && r->content_type &&
                         slice_istarts(slice_str(r->content_type), SLICE_LITERAL("text/event-stream"));
    s->between_events = s->is_event_stream;
    if (s->is_draining && s->is_event_stream)
        s->deadline_ms = s->since_ms + HTTP_STREAM_GRACE_MS;
    wake(s);
    return true;
}

bool http_stream_begin(struct http_session *s, const struct http_response *r)
{
    s->is_chunked = request_of(s)->is_http_1_1;
    s->is_last |= !s->is_chunked;
    return stream_begin(s, r, s->is_chunked ? "Transfer-Encoding: chunked\r\n" : "");
}

bool http_download_begin(struct http_session *s, const struct http_response *r, uint64_t length)
{
    char framing[48];
    snprintf(framing, sizeof framing, "Content-Length: %llu\r\n", (unsigned long long)length);
    s->is_chunked = false;
    s->is_download = !request_of(s)->is_head;
    s->download_left = length;
    return stream_begin(s, r, framing);
}

bool http_stream_write(struct http_session *s, struct slice data)
{
    struct buf *out = &s->base.out;
    ENSURE(s->state == STATE_STREAMING && (!s->is_download || data.n <= s->download_left));
    if (data.n == 0) /* an empty chunk would end the body */
        return true;
    if (buf_len(out) > HTTP_STREAM_BACKLOG_MAX) {
        buf_close(out);
        cut(s);
        return false;
    }
    if (s->is_download)
        s->download_left -= data.n;
    if (s->is_chunked)
        buf_printf(out, "%zx\r\n", data.n);
    buf_append_slice(out, data);
    if (s->is_chunked)
        buf_append_str(out, "\r\n");
    s->since_ms = now_ms(s);
    s->between_events = s->is_event_stream && data.n >= 2 && memcmp(data.p + data.n - 2, "\n\n", 2) == 0;
    wake(s);
    return true;
}

bool http_stream_has_room(const struct http_session *s)
{
    return buf_len(&s->base.out) < SESSION_OUT_LOW;
}

void http_stream_abort(struct http_session *s)
{
    s->active = NULL;
    buf_close(&s->base.out);
    cut(s);
}

void http_stream_end(struct http_session *s)
{
    ENSURE(s->state == STATE_STREAMING);
    if (s->is_download && s->download_left > 0) {
        http_stream_abort(s);
        return;
    }
    if (s->is_chunked)
        buf_append_str(&s->base.out, "0\r\n\r\n");
    response_end(s);
}

/* Between events the stream ends in good order, and the client reconnects. Any other body is visibly incomplete. */
static void stream_interrupt(struct http_session *s)
{
    if (s->between_events && s->is_chunked)
        buf_append_str(&s->base.out, "0\r\n\r\n");
    cut(s);
}

void http_session_tick(struct http_session *s, bool has_unsent)
{
    int64_t now = now_ms(s);
    bool is_flushed = !has_unsent && buf_len(&s->base.out) == 0;
    if (s->state == STATE_FLUSHING && is_flushed)
        cut(s);
    if (s->state == STATE_WAITING && s->base.hung_up && now - s->since_ms >= HUNG_UP_MS)
        cut(s);
    if (s->state == STATE_IDLE && is_flushed)
        s->is_download = false;
    if (s->state != STATE_STREAMING)
        return;
    if (s->deadline_ms && now >= s->deadline_ms)
        stream_interrupt(s);
    else if (s->base.hung_up && s->is_event_stream)
        cut(s);
    else if (s->between_events && now - s->since_ms >= HTTP_COMMENT_MS)
        http_stream_write(s, SLICE_LITERAL(": keep-alive\n\n"));
}

/* ---- requests ---- */

static void body_reject(struct http_session *s)
{
    char detail[80];
    snprintf(detail, sizeof detail, "the request body is larger than %llu bytes",
             (unsigned long long)s->active->body_max);
    reject(s, 413, detail);
}

void http_body_pause(struct http_session *s)
{
    if (s->state != STATE_BODY)
        return;
    s->is_paused = s->base.blocked = true;
    s->deadline_ms = 0;
}

void http_body_resume(struct http_session *s)
{
    if (s->state != STATE_BODY)
        return;
    s->is_paused = s->base.blocked = false;
    s->deadline_ms = now_ms(s) + HTTP_BODY_SLACK_MS;
    if (s->owes_continue)
        buf_append_str(&s->base.out, "HTTP/1.1 100 Continue\r\n\r\n");
    s->owes_continue = false;
    wake(s);
}

static void request_complete(struct http_session *s, struct slice body)
{
    if (body.n > 0)
        s->active->ops->body(s->active, body);
    if (s->state == STATE_WAITING)
        s->active->ops->end(s->active, request_of(s));
}

static void request_offer(struct http_session *s, struct http_handler *first, struct slice body)
{
    const struct http_request *r = request_of(s);
    s->is_paused = false;
    for (s->active = first; s->active; s->active = s->active->next) {
        s->active->body_max = 0;
        if (s->active->ops->begin(s->active, r))
            break;
    }
    if (s->state != STATE_BODY && s->state != STATE_WAITING)
        return; /* answered */
    if (!s->active)
        http_respond_status(s, 404, SLICE_LITERAL(""));
    else if (r->length > s->active->body_max || body.n > s->active->body_max)
        body_reject(s);
    else if (s->state == STATE_WAITING)
        request_complete(s, body);
    else if (!s->is_paused)
        http_body_resume(s);
}

void http_request_pass(struct http_session *s, struct slice body)
{
    request_offer(s, s->active->next, body);
}

static void request_begin(struct http_session *s)
{
    const struct http_request *r = request_of(s);
    bool has_body = r->is_chunked || r->length > 0;
    move(s, has_body ? STATE_BODY : STATE_WAITING);
    if (s->base.ops != &ops) {
        s->base.ops = &ops;
        session_logged_out(&s->base);
    }
    s->since_ms = now_ms(s);
    s->body_bytes = 0;
    s->owes_continue = r->expects_continue;
    request_offer(s, s->handlers, SLICE_LITERAL(""));
}

static size_t head_input(struct http_session *s, struct slice in)
{
    size_t used;
    if (s->deadline_ms == 0)
        s->deadline_ms = now_ms(s) + HTTP_HEAD_MS;
    s->state = STATE_HEAD;
    s->is_download = false;
    int result = http_parser_head(s->parser, in, &used);
    if (result == HTTP_PARSE_DONE)
        request_begin(s);
    else if (result != HTTP_PARSE_MORE)
        reject(s, result, NULL);
    return used;
}

/* Content earns time at HTTP_BODY_RATE, but a fast start does not pay for a stall later. */
static void body_deadline_extend(struct http_session *s, size_t bytes)
{
    int64_t earned = s->deadline_ms + (int64_t)bytes * 1000 / HTTP_BODY_RATE, most = now_ms(s) + HTTP_BODY_SLACK_MS;
    s->deadline_ms = earned < most ? earned : most;
}

static size_t body_input(struct http_session *s, struct slice in)
{
    struct buf piece = {0};
    size_t used;
    int result = http_parser_body(s->parser, slice_first(in, PIECE_MAX), &used, &piece);
    s->body_bytes += buf_len(&piece);
    body_deadline_extend(s, buf_len(&piece));
    if (s->body_bytes > s->active->body_max)
        body_reject(s);
    else if (result != HTTP_PARSE_MORE && result != HTTP_PARSE_DONE)
        reject(s, result, "malformed chunked encoding");
    else if (buf_len(&piece) > 0)
        s->active->ops->body(s->active, buf_slice(&piece));
    buf_wipe(&piece);
    if (result == HTTP_PARSE_DONE && s->state == STATE_BODY) {
        move(s, STATE_WAITING);
        s->since_ms = now_ms(s);
        s->active->ops->end(s->active, request_of(s));
    }
    return used;
}

/* ---- struct session_ops ---- */

static struct http_session *session_of(struct session *base)
{
    return (struct http_session *)(void *)base;
}

static void do_nothing(struct session *)
{
}

static void on_go_on(struct session *base)
{
    struct http_session *s = session_of(base);
    if (s->state == STATE_STREAMING && s->active->ops->drained && http_stream_has_room(s))
        s->active->ops->drained(s->active);
}

static void on_timed_out(struct session *base)
{
    struct http_session *s = session_of(base);
    if (s->state == STATE_HEAD || s->state == STATE_BODY)
        reject(s, 408, "the request was sent too slowly");
    else
        cut(s);
}

static bool is_overdue(struct http_session *s)
{
    return s->state != STATE_STREAMING && s->deadline_ms && now_ms(s) >= s->deadline_ms;
}

static size_t on_input(struct session *base, struct slice in)
{
    struct http_session *s = session_of(base);
    if (in.n == 0 || base->blocked || base->closing)
        return 0;
    if (s->state != STATE_IDLE && is_overdue(s)) {
        on_timed_out(base);
        return in.n;
    }
    return s->state == STATE_BODY ? body_input(s, in) : head_input(s, in);
}

static void on_shutdown(struct session *base)
{
    struct http_session *s = session_of(base);
    s->is_last = s->is_draining = true;
    if (s->state == STATE_IDLE)
        move(s, s->is_download ? STATE_FLUSHING : STATE_CLOSING);
    else if (s->state == STATE_STREAMING && s->is_event_stream)
        s->deadline_ms = now_ms(s) + HTTP_STREAM_GRACE_MS;
}

/* The host measures silence. Once a deadline has passed, the least of it is too much. */
static int64_t on_idle_timeout_ms(struct session *base)
{
    struct http_session *s = session_of(base);
    return is_overdue(s) ? 1 : s->is_download ? HTTP_DOWNLOAD_STALL_MS : s->options.idle_ms;
}

static void on_close(struct session *base)
{
    session_gone(base);
    cut(session_of(base));
}

static void on_free(struct session *base)
{
    struct http_session *s = session_of(base);
    while (s->handlers) {
        struct http_handler *h = s->handlers;
        s->handlers = h->next;
        if (h->ops->free)
            h->ops->free(h);
    }
    http_parser_free(&s->parser);
    buf_close(&base->out);
    mem_free(s);
}

/* tls_started: TLS is on from the first byte, or never. */
#define SESSION_OPS(name)                                                                                              \
    {                                                                                                                  \
        .protocol = (name), .input = on_input, .go_on = on_go_on, .tls_started = do_nothing,                           \
        .timed_out = on_timed_out, .shutdown = on_shutdown, .idle_timeout_ms = on_idle_timeout_ms, .close = on_close,  \
        .free = on_free                                                                                                \
    }
static const struct session_ops ops = SESSION_OPS("web"), jmap_ops = SESSION_OPS("jmap"), dav_ops = SESSION_OPS("dav");

struct http_session *http_session_new(struct session_host *host, struct backend *b, const struct session_peer *peer,
                                      const struct http_session_options *o)
{
    struct http_session *s = mem_zalloc(sizeof *s);
    session_init(&s->base, &ops, host, b, peer);
    s->options = *o;
    s->parser = http_parser_new(o->accepts_bare_lf);
    s->deadline_ms = now_ms(s) + HTTP_HEAD_MS;
    return s;
}

void http_session_add(struct http_session *s, struct http_handler *h)
{
    struct http_handler **last = &s->handlers;
    while (*last)
        last = &(*last)->next;
    *last = h;
    h->session = s;
    h->next = NULL;
}

struct session *http_session_base(struct http_session *s)
{
    return &s->base;
}

struct http_session *http_session_of(struct session *s)
{
    return s->ops->input == on_input ? session_of(s) : NULL;
}

void http_session_retire(struct http_session *s)
{
    s->is_last = true;
}

void http_session_login(struct http_session *s, const char *protocol, uint64_t account, const char *address,
                        const struct login_proof *proof)
{
    s->base.ops = strcmp(protocol, dav_ops.protocol) == 0 ? &dav_ops : &jmap_ops;
    s->base.client.account = account;
    s->base.proof = *proof;
    snprintf(s->base.user, sizeof s->base.user, "%s", address);
}
