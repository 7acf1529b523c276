/* The proxy's end of a tunnel. */
#include "node/frontend/listener/internal.h"

#include "base/log.h"
#include "node/frontend/listener/tunnel_pool.h"
#include "node/pairing/routes.h"

enum {
    PING_MS = 2000,
    AWAITED_SILENCE_MS = 10000,
    SESSION_SILENCE_MS = 30000,
    UNANSWERED_MAX = 1024, /* tunnels to one cluster */
    RESERVED_SHARE = 8,    /* one in so many connections is kept from tunnels */
};

struct tunnel {
    struct conn *conn;
    struct tunnel_link link;
    const struct tunnel_events *events; /* NULL: closed during an event */
    void *arg;
    struct pair_dial *dial;
    struct buf early; /* output until there is a stream */
    int64_t silent_since_ms;
    bool is_answered, is_awaited, has_written;
    bool is_reading, is_stalled, has_eof;
    bool is_reusable;   /* the owner's node has served a login, and nothing has failed */
    int64_t expires_ms; /* 0: never */
};

static int64_t now_ms(const struct tunnel *t)
{
    return (int64_t)uv_now(&t->conn->worker->loop.uv);
}

static void fail(struct tunnel *t, const char *why)
{
    t->is_reusable = false;
    counter_add(t->conn->all->tunnels_failed, 1);
    log_event(LOG_INFO, "proxying failed", LOG_S("session", t->conn->session->peer.id),
              LOG_S("client", t->conn->address), LOG_S("why", why));
    tunnel_abort(t);
}

void tunnel_abort(struct tunnel *t)
{
    t->events->ended(t->arg, TUNNEL_LOST);
}

static void answered(struct tunnel *t)
{
    if (!t->is_answered)
        conn_counts_remove(t->conn->all->unanswered, t->link.cluster);
    t->is_answered = true;
}

/* Returns the bytes used; 0: more are needed, or the client must first take its output. */
static size_t frame_read(struct tunnel *t, struct slice in)
{
    if (t->link.data_left) {
        t->is_stalled = buf_len(&t->conn->session->out) >= SESSION_OUT_LOW;
        if (t->is_stalled)
            return 0;
        in = slice_first(in, t->link.data_left);
        t->link.data_left -= (uint32_t)in.n;
        t->events->data(t->arg, in);
        return in.n;
    }
    if (in.n < TUNNEL_HEADER_SIZE)
        return 0;
    uint32_t value = get_le32(in.p + 1);
    if (in.p[0] == TUNNEL_DATA) {
        t->link.data_left = value;
    } else if (in.p[0] == TUNNEL_REFUSED) {
        t->events->ended(t->arg, value < TUNNEL_ENDS ? (enum tunnel_end)value : TUNNEL_LOST);
    } else if (in.p[0] == TUNNEL_END) {
        t->link.has_ended = true;
        tunnel_abort(t);
    } else if (in.p[0] == TUNNEL_LOGIN) {
        t->is_reusable = true;
        conn_remote_login(t->conn);
        if (t->events->logged_in)
            t->events->logged_in(t->arg);
    }
    return TUNNEL_HEADER_SIZE;
}

static size_t on_read(void *arg, struct slice in)
{
    struct tunnel *t = arg;
    size_t used = 0;
    answered(t);
    t->silent_since_ms = now_ms(t);
    t->has_written = false;
    t->is_reading = true;
    for (size_t n = 1; n > 0 && used < in.n && t->events; used += n)
        n = frame_read(t, slice_from(in, used));
    t->is_reading = false;
    if (!t->events)
        mem_free(t);
    else if (t->has_eof && !t->is_stalled)
        tunnel_abort(t);
    return used;
}

static void on_drained(void *arg)
{
    struct tunnel *t = arg;
    if (t->events->drained)
        t->events->drained(t->arg);
}

static void on_closed(void *arg, int status, const char *why)
{
    struct tunnel *t = arg;
    t->has_eof = true;
    if (status != 0 || !t->is_answered)
        fail(t, why);
    else if (!t->is_stalled)
        tunnel_abort(t);
}

static void dialed(void *arg, int status, struct stream *stream, const char *why)
{
    static const struct stream_events events = {.read = on_read, .drained = on_drained, .closed = on_closed};
    struct tunnel *t = arg;
    t->dial = NULL;
    if (status != 0) {
        fail(t, why);
        return;
    }
    t->link.stream = stream;
    t->silent_since_ms = now_ms(t);
    stream_events_set(stream, &events, t);
    stream_write(stream, buf_slice(&t->early));
    buf_wipe(&t->early);
}

bool session_may_tunnel(const struct session *s)
{
    const struct conn *c = session_is_hosted(s) ? conn_of(s) : NULL;
    return c && c->all->services && (c->guest.is_tunneled || pair_any(c->all->services));
}

/* A tunnel counts as a connection, because it takes a file descriptor. */
static bool admit(struct listeners *l, uint64_t cluster)
{
    unsigned max = l->options.connections_max ? l->options.connections_max : UINT_MAX;
    unsigned share = max / RESERVED_SHARE + 1;
    if (atomic_load(&l->open) + share > max ||
        !conn_counts_add(l->unanswered, cluster, share < UNANSWERED_MAX ? share : UNANSWERED_MAX))
        return false;
    atomic_fetch_add(&l->open, 1);
    atomic_fetch_add(&l->tunnels, 1);
    return true;
}

struct tunnel *tunnel_open(struct session *s, uint64_t cluster, const struct handover *login,
                           const struct tunnel_events *events, void *arg)
{
    struct conn *c = conn_of(s);
    ENSURE(!c->tunnel && !c->guest.is_tunneled);
    if (!admit(c->all, cluster)) {
        counter_add(c->all->refused_total, 1);
        return NULL;
    }
    struct tunnel *t = c->tunnel = mem_alloc(sizeof *t);
    *t = (struct tunnel){.conn = c,
                         .link = {cluster, tunnel_protocols[c->listener->config.protocol].service,
                                  .dialed_ms = uv_now(&c->worker->loop.uv)},
                         .events = events,
                         .arg = arg,
                         .is_awaited = true};
    tunnel_open_write(&t->early, &s->peer, login);
    if (tunnel_pool_take(&t->link))
        dialed(t, 0, t->link.stream, NULL);
    else
        t->dial = pair_dial_start(c->all->services, &c->worker->loop, cluster, t->link.service, dialed, t);
    return t;
}

void tunnel_events_set(struct tunnel *t, const struct tunnel_events *events, void *arg)
{
    t->events = events;
    t->arg = arg;
}

static void send_bytes(struct tunnel *t, struct slice bytes)
{
    if (!t->has_written)
        t->silent_since_ms = now_ms(t);
    t->has_written = true;
    if (t->link.stream)
        stream_write(t->link.stream, bytes);
    else
        buf_append_slice(&t->early, bytes);
}

void tunnel_signal(struct tunnel *t, enum tunnel_type type, unsigned value)
{
    struct tunnel_header h = tunnel_header_make(type, value);
    send_bytes(t, slice_make(h.bytes, sizeof h.bytes));
}

bool tunnel_write(struct tunnel *t, struct slice data)
{
    tunnel_signal(t, TUNNEL_DATA, (unsigned)data.n);
    send_bytes(t, data);
    return (t->link.stream ? stream_queued(t->link.stream) : buf_len(&t->early)) < STREAM_OUT_LOW;
}

void tunnel_await(struct tunnel *t, bool on)
{
    t->is_awaited = on;
    t->expires_ms = 0;
}

void tunnel_expire(struct tunnel *t, int64_t ms)
{
    t->is_awaited = false;
    t->expires_ms = now_ms(t) + ms;
}

bool tunnel_is_connected(const struct tunnel *t)
{
    return t->link.stream != NULL;
}

void tunnel_pump(struct tunnel *t)
{
    if (t->is_stalled && buf_len(&t->conn->session->out) < SESSION_OUT_LOW)
        stream_resume(t->link.stream);
}

void tunnel_tick(struct tunnel *t)
{
    if (!t->link.stream || t->is_stalled)
        t->silent_since_ms = now_ms(t);
    int64_t silence = now_ms(t) - t->silent_since_ms;
    if (t->has_written && silence >= (t->is_awaited ? AWAITED_SILENCE_MS : SESSION_SILENCE_MS))
        fail(t, "the other cluster does not answer");
    else if (t->expires_ms && now_ms(t) >= t->expires_ms)
        tunnel_abort(t);
    else if (!t->has_written && t->is_awaited && silence >= PING_MS)
        tunnel_signal(t, TUNNEL_PING, 0);
}

void tunnel_close(struct tunnel **t)
{
    struct tunnel *closed = *t;
    if (!closed)
        return;
    struct conn *c = closed->conn;
    *t = c->tunnel = NULL;
    answered(closed);
    if (closed->dial)
        pair_dial_cancel(&closed->dial);
    if (closed->is_reusable && !closed->has_eof) {
        tunnel_signal(closed, TUNNEL_END, 0);
        tunnel_pool_put(&c->worker->loop.uv, &closed->link);
    } else if (closed->link.stream) {
        stream_close(closed->link.stream, 0);
    }
    buf_wipe(&closed->early);
    atomic_fetch_sub(&c->all->tunnels, 1);
    atomic_fetch_sub(&c->all->open, 1);
    closed->events = NULL;
    if (!closed->is_reading)
        mem_free(closed);
}
