/* The session of a client that has logged in to another cluster: it copies bytes to and from the tunnel. The tunnel counts as a
 * pending operation, which leaves all timeouts to the owner. */
#include "node/frontend/listener/internal.h"

static size_t on_input(struct session *s, struct slice in)
{
    s->blocked = !tunnel_write(conn_of(s)->tunnel, in);
    return in.n;
}

static void on_shutdown(struct session *s)
{
    struct conn *c = conn_of(s);
    if (c->tunnel)
        tunnel_signal(c->tunnel, TUNNEL_DRAIN, c->quiet_ms);
}

static void do_nothing(struct session *)
{
}

static int64_t no_timeout(struct session *)
{
    return -1;
}

static bool never(struct session *)
{
    return false;
}

static void on_free(struct session *s)
{
    buf_close(&s->out);
    mem_free(s);
}

static void on_data(void *arg, struct slice data)
{
    struct session *s = arg;
    struct conn *c = conn_of(s);
    if (buf_len(&s->out) == 0 && stream_queued(c->stream) < STREAM_OUT_LOW)
        stream_write(c->stream, data);
    else
        buf_append_slice(&s->out, data); /* until the stream has drained */
}

static void on_drained(void *arg)
{
    struct session *s = arg;
    s->blocked = false;
    s->host->wake(s->host);
}

static void on_ended(void *arg, enum tunnel_end)
{
    struct session *s = arg;
    tunnel_close(&conn_of(s)->tunnel);
    s->closing = true;
    if (session_op_end(s))
        s->host->wake(s->host);
}

void relay_session_start(struct conn *c)
{
    static const struct tunnel_events events = {.data = on_data, .drained = on_drained, .ended = on_ended};
    static const struct session_ops ops = {.protocol = "proxy",
                                           .input = on_input,
                                           .go_on = do_nothing,
                                           .timed_out = do_nothing,
                                           .shutdown = on_shutdown,
                                           .idle_timeout_ms = no_timeout,
                                           .between_responses = never,
                                           .close = session_gone,
                                           .free = on_free};
    struct session *old = c->session;
    struct session *s = mem_zalloc(sizeof *s);
    session_init(s, &ops, &c->host, old->backend, &old->peer);
    buf_append_slice(&s->out, buf_slice(&old->out));
    s->pending = 1;
    old->ops->close(old);
    old->ops->free(old);
    c->session = s;
    c->relays_eof = true;
    tunnel_events_set(c->tunnel, &events, s);
    tunnel_await(c->tunnel, false);
    if (c->ending_ms)
        on_shutdown(s);
    s->host->wake(s->host);
}
