/* Tells a transfer from an idle or stalled connection by the bytes that it moves, in any protocol. On the connection's worker. */
#include "node/frontend/listener/internal.h"

enum {
    STEP_BYTES = 16 * 1024,
    STEP_MS = 10000, /* socket buffers and load balancers pass a slow download on in bursts */
};

static int64_t now_ms(const struct conn *c)
{
    return (int64_t)uv_now(&c->worker->loop.uv);
}

bool transfer_is_active(const struct conn *c)
{
    return c->state == CONN_SESSION && now_ms(c) < c->transfer.stalls_ms;
}

bool transfer_is_download(const struct conn *c)
{
    return c->transfer.has_lagged && transfer_is_active(c);
}

void transfer_track(struct conn *c)
{
    struct conn_transfer *t = &c->transfer;
    uint64_t in;
    uint64_t out;
    stream_traffic(c->stream, &in, &out);
    out += stream_queued(c->stream);
    /* Spares idle connections the system call. */
    uint64_t acked = in + out < t->moved + STEP_BYTES ? out : stream_acked(c->stream);
    t->lags = out >= acked + STEP_BYTES;
    bool has_moved = in + acked >= t->moved + STEP_BYTES;
    bool awaits_commit = c->ending_ms && c->session->blocked && c->session->pending > 0 && !t->lags;
    if (has_moved)
        t->moved = in + acked;
    if (has_moved || (t->lags && !t->has_lagged) || (awaits_commit && transfer_is_active(c)))
        t->stalls_ms = now_ms(c) + STEP_MS;
    t->has_lagged = t->lags || transfer_is_download(c);
}

bool transfer_delays_close(struct conn *c)
{
    transfer_track(c);
    c->transfer.is_closing = transfer_is_download(c) && (!c->eof || c->transfer.lags);
    if (c->transfer.is_closing)
        stream_end_output(c->stream);
    return c->transfer.is_closing;
}
