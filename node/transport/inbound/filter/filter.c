#include "node/transport/inbound/filter/filter.h"

#include "base/clock.h"

enum { TICK_MS = 250 };

struct filter {
    struct fetch_client *http;
    char *address;
    struct breaker breaker;
    uv_timer_t tick;
    struct list calls;
    bool cut;
    struct filter_call probe;
    bool probing;
    int64_t probed_ms;
    bool is_tested;                              /* readiness depends on its probes */
    struct counter *answered, *failed, *skipped; /* NULL: nobody counts */
    struct histogram *seconds;
};

bool filter_is_silent(const struct filter *f)
{
    return atomic_load(&f->breaker.silent);
}

struct breaker *filter_breaker(struct filter *f)
{
    return &f->breaker;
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
    fetch_cancel(&c->fetch);
    bytes_unref(&c->piece);
    if (!c->reading)
        call_done(c);
}

/* ---- the message ---- */

static size_t message_read(struct fetch *fetch, uint8_t *out, size_t n)
{
    struct filter_call *c = container_of(fetch, struct filter_call, fetch);
    struct slice part = slice_first(c->unsent, n);
    if (part.n)
        memcpy(out, part.p, part.n);
    c->unsent = slice_from(c->unsent, part.n);
    if (c->unsent.n == 0 && c->left > 0 && !c->reading) {
        bytes_unref(&c->piece);
        c->reading = true;
        c->next(c);
    }
    return part.n;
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
    c->piece = bytes_ref(octets);
    c->unsent = bytes_slice(octets);
    fetch_resume(&c->fetch);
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

/* ---- the request ---- */

static void response_write(struct fetch *fetch, struct slice piece)
{
    filter_response_feed(&container_of(fetch, struct filter_call, fetch)->response, piece);
}

static void fetched(struct fetch *fetch, const struct fetch_response *r, const char *why)
{
    struct filter_call *c = container_of(fetch, struct filter_call, fetch);
    (void)why;
    if (!r) /* The message causes ERR_TOOBIG: the response lists its links. */
        call_end(c, fetch->error == ERR_INVALID ? ERR_UNAVAILABLE : fetch->error);
    else if (c->ping && c->mail.header.n == 0)
        call_end(c, 0);
    else if (c->mail.question == FILTER_CHECK)
        call_end(c, filter_answer_read(&c->response, &c->answer));
    else
        call_end(c, filter_learnt_read(r->status));
}

/* The configuration tolerates an IPv6 address without brackets, but a URL does not. */
static void url_write(const char *address, const char *path, struct buf *out)
{
    const char *port = strrchr(address, ':');
    if (address[0] != '[' && port != strchr(address, ':'))
        buf_printf(out, "http://[%.*s]%s%s", (int)(port - address), address, port, path);
    else
        buf_printf(out, "http://%s%s", address, path);
    buf_append_byte(out, 0);
}

static void call_begin(struct filter *f, struct filter_call *c)
{
    static const char *const paths[] = {
        [FILTER_CHECK] = "/checkv2", [FILTER_LEARN_SPAM] = "/learnspam", [FILTER_LEARN_HAM] = "/learnham"};
    AUTO_BUF url = {}, headers = {};
    c->filter = f;
    c->begun_ms = clock_steady_ms();
    c->unsent = c->mail.header;
    list_append(&f->calls, &c->link);
    const bool has_mail = !c->ping || c->mail.header.n > 0;
    url_write(f->address, has_mail ? paths[c->mail.question] : "/ping", &url);
    if (has_mail && c->mail.question == FILTER_CHECK)
        filter_envelope_write(&c->mail, &headers);
    buf_append_byte(&headers, 0);
    c->fetch = (struct fetch){.url = (const char *)buf_slice(&url).p,
                              .type = has_mail ? "message/rfc822" : NULL,
                              .headers = (const char *)buf_slice(&headers).p,
                              .ms = FILTER_MS,
                              .body_max = FILTER_ANSWER_MAX,
                              .any_status = c->mail.question != FILTER_CHECK,
                              .read = message_read,
                              .read_n = c->mail.header.n + c->mail.body_n,
                              .write = response_write,
                              .done = fetched};
    fetch_begin(&c->fetch, f->http);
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

#define PROBE_HEADER "From: <postmaster@mail.invalid>\r\nSubject: Does this filter work?\r\n\r\n"
static const char gtube_message[] =
    PROBE_HEADER "XJS*C4JDBQADN1.NSBN3*2IDNEN*GTUBE-STANDARD-ANTI-UBE-TEST-EMAIL*C.34X\r\n";

static void probed(struct filter_call *c)
{
    if (c->mail.header.p == (const uint8_t *)gtube_message)
        breaker_pattern_note(&c->filter->breaker, c->status, c->answer.advice != FILTER_TAKE);
    filter_answer_close(&c->answer);
    c->filter->probing = false;
}

/* A node that has left service gets no mail that would show whether a filter that answers pings can also scan again. */
static void probe(struct filter *f)
{
    const bool has_pattern = f->breaker.gets_pattern && clock_steady_ms() >= f->breaker.pattern_due_ms;
    f->probing = true;
    f->is_tested |= f->breaker.wants_probe;
    f->breaker.wants_probe = false;
    f->probed_ms = clock_steady_ms();
    f->probe = (struct filter_call){.ping = true, .done = probed};
    if (has_pattern || (f->is_tested && f->breaker.failures > 0)) {
        f->probe.mail = filter_probe_mail();
        f->probe.mail.sender = "";
        f->probe.mail.header = slice_str(has_pattern ? gtube_message : PROBE_HEADER);
    }
    call_begin(f, &f->probe);
}

static void tick(uv_timer_t *t)
{
    struct filter *f = t->data;
    int64_t now = clock_steady_ms();
    if (breaker_wants_probe(&f->breaker) && !f->probing && !f->cut && now - f->probed_ms >= PROBE_MS)
        probe(f);
}

void filter_cut(struct filter *f)
{
    f->cut = true;
    LIST_EACH(it, next, &f->calls)
        call_end(container_of(it, struct filter_call, link), ERR_CANCELED);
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
    f->http = fetch_client_new(&loop->uv);
    f->address = mem_strdup(address);
    f->breaker = (struct breaker){.address = f->address, .hint = hint};
    list_init(&f->calls);
    loop_timer_init(&loop->uv, &f->tick, f);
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
    struct filter *f = PTR_TAKE(*fp);
    if (!f)
        return;
    fetch_client_free(&f->http);
    uv_close((uv_handle_t *)&f->tick, tick_closed);
}
