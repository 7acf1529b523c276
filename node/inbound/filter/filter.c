#include "node/inbound/filter/filter.h"

#include "base/clock.h"
#include "io/stream.h"

enum { TICK_MS = 250 };

struct filter {
    struct loop *loop;
    char *address;
    struct breaker breaker;
    uv_timer_t tick;
    struct list calls;
    bool cut;
    struct filter_call probe;
    bool probing;
    int64_t probed_ms;
    struct counter *answered, *failed, *skipped; /* NULL: nobody counts */
    struct histogram *seconds;
};

bool filter_is_silent(const struct filter *f)
{
    return atomic_load(&f->breaker.silent);
}

static void count(struct filter *f, const struct filter_call *c, bool asked)
{
    if (c->ping || !f->answered)
        return;
    counter_add(c->status == 0 ? f->answered : asked ? f->failed : f->skipped, 1);
    histogram_observe(f->seconds, (double)(clock_steady_ms() - c->begun_ms) / 1000);
}

static void call_done(struct filter_call *c)
{
    struct filter *f = c->filter;
    bool asked = c->status != ERR_TOOBIG && c->status != ERR_CANCELED;
    list_remove(&c->link);
    filter_response_close(&c->response);
    if (c->ping && asked)
        breaker_pinged(&f->breaker, c->status);
    else if (asked)
        breaker_note(&f->breaker, c->status == ERR_DENIED ? 0 : c->status);
    else
        breaker_drop(&f->breaker);
    count(f, c, asked);
    if (c->status == ERR_CANCELED)
        c->status = ERR_UNAVAILABLE;
    c->done(c);
}

/* Once a piece is on its way it is waited for: whoever reads it may not find the call gone. */
static void call_end(struct filter_call *c, int status)
{
    if (c->ended)
        return;
    c->ended = true;
    c->status = status;
    if (c->stream)
        stream_close(c->stream, 0);
    c->stream = NULL;
    if (!c->reading)
        call_done(c);
}

/* ---- the message ---- */

static void body_go_on(struct filter_call *c)
{
    if (c->left == 0 || c->reading || stream_queued(c->stream) >= STREAM_OUT_LOW)
        return;
    c->reading = true;
    c->next(c);
}

static void piece_take(struct filter_call *c, struct bytes *octets)
{
    if (!octets || octets->n == 0 || octets->n > c->left) {
        call_end(c, ERR_CANCELED); /* the message itself has failed */
        return;
    }
    filter_parts_feed(&c->parts, bytes_slice(octets));
    if (c->parts.n > FILTER_PARTS_MAX) { /* it has not begun to read it yet */
        call_end(c, ERR_TOOBIG);
        return;
    }
    c->left -= octets->n;
    stream_write_bytes(c->stream, octets);
    body_go_on(c);
}

void filter_piece(struct filter_call *c, struct bytes *octets)
{
    c->reading = false;
    if (c->ended)
        call_done(c);
    else
        piece_take(c, octets);
    bytes_unref(&octets);
}

/* ---- the connection ---- */

static void connected(void *arg)
{
    struct filter_call *c = arg;
    struct buf head = {0};
    if (c->ping) {
        stream_write(c->stream, SLICE_LITERAL("GET /ping HTTP/1.0\r\n\r\n"));
        return;
    }
    filter_request_write(&c->mail, &head);
    buf_append_slice(&head, c->mail.header);
    stream_write(c->stream, buf_slice(&head));
    buf_close(&head);
    body_go_on(c);
}

static void drained(void *arg)
{
    body_go_on(arg);
}

/* 1: it is whole, and *status_r what came of it. */
static int answer_read(struct filter_call *c, struct slice in, bool ended, int *status_r)
{
    *status_r = 0;
    if (c->mail.question != FILTER_CHECK) {
        buf_append_slice(&c->response.head, in);
        return filter_learnt_read(buf_slice(&c->response.head), ended);
    }
    int r = filter_response_feed(&c->response, in, ended);
    if (r == 1 && !c->ping)
        *status_r = filter_answer_read(&c->response, &c->answer);
    return r;
}

static void answer_look(struct filter_call *c, struct slice in, bool ended)
{
    int status, r = answer_read(c, in, ended, &status);
    if (r != 0)
        call_end(c, r == 1 ? status : r);
}

static size_t came(void *arg, struct slice in)
{
    answer_look(arg, in, false);
    return in.n;
}

static void closed(void *arg, int status, const char *why)
{
    struct filter_call *c = arg;
    (void)why;
    if (status == 0)
        answer_look(c, (struct slice){0}, true);
    else
        call_end(c, ERR_UNAVAILABLE);
}

static const struct stream_events events = {.read = came, .drained = drained, .closed = closed};

static void call_begin(struct filter *f, struct filter_call *c)
{
    c->filter = f;
    c->begun_ms = clock_steady_ms();
    list_append(&f->calls, &c->link);
    c->stream = stream_connect(&f->loop->uv, f->address, NULL, NULL, &events, c, connected);
}

void filter_ask(struct filter *f, struct filter_call *c)
{
    c->filter = f;
    c->begun_ms = clock_steady_ms();
    c->left = c->mail.body_n;
    list_init(&c->link);
    if (c->mail.body_n > FILTER_MAIL_MAX || c->mail.header.n > FILTER_MAIL_MAX - c->mail.body_n) {
        call_end(c, ERR_TOOBIG);
        return;
    }
    filter_parts_feed(&c->parts, c->mail.header);
    if (f->cut || !breaker_admits(&f->breaker)) {
        if (f->failed)
            counter_add(f->failed, 1);
        c->status = ERR_UNAVAILABLE;
        c->done(c);
        return;
    }
    call_begin(f, c);
}

/* ---- time ---- */

static void probed(struct filter_call *c)
{
    c->filter->probing = false;
}

static void probe(struct filter *f)
{
    f->probing = true;
    f->probed_ms = clock_steady_ms();
    f->probe = (struct filter_call){.ping = true, .done = probed};
    call_begin(f, &f->probe);
}

static void cut_older(struct filter *f, int64_t begun_ms, int status)
{
    LIST_EACH(it, next, &f->calls) {
        struct filter_call *c = container_of(it, struct filter_call, link);
        if (c->begun_ms <= begun_ms)
            call_end(c, status);
    }
}

static void tick(uv_timer_t *t)
{
    struct filter *f = t->data;
    int64_t now = clock_steady_ms();
    cut_older(f, now - FILTER_MS, ERR_TIMEOUT);
    if (f->breaker.silent && !f->probing && !f->cut && now - f->probed_ms >= PROBE_MS)
        probe(f);
}

void filter_cut(struct filter *f)
{
    f->cut = true;
    cut_older(f, INT64_MAX, ERR_CANCELED);
}

/* ---- life ---- */

static void metrics_open(struct filter *f, struct metrics *m)
{
    static const char name[] = "merlion_filter_total";
    static const char help[] = "Messages for the spam filter, by whether it responded; skipped messages were too large";
    f->answered = metrics_counter(m, name, help, "answer=\"yes\"");
    f->failed = metrics_counter(m, name, help, "answer=\"no\"");
    f->skipped = metrics_counter(m, name, help, "answer=\"skipped\"");
    f->seconds =
        metrics_histogram(m, "merlion_filter_seconds", "Time the spam filter took to scan a message", "", NULL, 0);
}

struct filter *filter_new(struct loop *loop, const char *address, const char *hint, struct metrics *m)
{
    struct filter *f = mem_zalloc(sizeof *f);
    f->loop = loop;
    f->address = mem_strdup(address);
    f->breaker = (struct breaker){.address = f->address, .hint = hint};
    list_init(&f->calls);
    uv_timer_init(&loop->uv, &f->tick);
    f->tick.data = f;
    uv_timer_start(&f->tick, tick, TICK_MS, TICK_MS);
    if (m)
        metrics_open(f, m);
    return f;
}

static void tick_closed(uv_handle_t *h)
{
    struct filter *f = h->data;
    mem_free(f->address);
    mem_free(f);
}

void filter_free(struct filter **fp)
{
    struct filter *f = *fp;
    *fp = NULL;
    if (f)
        uv_close((uv_handle_t *)&f->tick, tick_closed);
}
