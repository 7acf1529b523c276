/* Carries a session's commands to a paired cluster, and collects the replies. The worker's thread. */
#include "node/transport/relay/mail_link.h"

#include "node/pairing/link.h"
#include "node/core/runtime/worker_backend.h"
#include "protocol/smtp/link.h"

#include <ctype.h>

enum { REPLIES_MAX = 2 << 20 /* bytes: LMTP has a reply for each recipient */, LINGER_MS = 1000 };

struct mail_link {
    struct pair_dial *dial;
    struct stream *stream; /* both NULL: it is broken */
    struct buf early;      /* output while it dials */
    struct buf in;
    unsigned replies; /* complete ones in `in` */
    struct backend_link_wait *op;
    uv_timer_t timer; /* ends the wait */
};

bool mail_link_is_broken(const struct mail_link *l)
{
    return !l->dial && !l->stream;
}

static void disconnect(struct mail_link *l, unsigned linger_ms)
{
    if (l->dial)
        pair_dial_cancel(&l->dial);
    if (l->stream)
        stream_close(l->stream, linger_ms);
    l->stream = NULL;
}

static bool has_room(const struct mail_link *l)
{
    return !l->stream || stream_queued(l->stream) < STREAM_OUT_LOW;
}

static void wait_end(uv_timer_t *timer)
{
    struct mail_link *l = timer->data;
    struct backend_link_wait *op = l->op;
    bool is_done = op->replies > 0 ? l->replies == op->replies : has_room(l);
    l->op = NULL;
    op->op.status = is_done ? 0 : ERR_UNAVAILABLE;
    if (is_done && op->replies > 0)
        buf_append_slice(&op->text, buf_slice(&l->in));
    else if (!is_done || l->replies > 0)
        disconnect(l, 0);
    buf_close(&l->in);
    l->replies = 0;
    op->op.done(&op->op);
}

static void progress(void *link)
{
    struct mail_link *l = link;
    if (l->op && (mail_link_is_broken(l) || (l->op->replies > 0 ? l->replies >= l->op->replies : has_room(l))))
        uv_timer_start(&l->timer, wait_end, 0, 0);
}

/* 421 answers no particular command. */
static bool is_reply_line(struct slice line)
{
    return line.n > 5 && isdigit(line.p[0]) && isdigit(line.p[1]) && isdigit(line.p[2]) &&
           !slice_istarts(line, SLICE_LITERAL("421"));
}

static size_t on_read(void *link, struct slice in)
{
    struct mail_link *l = link;
    struct slice rest = in;
    while (l->stream && slice_find(rest, '\n') < rest.n) {
        struct slice line = slice_first(rest, slice_find(rest, '\n') + 1);
        rest = slice_from(rest, line.n);
        if (is_reply_line(line) && buf_len(&l->in) < REPLIES_MAX) {
            buf_append_slice(&l->in, line);
            l->replies += line.p[3] != '-';
        } else {
            disconnect(l, 0);
        }
    }
    progress(l);
    return in.n - rest.n;
}

static void on_closed(void *link, int, const char *)
{
    disconnect(link, 0);
    progress(link);
}

static void dialed(void *link, int status, struct stream *stream, const char *)
{
    static const struct stream_events events = {.read = on_read, .drained = progress, .closed = on_closed};
    struct mail_link *l = link;
    l->dial = NULL;
    l->stream = stream;
    if (status == 0) {
        stream_events_set(stream, &events, l);
        stream_write(stream, buf_slice(&l->early));
        stream_resume(stream);
    }
    buf_close(&l->early);
    progress(l);
}

struct mail_link *mail_link_open(struct backend *b, uint64_t cluster)
{
    struct worker_backend *w = worker_of(b);
    struct mail_link *l = mem_zalloc(sizeof *l);
    loop_timer_init(&w->loop->uv, &l->timer, l);
    l->dial = pair_dial_start(w->services, w->loop, cluster, SMTP_LINK_SERVICE, dialed, l);
    return l;
}

bool mail_link_send(struct mail_link *l, struct slice bytes)
{
    if (l->stream)
        stream_write(l->stream, bytes);
    else if (l->dial)
        buf_append_slice(&l->early, bytes);
    return has_room(l);
}

void mail_link_wait(struct mail_link *l, struct backend_link_wait *op)
{
    l->op = op;
    uv_timer_start(&l->timer, wait_end, op->timeout_ms, 0);
    progress(l);
}

static void timer_closed(uv_handle_t *timer)
{
    struct mail_link *l = timer->data;
    if (l->op)
        wait_end(&l->timer);
    buf_close(&l->early);
    buf_close(&l->in);
    mem_free(l);
}

void mail_link_close(struct mail_link **link)
{
    struct mail_link *l = PTR_TAKE(*link);
    if (!l)
        return;
    disconnect(l, LINGER_MS);
    uv_close((uv_handle_t *)&l->timer, timer_closed);
}
