/* The owner's end of a tunnel: a connection whose bytes come in frames, and whose client the proxy describes. A mail session
 * begins with the check of the client's credential and ends if that fails, so the address alone permits nothing. */
#include "node/frontend/listener/internal.h"

#include "node/pairing/link.h"
#include "protocol/smtp/link.h"

const struct tunnel_protocol tunnel_protocols[LISTENER_PROTOCOLS] = {
    [LISTENER_IMAP] = {"proxy.imap", imap_handover_save, imap_handover_resume},
    [LISTENER_POP3] = {"proxy.pop3", NULL, pop3_handover_resume},
    [LISTENER_SUBMISSION] = {"proxy.submission", smtp_handover_save, smtp_handover_resume},
    [LISTENER_SIEVE] = {"proxy.sieve", NULL, managesieve_handover_resume},
    [LISTENER_WEB] = {"proxy.web", NULL, NULL},
};

bool session_is_tunneled(const struct session *s)
{
    return conn_of(s)->guest.is_tunneled;
}

void guest_signal(struct conn *c, enum tunnel_type type, size_t value)
{
    struct tunnel_header h = tunnel_header_make(type, value);
    if (!c->guest.has_ended)
        stream_write(c->stream, slice_make(h.bytes, sizeof h.bytes));
    c->guest.owes_answer = false;
}

void guest_write(struct conn *c, struct slice data)
{
    guest_signal(c, TUNNEL_DATA, data.n);
    if (!c->guest.has_ended)
        stream_write(c->stream, data);
}

void guest_end(struct conn *c)
{
    if (c->guest.has_ended)
        return;
    guest_signal(c, TUNNEL_END, 0);
    c->guest.has_ended = true;
    c->stalled = false;
    conn_limit(c, LINGER_MS);
    stream_resume(c->stream);
}

static void release(struct conn *c)
{
    guest_end(c);
    c->guest.is_released = true;
    conn_close(c, 0, c->session->closing ? "goodbye" : "closed by client");
}

void guest_tick(struct conn *c)
{
    if ((c->guest.owes_answer || c->stalled) && stream_queued(c->stream) == 0)
        guest_signal(c, TUNNEL_PING, 0);
}

static size_t open_read(struct conn *c, struct slice in)
{
    const struct tunnel_protocol *protocol = &tunnel_protocols[c->listener->config.protocol];
    struct session_peer client;
    struct handover login;
    struct reader r = {.in = in};
    uint8_t type = read_u8(&r);
    uint32_t length = read_u32(&r);
    struct slice payload = read_exact(&r, length);
    if (r.failed && length <= TUNNEL_OPEN_MAX)
        return 0;
    c->guest.has_client = true;
    if (type != TUNNEL_OPEN || !tunnel_open_read(payload, &client, &login)) {
        conn_close(c, 0, "malformed tunnel");
        return in.n;
    }
    c->opened_ms = c->taken_ms = (int64_t)uv_now(&c->worker->loop.uv);
    conn_begin_as(c, &client);
    if (c->state == CONN_SESSION && protocol->resume) {
        buf_clear(&c->session->out); /* the proxy has greeted the client */
        if (c->session->closing)
            conn_close(c, 0, "shutting down");
        else
            protocol->resume(c->session, &login);
    }
    return in.n - r.in.n;
}

static void header_read(struct conn *c, uint8_t type, uint32_t value)
{
    if (type == TUNNEL_DATA)
        c->guest.data_left = value;
    else if (type == TUNNEL_END)
        release(c);
    else if (type == TUNNEL_EOF)
        conn_input_ended(c);
    else if (type == TUNNEL_DRAIN && !c->ending_ms)
        conn_shutdown(c, value);
}

static size_t frame_read(struct conn *c, struct slice in)
{
    size_t header = c->guest.data_left ? 0 : TUNNEL_HEADER_SIZE;
    if (in.n < header)
        return 0;
    if (header)
        header_read(c, in.p[0], get_le32(in.p + 1));
    struct slice data = slice_first(slice_from(in, header), c->guest.data_left);
    size_t used = data.n && !c->guest.has_ended ? host_read(c, data) : data.n;
    c->guest.data_left -= (uint32_t)used;
    return header + used;
}

/* One frame in each turn of the loop, because each may take a time slice. */
size_t guest_read(struct conn *c, struct slice in)
{
    c->guest.owes_answer = true;
    size_t used = c->state == CONN_PROXY ? open_read(c, in) : frame_read(c, in);
    if (c->state == CONN_SESSION && used > 0 && used < in.n && !c->stalled)
        stream_resume(c->stream);
    return used;
}

void guest_accept(struct worker *w, struct listener *l, struct stream *stream)
{
    struct conn *c = conn_adopt(w, l, stream);
    if (!c) {
        stream_close(stream, 0);
        return;
    }
    c->guest.is_tunneled = true;
    stream_traffic(stream, &c->seen_in, &c->seen_out);
    stream_resume(stream);
}

static void accepted(void *arg, unsigned worker, uint64_t, struct stream *stream)
{
    struct listener *l = atomic_load((_Atomic(struct listener *) *)arg);
    if (l)
        guest_accept(workers_get(l->all->workers, worker), l, stream);
    else
        stream_close(stream, 0);
}

/* The limit per address does not apply: it carries the mail of many clients. */
static void mail_accepted(void *listener, unsigned worker, uint64_t cluster, struct stream *stream)
{
    struct listener *l = listener;
    struct conn *c = conn_adopt(workers_get(l->all->workers, worker), l, stream);
    if (!c) {
        stream_close(stream, 0);
        return;
    }
    if (!c->address[0]) /* from this node's own queue */
        snprintf(c->address, sizeof c->address, "127.0.0.1");
    c->mail_cluster = cluster;
    host_session_start(c);
}

void tunnels_serve(struct listeners *l, struct services *s)
{
    struct listener *mail = mem_alloc(sizeof *mail); /* without a socket: a node need not have an SMTP port */
    *mail = (struct listener){.all = l, .config = {.protocol = LISTENER_RELAY, .tls = LISTENER_TLS_NONE}};
    list_append(&l->all, &mail->link);
    pair_service_add(s, SMTP_LINK_SERVICE, mail_accepted, mail);
    l->services = s;
    for (unsigned i = 0; i < LISTENER_PROTOCOLS; i++)
        if (tunnel_protocols[i].service)
            pair_service_add(s, tunnel_protocols[i].service, accepted, (void *)&l->by_protocol[i]);
}
