/* Connects to the first node of a paired cluster that completes a handshake. A dial belongs to the thread of its loop. */
#include "base/clock.h"
#include "node/pairing/internal.h"

enum { ATTEMPT_MIN_MS = 2000 };

struct pair_dial {
    struct pairing *pairing;
    struct loop *loop;
    struct dial_plan plan;
    unsigned at; /* the endpoint that is being tried */
    struct stream *stream;
    uv_timer_t timer;
    int status; /* if no attempt is left */
    struct err_detail why;
    pair_dial_done *done;
    void *arg;
};

static void attempt_start(struct pair_dial *d);

static void dial_free(uv_handle_t *timer)
{
    struct pair_dial *d = timer->data;
    mem_wipe(&d->plan.key, sizeof d->plan.key);
    mem_free(d);
}

void pair_dial_cancel(struct pair_dial **dial)
{
    struct pair_dial *d = PTR_TAKE(*dial);
    if (!d)
        return;
    if (d->stream)
        stream_close(d->stream, 0);
    uv_close((uv_handle_t *)&d->timer, dial_free);
}

static void finish(struct pair_dial *d, int status)
{
    uv_close((uv_handle_t *)&d->timer, dial_free);
    d->done(d->arg, status, d->stream, status ? d->why.text : "");
}

static void attempt_failed(void *arg, int status, const char *why)
{
    struct pair_dial *d = arg;
    const char *address = d->plan.endpoints[d->at++].address;
    /* A node that starts or lags rejects a valid pairing too, so that is no permanent error. */
    if (status == ERR_PROTOCOL)
        d->status = err_set(&d->why, d->plan.key.cluster ? ERR_UNAVAILABLE : ERR_DENIED,
                            "%s does not accept this pairing", address);
    else
        err_set(&d->why, 0, "%s: %s", address, why);
    pair_endpoint_report(d->pairing, d->plan.key.cluster, address, status ? status : ERR_CLOSED);
    stream_close(d->stream, 0);
    d->stream = NULL;
    attempt_start(d);
}

static void timer_fired(uv_timer_t *timer)
{
    struct pair_dial *d = timer->data;
    if (d->stream)
        attempt_failed(d, ERR_TIMEOUT, "no answer");
    else
        finish(d, d->status);
}

static void connected(void *arg)
{
    struct pair_dial *d = arg;
    pair_tls_connect(d->pairing, d->loop, d->stream, &d->plan.key, d->plan.service);
}

static void handshake_done(void *arg)
{
    struct pair_dial *d = arg;
    pair_endpoint_report(d->pairing, d->plan.key.cluster, d->plan.endpoints[d->at].address, 0);
    finish(d, 0);
}

int64_t pair_attempt_deadline(int64_t deadline_ms, unsigned endpoint_n)
{
    int64_t now_ms = clock_steady_ms(), left_ms = deadline_ms - now_ms;
    int64_t share_ms = (left_ms < PAIR_TIMEOUT_MS ? left_ms : PAIR_TIMEOUT_MS) / endpoint_n;
    if (share_ms < ATTEMPT_MIN_MS)
        share_ms = ATTEMPT_MIN_MS;
    return share_ms < left_ms ? now_ms + share_ms : deadline_ms;
}

static void attempt_start(struct pair_dial *d)
{
    static const struct stream_events events = {
        .read = pair_read_nothing, .tls_ready = handshake_done, .closed = attempt_failed};
    unsigned left_n = d->pairing->stopping ? 0 : d->plan.endpoint_n - d->at;
    int64_t wait_ms = left_n ? pair_attempt_deadline(d->plan.deadline_ms, left_n) - clock_steady_ms() : 0;
    if (wait_ms > 0)
        d->stream = stream_connect(&d->loop->uv, d->plan.endpoints[d->at].address, NULL, NULL, &events, d, connected);
    uv_timer_start(&d->timer, timer_fired, wait_ms > 0 ? (uint64_t)wait_ms : 0, 0);
}

struct pair_dial *pair_dial_plan(struct pairing *p, struct loop *loop, const struct dial_plan *plan,
                                 pair_dial_done *done, void *arg)
{
    struct pair_dial *d = mem_alloc(sizeof *d);
    *d = (struct pair_dial){.pairing = p, .loop = loop, .plan = *plan, .done = done, .arg = arg};
    d->status = err_set(&d->why, ERR_UNAVAILABLE, TEXT_SILENT);
    loop_timer_init(&loop->uv, &d->timer, d);
    attempt_start(d);
    return d;
}

struct pair_dial *pair_dial_start(struct services *s, struct loop *loop, uint64_t cluster, const char *service,
                                  pair_dial_done *done, void *arg)
{
    struct pairing *p = s->pairing;
    struct dial_plan plan = {.service = service, .deadline_ms = clock_steady_ms() + PAIR_TIMEOUT_MS};
    pthread_mutex_lock(&p->lock);
    struct peer *peer = pair_peer_of(p, cluster);
    bool is_paired = peer || p->stopping, is_too_old = peer && peer->is_too_old;
    if (peer && !is_too_old && !pair_peer_is_silent(peer)) {
        plan.key = pair_key_of(peer);
        plan.endpoint_n = pair_endpoints_order(peer, plan.endpoints);
    }
    pthread_mutex_unlock(&p->lock);
    struct pair_dial *d = pair_dial_plan(p, loop, &plan, done, arg);
    if (!is_paired)
        d->status = err_set(&d->why, ERR_DENIED, TEXT_NOT_PAIRED);
    else if (is_too_old)
        d->status = err_set(&d->why, ERR_UNAVAILABLE, TEXT_TOO_OLD);
    return d;
}
