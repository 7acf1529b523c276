/* Hosts a session (protocol/session.h): feeds it, carries its output, starts TLS, closes. */
#include "node/frontend/listener/internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/spin_guard.h"
#include "node/frontend/listener/compress.h"
#include "node/frontend/tls/tls_mark.h"
#include "protocol/backend_delivery.h"
#include "protocol/cluster_tag.h"
#include "protocol/smtp/link.h"

#include <stdio.h>

enum { OUT_KEEP = 1024, READ_SLACK = 16 * 1024 };

static void wake(struct session_host *h)
{
    struct conn *c = (struct conn *)h;
    worker_ready(c->worker, &c->ready);
}

bool session_is_hosted(const struct session *s)
{
    return s->host->wake == wake;
}

static void released(struct session_host *h)
{
    struct conn *c = (struct conn *)h;
    c->released = true;
    worker_ready(c->worker, &c->ready);
}

static int64_t now_ms(struct session_host *h)
{
    return workers_now_ms(((struct conn *)h)->worker->all);
}

static void turn_begin(struct conn *c)
{
    spin_guard_step();
    c->worker->turn_ends_us = clock_steady_us() + TURN_US;
}

/* Also true in a completion, soon after the last turn of anybody: what it leads to waits for a turn of its own. */
static bool turn_over(struct session_host *h)
{
    return clock_steady_us() >= ((struct conn *)h)->worker->turn_ends_us;
}

static void peer_tls(struct session_peer *p, SSL *ssl)
{
    p->tls = true;
    p->tls_available = false;
    snprintf(p->tls_version, sizeof p->tls_version, "%s", SSL_get_version(ssl));
    snprintf(p->tls_cipher, sizeof p->tls_cipher, "%s", SSL_get_cipher_name(ssl));
}

static struct session *session_make(enum listener_protocol p, struct session_host *h, struct backend *b,
                                    const struct session_peer *peer, const struct session_limits *limits)
{
    switch (p) {
    case LISTENER_IMAP:
        return imap_session_new(h, b, peer, limits);
    case LISTENER_POP3:
        return pop3_session_new(h, b, peer, limits);
    case LISTENER_RELAY:
        return smtp_session_new(h, b, peer, limits, SMTP_RELAY);
    case LISTENER_SUBMISSION:
        return smtp_session_new(h, b, peer, limits, SMTP_SUBMISSION);
    case LISTENER_SIEVE:
        return managesieve_session_new(h, b, peer, limits);
    case LISTENER_WEB:
        return web_session_new(h, b, peer);
    default:
        return smtp_session_new(h, b, peer, limits, SMTP_LMTP);
    }
}

void host_session_announce(const struct conn *c, const struct session_peer *peer)
{
    enum listener_protocol p = c->listener->config.protocol;
    counter_add(c->all->total[p], 1);
    log_event(LOG_INFO, "session opened", LOG_S("session", peer->id), LOG_S("protocol", listener_protocol_name(p)),
              LOG_S("client", peer->address), LOG_U("port", peer->port),
              LOG_S("tls", peer->tls ? peer->tls_version : "none"));
}

void host_session_start(struct conn *c)
{
    const struct listeners_options *o = &c->all->options;
    struct session_peer peer = {.port = c->port, .tls_available = c->listener->config.tls == LISTENER_TLS_STARTTLS};
    snprintf(peer.address, sizeof peer.address, "%s", c->address);
    if (stream_ssl(c->stream))
        peer_tls(&peer, stream_ssl(c->stream));
    c->marked =
        c->is_own || (peer.tls && o->is_probe_mark && o->is_probe_mark(o->arg, tls_mark_get(stream_ssl(c->stream))));
    host_session_start_as(c, &peer);
}

void host_session_start_as(struct conn *c, const struct session_peer *client)
{
    struct listeners *l = c->all;
    const struct listener_config *config = &c->listener->config;
    const struct session_limits *limits = atomic_load(&l->limits);
    struct session_peer peer = *client;
    snprintf(peer.local_name, sizeof peer.local_name, "%s", l->host_name);
    snprintf(peer.id, sizeof peer.id, "%08x-%llx", l->boot, (unsigned long long)atomic_fetch_add(&l->next_id, 1));
    if (!c->marked)
        host_session_announce(c, &peer);
    c->host = (struct session_host){.wake = wake, .released = released, .now_ms = now_ms, .turn_over = turn_over};
    c->state = CONN_SESSION;
    c->limit_ms = 0;
    c->active_ms = (int64_t)uv_now(&c->worker->loop.uv);
    if (c->mail_cluster)
        c->session = smtp_link_session_new(&c->host, c->worker->backend, &peer, limits, c->mail_cluster);
    else if (config->protocol == LISTENER_WEB && l->options.web_session_new)
        c->session = l->options.web_session_new(l->options.web_arg, config, c->worker, &c->host, &peer);
    else
        c->session = (l->options.session_new ? l->options.session_new : session_make)(
            config->protocol, &c->host, c->worker->backend, &peer, limits);
    if (!c->mail_cluster && config->protocol != LISTENER_SIEVE && config->protocol != LISTENER_LMTP)
        cluster_tag_greet(c->session);
    if (conn_quorum_check(c))
        return;
    /* A line that is just within its limit must fit whole. */
    if (limits->line_max + READ_SLACK > STREAM_READ_MAX)
        stream_read_max_set(c->stream, limits->line_max + READ_SLACK);
    if (c->ending_ms)
        c->session->ops->shutdown(c->session);
    worker_ready(c->worker, &c->ready);
}

static bool takes_input(const struct conn *c)
{
    const struct session *s = c->session;
    return c->state == CONN_SESSION && !c->held_ms && !s->blocked && !s->starttls && !s->compress && !s->closing &&
           buf_len(&s->out) < SESSION_OUT_HIGH;
}

static void go_on(struct conn *c)
{
    struct session *s = c->session;
    int64_t begun = clock_thread_us();
    s->more = false;
    s->ops->go_on(s);
    s->client.used_us += (uint64_t)(clock_thread_us() - begun);
}

/* Whoever tries out which recipients there are waits for each answer, in however many sessions he asks. */
static void probes_check(struct conn *c)
{
    struct session *s = c->session;
    if (!s->probes)
        return;
    int64_t wait = s->backend->delivery->probes_delay_ms(s->backend, slice_str(c->address), s->probes);
    s->probes = 0;
    if (wait <= 0)
        return;
    log_event(LOG_INFO, "recipients tried out", LOG_S("session", s->peer.id), LOG_S("client", c->address),
              LOG_I("wait_ms", wait));
    c->held_ms = c->active_ms + (wait < HELD_MS_MAX ? wait : HELD_MS_MAX);
}

void host_release(struct conn *c)
{
    c->held_ms = 0;
    c->active_ms = (int64_t)uv_now(&c->worker->loop.uv);
    host_pump(c);
}

void host_write(struct conn *c, struct slice text)
{
    struct worker *w = c->worker;
    c->unflushed += text.n;
    if (c->unpacker && !w->packer)
        w->packer = packer_new();
    if (c->unpacker)
        text = packer_pack(w->packer, text);
    if (c->guest.is_tunneled)
        guest_write(c, text);
    else
        stream_write(c->stream, text);
}

static void events_count(struct conn *c)
{
    struct session *s = c->session;
    for (unsigned i = 0; s->eventful && i < SESSION_EVENTS; i++) {
        if (s->events[i] > 0 &&
            s->client.account != PROBE_ACCOUNT) /* a protocol has counters for its own kinds alone */
            counter_add(c->all->events[c->listener->config.protocol][i], s->events[i]);
        s->events[i] = 0;
    }
    s->eventful = false;
}

static bool can_carry(const struct conn *c)
{
    return !c->held_ms && buf_len(&c->session->out) > 0 && stream_queued(c->stream) < STREAM_OUT_LOW;
}

/* Output moves on as far as the client takes it. Packing takes time, so it is done in portions, and turns. */
static void carry(struct conn *c)
{
    struct session *s = c->session;
    events_count(c);
    probes_check(c);
    for (bool first = true; can_carry(c) && (first || !c->unpacker || !turn_over(&c->host)); first = false) {
        bool held = buf_len(&s->out) >= SESSION_OUT_LOW;
        struct slice portion = slice_first(buf_slice(&s->out), c->unpacker ? PACK_MAX : SIZE_MAX);
        host_write(c, portion);
        buf_consume(&s->out, portion.n);
        if (buf_len(&s->out) == 0 && s->out.cap > OUT_KEEP)
            buf_close(&s->out); /* an idle session keeps no buffer */
        if (held && buf_len(&s->out) < SESSION_OUT_LOW && !s->closing)
            go_on(c);
    }
    if (c->tunnel)
        tunnel_pump(c->tunnel);
}

static void start_tls(struct conn *c)
{
    if (!c->all->options.tls || stream_ssl(c->stream)) {
        conn_close(c, CUT_LINGER_MS, "cannot start TLS");
        return;
    }
    c->state = CONN_STARTTLS;
    conn_limit(c, HANDSHAKE_MS);
    SSL_CTX *ctx = conn_tls_context(c);
    int rc = stream_tls_accept(c->stream, ctx);
    SSL_CTX_free(ctx);
    if (rc < 0)
        conn_close(c, 0, err_text(rc));
}

static void start_compress(struct conn *c)
{
    c->session->compress = false;
    if (!c->unpacker)
        c->unpacker = unpacker_new();
}

/* With the output gone: what the session asked for. */
static void settle(struct conn *c)
{
    struct session *s = c->session;
    if (c->state != CONN_SESSION || c->held_ms || buf_len(&s->out) > 0)
        return;
    if (c->relays_eof && c->tunnel && c->eof && !c->has_unread) {
        c->relays_eof = false;
        tunnel_signal(c->tunnel, TUNNEL_EOF, 0);
    }
    if (s->compress)
        start_compress(c);
    bool is_finished = c->eof && !s->blocked && s->pending == 0 && !c->stalled;
    if (s->starttls)
        start_tls(c);
    else if (c->guest.has_logged_in && !c->ending_ms && !c->timed_out && (s->closing || is_finished))
        guest_end(c);
    else if ((!s->closing && !is_finished) || transfer_delays_close(c))
        return;
    else if (s->closing)
        conn_close(c, atomic_load(&c->all->draining) ? DRAIN_LINGER_MS : LINGER_MS,
                   c->timed_out ? "timed out" : "goodbye");
    else
        conn_close(c, LINGER_MS, "closed by client");
}

/* What its turn was too short for: work, output to be packed, or input that it could take. */
static void rest_later(struct conn *c)
{
    if (c->state == CONN_SESSION && (c->session->more || can_carry(c) || (c->stalled && takes_input(c))))
        worker_later(c->worker, &c->ready);
}

static size_t feed(struct conn *c, struct slice in)
{
    size_t used = 0, n = 1;
    while (takes_input(c) && used < in.n && n > 0 && (used == 0 || !turn_over(&c->host))) {
        n = c->session->ops->input(c->session, slice_from(in, used));
        ENSURE(n <= in.n - used);
        used += n;
        carry(c);
    }
    c->stalled = used < in.n && (n > 0 || !takes_input(c));
    return used;
}

/* While the session leaves something of what was unpacked, the stream must have something left, too, or it offers nothing
 * again: an octet that was taken already. */
static size_t feed_packed(struct conn *c, struct slice in)
{
    size_t used = c->kept_back;
    c->kept_back = false;
    size_t taken;
    int64_t n;
    do {
        n = unpacker_read(c->unpacker, slice_from(in, used));
        if (n < 0) {
            conn_close(c, 0, "malformed compression");
            return in.n;
        }
        used += (size_t)n;
        taken = feed(c, unpacker_portion(c->unpacker));
        unpacker_take(c->unpacker, taken);
    } while (!c->stalled && (n > 0 || taken > 0));
    if (!c->stalled)
        return used;
    c->kept_back = used == in.n;
    return used - c->kept_back;
}

size_t host_read(struct conn *c, struct slice in)
{
    if (c->state != CONN_SESSION)
        return 0;
    c->active_ms = (int64_t)uv_now(&c->worker->loop.uv);
    CRASH_SCOPE;
    session_enter(c->session);
    turn_begin(c);
    size_t used = c->unpacker ? feed_packed(c, in) : feed(c, in);
    if (c->state != CONN_SESSION)
        return used;
    c->has_unread = used < in.n;
    stream_stall(c->stream, c->stalled);
    settle(c);
    rest_later(c);
    return used;
}

void host_pump(struct conn *c)
{
    if (conn_login_check(c))
        return;
    CRASH_SCOPE;
    session_enter(c->session);
    turn_begin(c);
    if (c->session->more)
        go_on(c);
    carry(c);
    if (c->stalled && takes_input(c)) {
        c->stalled = false;
        stream_resume(c->stream); /* offers what was left */
        if (c->eof)
            return; /* and settles then */
    }
    settle(c);
    rest_later(c);
}

void host_tls_ready(struct conn *c)
{
    if (c->state == CONN_TLS) {
        conn_watch(c, true);
        host_session_start(c);
        return;
    }
    struct session *s = c->session;
    c->state = CONN_SESSION;
    c->stalled = false;
    s->starttls = false;
    peer_tls(&s->peer, stream_ssl(c->stream));
    s->ops->tls_started(s);
    if (c->ending_ms)
        s->ops->shutdown(s);
    host_pump(c);
}
