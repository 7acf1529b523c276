#include "node/transport/inbound/filter/milter.h"

#include "base/clock.h"
#include "base/err.h"
#include "io/stream.h"
#include "protocol/mime/text.h"

#include <stdio.h>

enum { TICK_MS = 250, QUIT_MS = 1000 };

struct milter {
    struct loop *loop;
    char *address;
    struct breaker breaker;
    uv_timer_t tick;
    struct list calls;
    struct milter_call probe;
    int64_t probed_ms;
    struct buf probe_header;
    unsigned doubts; /* messages in a row that had no answer, since it was last probed */
    bool probing, cut;
};

/* ---- the end ---- */

/* Anybody may send a message that it chokes on, and that must not switch it off for all others: no answer to mail counts only
 * when it has none to ours, either. */
static void note(struct milter *m, struct milter_call *c)
{
    if (c->status && !c->probe) {
        m->doubts += !c->doubted;
        return;
    }
    for (; c->status && m->doubts > 1; m->doubts--)
        breaker_note(&m->breaker, c->status);
    m->doubts = c->status != 0; /* shown another one, until there is an answer, or it is silent */
    breaker_note(&m->breaker, c->status);
}

static void call_done(struct milter_call *c)
{
    list_remove(&c->link);
    buf_close(&c->in);
    bytes_unref(&c->piece);
    if (c->status != ERR_CANCELED)
        note(c->milter, c);
    else
        c->status = ERR_UNAVAILABLE;
    if (c->gone)
        *c->gone = true;
    c->done(c);
}

/* As with rspamd: whoever reads a piece of the body may not find the call gone. */
static void call_end(struct milter_call *c, int status)
{
    if (c->ended)
        return;
    c->ended = true;
    c->status = status;
    if (c->stream) {
        AUTO_BUF quit = {};
        milter_quit_write(&quit);
        stream_write(c->stream, buf_slice(&quit));
        stream_close(c->stream, status ? 0 : QUIT_MS);
    }
    c->stream = NULL;
    if (!c->reading)
        call_done(c);
}

static void decide(struct milter_call *c, const struct milter_answer *a)
{
    if (a->advice > c->advice) /* what was put into quarantine stays there */
        c->advice = a->advice;
    const char *words = a->words;
    c->unreplaced = c->replaces && c->unfit && c->advice == FILTER_TAKE;
    if (c->unreplaced) { /* the milter may have meant to remove something harmful */
        c->advice = FILTER_JUNK;
        words = c->new_body ? "cannot apply its changes to the message"
                            : "cannot replace the body of a message with binary parts, send them as base64";
    }
    snprintf(c->words, sizeof c->words, "%s", words);
    c->changes = c->unfit ? 0 : c->changes;
    bool has_failed = c->milter->breaker.gets_pattern && c->advice == FILTER_DEFER;
    if (c->has_pattern)
        breaker_pattern_note(&c->milter->breaker, has_failed ? ERR_UNAVAILABLE : 0, c->advice != FILTER_TAKE);
    call_end(c, has_failed || (c->has_pattern && c->advice == FILTER_TAKE) ? ERR_UNAVAILABLE : 0);
}

/* ---- what it is told ---- */

static void text_put(struct buf *b, const char *text)
{
    buf_append(b, text, strlen(text) + 1);
}

static void pair_put(struct buf *b, const char *name, const char *value)
{
    if (!value || !value[0])
        return;
    text_put(b, name);
    text_put(b, value);
}

static void path_put(struct buf *b, struct slice address)
{
    buf_append_byte(b, '<');
    buf_append_slice(b, address);
    buf_append_str(b, ">");
    buf_append_byte(b, 0);
}

/* A name, the kind of address, its port (not known), and the address. */
static void connect_put(const struct milter_call *c, struct buf *b)
{
    const struct filter_mail *m = &c->mail;
    char name[80];
    snprintf(name, sizeof name, "[%.70s]", m->client);
    text_put(b, m->client_name[0] ? m->client_name : name);
    buf_append_byte(b, strchr(m->client, ':') ? '6' : '4');
    buf_append(b, "\0", 2);
    text_put(b, m->client);
}

/* Lines of a folded field are parted by LF here. What is longer than a packet is cut, and the rest of the message is checked. */
static void field_put(const struct header_field *f, struct buf *b)
{
    buf_append_slice(b, slice_first(f->name, MILTER_DATA_MAX - 2));
    buf_append_byte(b, 0);
    for (size_t i = 0; i < f->value.n && buf_len(b) < MILTER_DATA_MAX - 1; i++)
        if (f->value.p[i] != '\r')
            buf_append_byte(b, f->value.p[i] ? f->value.p[i] : '?');
    buf_append_byte(b, 0);
}

static void macros_put(const struct milter_call *c, struct buf *b)
{
    const struct filter_mail *m = &c->mail;
    char address[400];
    if (c->stage == MILTER_CONNECT) {
        snprintf(address, sizeof address, "%.255s [%.70s]", m->client_name[0] ? m->client_name : "unknown", m->client);
        pair_put(b, "j", c->host);
        pair_put(b, "_", address);
        pair_put(b, "{client_addr}", m->client);
        pair_put(b, "{client_name}", m->client_name);
        return;
    }
    pair_put(b, "i", m->id);
    if (c->stage == MILTER_MAIL) {
        pair_put(b, "{mail_addr}", m->sender);
        pair_put(b, "{auth_authen}", m->user);
    } else if (c->stage == MILTER_RCPT) {
        struct slice r = m->recipients[c->at];
        snprintf(address, sizeof address, "%.*s", (int)r.n, (const char *)r.p);
        pair_put(b, "{rcpt_addr}", address);
    }
}

/* The body's next octets, from the piece that is here. */
static struct slice chunk_take(struct milter_call *c)
{
    struct slice chunk = slice_first(slice_from(bytes_slice(c->piece), c->piece_at), MILTER_DATA_MAX);
    c->piece_at += chunk.n;
    return chunk;
}

static void data_put(struct milter_call *c, struct buf *b)
{
    struct header_field f;
    switch (c->stage) {
    case MILTER_CONNECT:
        connect_put(c, b);
        break;
    case MILTER_HELO:
        text_put(b, c->mail.helo);
        break;
    case MILTER_MAIL:
        path_put(b, slice_str(c->mail.sender));
        break;
    case MILTER_RCPT:
        path_put(b, c->mail.recipients[c->at]);
        break;
    case MILTER_HEADER:
        (void)header_next(buf_slice(c->header), &c->header_at, &f);
        field_put(&f, b);
        break;
    case MILTER_BODY:
        buf_append_slice(b, chunk_take(c));
        break;
    default:
        break;
    }
}

static bool has_macros(enum milter_stage s)
{
    return s != MILTER_HELO && s != MILTER_HEADER && s != MILTER_BODY;
}

/* ---- step by step ---- */

/* Nothing of this stage is left to be told. */
static bool is_told(const struct milter_call *c)
{
    struct header_field f;
    size_t at = c->header_at;
    switch (c->stage) {
    case MILTER_RCPT:
        return c->at == c->mail.recipient_n || c->at == FILTER_RECIPIENTS_MAX;
    case MILTER_HEADER:
        return !header_next(buf_slice(c->header), &at, &f);
    case MILTER_BODY:
        return c->left == 0 && (!c->piece || c->piece_at == c->piece->n);
    default:
        return c->at > 0;
    }
}

static void stage_next(struct milter_call *c)
{
    c->stage++;
    c->at = 0;
}

/* True: the piece that is told next is here. */
static bool piece_ready(struct milter_call *c)
{
    if (c->stage != MILTER_BODY || (c->piece && c->piece_at < c->piece->n))
        return true;
    bytes_unref(&c->piece);
    c->reading = true;
    c->next(c);
    return false;
}

static int64_t patience_ms(const struct milter_call *c)
{
    return c->stage == MILTER_END && !c->probe ? MILTER_END_MS + (int64_t)(c->mail.body_n >> 20) * 1000 : MILTER_MS;
}

static void tell(struct milter_call *c)
{
    AUTO_BUF data = {}, out = {};
    if (has_macros(c->stage)) {
        macros_put(c, &data);
        milter_macros_write(&out, c->stage, buf_slice(&data));
        buf_clear(&data);
    }
    data_put(c, &data);
    milter_stage_write(&out, c->stage, buf_slice(&data));
    stream_write(c->stream, buf_slice(&out));
    c->at++;
    c->waits = c->stage == MILTER_END || milter_is_answered(&c->options, c->stage);
    c->until_ms = clock_steady_ms() + patience_ms(c);
}

/* Until an answer, or a piece of the body, is due. */
static void go_on(struct milter_call *c)
{
    while (!c->ended && !c->waits && !c->reading && stream_queued(c->stream) < STREAM_OUT_LOW) {
        if (is_told(c) || !milter_is_wanted(&c->options, c->stage))
            stage_next(c);
        else if (piece_ready(c))
            tell(c);
    }
}

void milter_piece(struct milter_call *c, struct bytes *octets)
{
    c->reading = false;
    if (c->ended) {
        bytes_unref(&octets);
        call_done(c);
        return;
    }
    if (!octets || octets->n == 0 || octets->n > c->left) {
        bytes_unref(&octets);
        call_end(c, ERR_CANCELED); /* the message itself has failed */
        return;
    }
    c->left -= octets->n;
    c->piece = octets;
    c->piece_at = 0;
    go_on(c);
}

/* ---- its answers ---- */

static void negotiated(struct milter_call *c, const struct milter_packet *p)
{
    int r = milter_options_read(p, &c->options);
    if (r) {
        call_end(c, r);
        return;
    }
    c->waits = false;
    stage_next(c);
    go_on(c);
}

/* Who sends a message chooses what there is to change in it, and must not escape the decision by that. */
static void change(struct milter_call *c, const struct milter_packet *p)
{
    if (c->stage != MILTER_END)
        call_end(c, ERR_PROTOCOL);
    else if (!c->unfit && (++c->changes > MILTER_CHANGES_MAX || milter_header_change(p, c->header)))
        c->unfit = true;
}

static void body_replace(struct milter_call *c, struct slice part)
{
    if (c->stage != MILTER_END) {
        call_end(c, ERR_PROTOCOL);
        return;
    }
    c->replaces = true;
    c->unfit = c->unfit || !c->new_body;
    if (!c->unfit)
        c->new_body(c, part);
}

static void answered(struct milter_call *c, const struct milter_packet *p)
{
    struct milter_answer a;
    if (c->stage == MILTER_NEGOTIATE) {
        negotiated(c, p);
        return;
    }
    if (!c->waits || milter_answer_read(p, &a)) {
        call_end(c, ERR_PROTOCOL);
        return;
    }
    c->until_ms = clock_steady_ms() + patience_ms(c);
    switch (a.wish) {
    case MILTER_WAIT:
        break;
    case MILTER_CHANGE:
        change(c, p);
        break;
    case MILTER_NEW_BODY:
        body_replace(c, p->data);
        break;
    case MILTER_JUNK:
        c->advice = FILTER_JUNK;
        break;
    case MILTER_DECIDED:
        decide(c, &a);
        break;
    case MILTER_SKIP:
    case MILTER_GO_ON:
        c->waits = false;
        if (c->stage == MILTER_END) {
            decide(c, &a);
            break;
        }
        if (a.wish == MILTER_SKIP)
            stage_next(c);
        go_on(c);
        break;
    }
}

static size_t came(void *arg, struct slice octets)
{
    struct milter_call *c = arg;
    struct milter_packet p;
    bool gone = false;
    int r = 0;
    buf_append_slice(&c->in, octets);
    c->gone = &gone; /* with an answer the call may be */
    for (struct slice in = buf_slice(&c->in); (r = milter_packet_take(&in, &p)) == 1; in = buf_slice(&c->in)) {
        answered(c, &p);
        if (gone || c->ended)
            break;
        buf_consume(&c->in, buf_len(&c->in) - in.n);
    }
    if (r < 0)
        call_end(c, r);
    if (!gone)
        c->gone = NULL;
    return octets.n;
}

static void closed(void *arg, int status, const char *why)
{
    (void)status, (void)why;
    call_end(arg, ERR_UNAVAILABLE);
}

static void drained(void *arg)
{
    go_on(arg);
}

static void connected(void *arg)
{
    struct milter_call *c = arg;
    AUTO_BUF out = {};
    milter_negotiate_write(&out);
    stream_write(c->stream, buf_slice(&out));
    c->waits = true;
}

static const struct stream_events events = {.read = came, .drained = drained, .closed = closed};

static void call_begin(struct milter *m, struct milter_call *c)
{
    c->milter = m;
    c->begun_ms = clock_steady_ms();
    c->until_ms = c->begun_ms + MILTER_MS;
    c->waits = true;
    list_append(&m->calls, &c->link);
    c->stream = stream_connect(&m->loop->uv, m->address, NULL, NULL, &events, c, connected);
}

void milter_ask(struct milter *m, struct milter_call *c)
{
    c->left = c->mail.body_n;
    if (m->breaker.silent || m->cut) {
        c->status = ERR_UNAVAILABLE;
        c->done(c);
        return;
    }
    call_begin(m, c);
}

struct breaker *milter_breaker(struct milter *m)
{
    return &m->breaker;
}

bool milter_is_silent(const struct milter *m)
{
    return atomic_load(&m->breaker.silent);
}

/* ---- time, and life ---- */

static void probed(struct milter_call *c)
{
    c->milter->probing = false;
}

static void probe(struct milter *m)
{
    static const char eicar[] = MILTER_EICAR_BASE64,
                      plain[] = "This is a probe, sent because the filter did not respond to an earlier message.\r\n";
    const bool has_pattern = m->breaker.gets_pattern;
    m->probing = true;
    m->breaker.wants_probe = false;
    m->probed_ms = clock_steady_ms();
    buf_set(&m->probe_header, slice_str(MILTER_PROBE_HEADER));
    buf_append_str(&m->probe_header, has_pattern ? "MIME-Version: 1.0\r\nContent-Type: application/octet-stream\r\n"
                                                   "Content-Transfer-Encoding: base64\r\n\r\n"
                                                 : "\r\n");
    m->probe = (struct milter_call){.mail = filter_probe_mail(),
                                    .host = "mail.invalid",
                                    .header = &m->probe_header,
                                    .piece = bytes_copy(slice_str(has_pattern ? eicar : plain)),
                                    .has_pattern = has_pattern,
                                    .probe = true,
                                    .done = probed};
    call_begin(m, &m->probe);
}

/* Late, though it has more time still: worth a probe. */
static void doubt(struct milter *m, struct milter_call *c, int64_t now)
{
    if (c->probe || c->doubted || !c->waits || c->until_ms - now > patience_ms(c) - MILTER_MS)
        return;
    c->doubted = true;
    m->doubts++;
}

static void tick(uv_timer_t *t)
{
    struct milter *m = t->data;
    int64_t now = clock_steady_ms();
    LIST_EACH_OF(struct milter_call, c, &m->calls, link) {
        doubt(m, c, now);
        if (now >= c->until_ms || now - c->begun_ms >= MILTER_MOST_MS || (m->breaker.silent && !c->probe))
            call_end(c, ERR_TIMEOUT); /* nobody waits for one that is silent */
    }
    if ((breaker_wants_probe(&m->breaker) || m->doubts) && !m->probing && !m->cut && now - m->probed_ms >= PROBE_MS)
        probe(m);
}

void milter_cut(struct milter *m)
{
    m->cut = true;
    LIST_EACH(it, next, &m->calls)
        call_end(container_of(it, struct milter_call, link), ERR_CANCELED);
}

struct milter *milter_new(struct loop *loop, const char *address)
{
    struct milter *m = mem_zalloc(sizeof *m);
    m->loop = loop;
    m->address = mem_strdup(address);
    m->breaker =
        (struct breaker){.address = m->address,
                         .hint = "mail is deferred, unless filter.spam_milters names this milter; see: mailctl status"};
    list_init(&m->calls);
    loop_timer_init(&loop->uv, &m->tick, m);
    uv_timer_start(&m->tick, tick, TICK_MS, TICK_MS);
    return m;
}

static void tick_closed(uv_handle_t *h)
{
    struct milter *m = h->data;
    buf_close(&m->probe_header);
    mem_free(m->address);
    mem_free(m);
}

void milter_free(struct milter **mp)
{
    struct milter *m = PTR_TAKE(*mp);
    if (m)
        uv_close((uv_handle_t *)&m->tick, tick_closed);
}
