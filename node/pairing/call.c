/* The calling side of remote procedure calls. A call has a pooled connection to itself, so a large one delays no other. It goes to
 * another node only if it is known not to have run. Main loop. */
#include "base/clock.h"
#include "node/pairing/internal.h"

enum {
    CALLS_MAX = 32, /* to one peer at a time; the others wait */
    ELECTION_WAIT_MS = 3000,
    RETRY_MS = 100,
};

struct exchange {
    struct pairing *pairing;
    struct frame *job;
    struct peer *peer;
    struct pair_call *call;
    int64_t deadline_ms;
    struct list waiting;
    struct pair_dial *dial;
    struct channel *channel;
    bool was_declined; /* by a node that may be ready after an election */
};

void pair_idle_close(struct peer *peer, int64_t used_before_ms)
{
    LIST_EACH_OF(struct channel, c, &peer->idle, link)
        if (c->is_closed || c->used_ms < used_before_ms)
            pair_channel_free(c);
}

/* The most recently used one, so that the others can expire. */
static struct channel *idle_take(struct peer *peer, const char *address)
{
    for (struct list *it = peer->idle.prev; it != &peer->idle; it = it->prev) {
        struct channel *c = container_of(it, struct channel, link);
        if (!c->is_closed && !stream_is_broken(c->stream) && strcmp(c->address, address) == 0) {
            list_remove(it);
            return c;
        }
    }
    return NULL;
}

static void dialed(void *arg, int status, struct stream *stream, const char *why)
{
    struct exchange *x = arg;
    x->dial = NULL;
    if (stream)
        x->channel = pair_channel_new(stream);
    else if (x->call->status != ERR_DENIED && !x->was_declined)
        x->call->status = err_set(&x->call->why, status, "%s", why);
    frame_wake(x->job);
}

static bool channel_open(struct exchange *x, const struct endpoint *to, unsigned endpoints_left)
{
    x->channel = idle_take(x->peer, to->address);
    if (x->channel)
        return true;
    struct dial_plan plan = {
        pair_key_of(x->peer), SERVICE_CALLS, pair_attempt_deadline(x->deadline_ms, endpoints_left), 1, {*to}};
    x->dial = pair_dial_plan(x->pairing, x->pairing->loop, &plan, dialed, x);
    while (x->dial)
        if (frame_wait_until(x->job, INT64_MAX) != 0)
            pair_dial_cancel(&x->dial);
    if (x->channel)
        memcpy(x->channel->address, to->address, PAIR_ADDRESS_SIZE);
    return x->channel != NULL;
}

/* The text goes into logs, terminals and SMTP replies, so only printable ASCII stays. */
static int reply_parse(struct pair_call *call)
{
    struct reader in = {.in = buf_slice(&call->reply)};
    bool answered = read_u8(&in);
    int error = read_u8(&in);
    struct slice text = read_bytes(&in, sizeof call->why.text - 1);
    if (in.failed || (!answered && !error))
        return ERR_PROTOCOL;
    call->answered = answered;
    call->status = error < ERR_COUNT ? -error : ERR_IO;
    for (size_t i = 0; i < text.n; i++)
        call->why.text[i] = (char)(text.p[i] >= ' ' && text.p[i] < 127 ? text.p[i] : '?');
    call->why.text[text.n] = 0;
    buf_consume(&call->reply, buf_len(&call->reply) - in.in.n);
    return 0;
}

static int round_trip(struct exchange *x)
{
    AUTO_BUF head = {};
    buf_put_u8(&head, x->call->to_leader);
    buf_put_bytes(&head, slice_str(x->call->method));
    pair_channel_send(x->channel, buf_slice(&head), x->call->request);
    int rc = pair_channel_receive(x->channel, x->job, x->deadline_ms, &x->call->reply);
    return rc ? rc : reply_parse(x->call);
}

/* True: the call has ended. */
static bool endpoint_try(struct exchange *x, const struct endpoint *to, unsigned endpoints_left)
{
    struct pair_call *call = x->call;
    if (!channel_open(x, to, endpoints_left))
        return false;
    int rc = round_trip(x);
    pair_endpoint_report(x->pairing, x->peer->id.cluster, to->address, rc);
    if (call->answered) {
        memcpy(x->peer->preferred[call->to_leader], to->address, PAIR_ADDRESS_SIZE);
        x->channel->used_ms = clock_steady_ms();
        list_append(&x->peer->idle, &x->channel->link);
        return true;
    }
    buf_close(&call->reply);
    pair_channel_free(x->channel); /* behind a load balancer, the next connection reaches another node */
    if (rc) {
        pair_idle_close(x->peer, INT64_MAX);
        call->status = err_set(&call->why, ERR_TIMEOUT, "%s: %s", to->address,
                               rc == ERR_TIMEOUT ? "no answer" : "the connection was lost");
    }
    x->was_declined = call->status == ERR_UNAVAILABLE;
    return !x->was_declined;
}

static bool may_continue(const struct exchange *x)
{
    return !x->pairing->stopping && !x->peer->is_revoked && clock_steady_ms() < x->deadline_ms;
}

/* Begins with the node that answered last. True: the call has ended. */
static bool endpoints_try(struct exchange *x)
{
    struct endpoint order[PAIR_ADDRESSES_MAX];
    pthread_mutex_lock(&x->pairing->lock);
    unsigned n = pair_endpoints_order(x->peer, order);
    pthread_mutex_unlock(&x->pairing->lock);
    for (unsigned i = 1; i < n; i++)
        if (order[i].status == 0 && strcmp(order[i].address, x->peer->preferred[x->call->to_leader]) == 0) {
            struct endpoint first = order[0];
            order[0] = order[i];
            order[i] = first;
        }
    for (unsigned i = 0; i < n && may_continue(x); i++)
        if (endpoint_try(x, &order[i], n - i))
            return true;
    return !may_continue(x);
}

/* Wakes a waiting call from the loop: waking it directly would nest as deeply as the queue is long. */
static void turn_pass(struct peer *peer)
{
    if (list_empty(&peer->waiting)) {
        peer->call_n--;
        return;
    }
    struct exchange *next = container_of(peer->waiting.next, struct exchange, waiting);
    list_remove(&next->waiting);
    frame_wake_soon(next->job);
}

static bool turn_take(struct exchange *x)
{
    if (x->peer->call_n < CALLS_MAX) {
        x->peer->call_n++;
        return true;
    }
    list_append(&x->peer->waiting, &x->waiting);
    for (int rc = 0; rc == 0 && !list_empty(&x->waiting);)
        rc = frame_wait_until(x->job, x->deadline_ms);
    bool has_turn = list_empty(&x->waiting);
    list_remove(&x->waiting);
    return has_turn;
}

static int result_set(struct pair_call *call, int status, const char *why)
{
    call->answered = false;
    call->reply = (struct buf){0};
    return call->status = err_set(&call->why, status, "%s", why);
}

int pair_peer_call(struct frame *job, struct peer *peer, struct pair_call *call)
{
    struct pairing *p = job->services->pairing;
    int64_t start_ms = clock_steady_ms();
    struct exchange x = {.pairing = p, .job = job, .peer = peer, .call = call};
    x.deadline_ms = start_ms + (call->timeout_ms ? call->timeout_ms : PAIR_TIMEOUT_MS);
    result_set(call, ERR_UNAVAILABLE, TEXT_SILENT);
    if (turn_take(&x)) {
        while (!endpoints_try(&x) && x.was_declined && peer->poll_status == 0 &&
               clock_steady_ms() - start_ms < ELECTION_WAIT_MS)
            frame_sleep(job, RETRY_MS);
        turn_pass(peer);
    }
    counter_add(p->calls, 1);
    counter_add(p->calls_unanswered, !call->answered);
    return call->status;
}

int pair_job_call(struct frame *job, struct pair_call *call)
{
    struct pairing *p = job->services->pairing;
    if (p->stopping)
        return result_set(call, ERR_CANCELED, TEXT_STOPPING);
    if (call->request.n > PAIR_PAYLOAD_MAX)
        return result_set(call, ERR_TOOBIG, "the request is too large");
    struct peer *peer = pair_peer_of(p, call->cluster);
    if (!peer)
        return result_set(call, ERR_DENIED, TEXT_NOT_PAIRED);
    pthread_mutex_lock(&p->lock);
    bool is_silent = pair_peer_is_silent(peer);
    pthread_mutex_unlock(&p->lock);
    if (is_silent || peer->is_too_old)
        return result_set(call, ERR_UNAVAILABLE, is_silent ? TEXT_SILENT : TEXT_TOO_OLD);
    peer->refs++;
    pair_peer_call(job, peer, call);
    pair_peer_unref(peer);
    return call->status;
}

static void call_run(struct frame *job, void *arg)
{
    struct pair_call *call = arg;
    pair_job_call(job, call);
    task_post(call->home, &call->task);
}

void pair_call_start(struct services *s, struct pair_call *call)
{
    if (pair_job_post(s, call_run, call))
        return;
    result_set(call, ERR_CANCELED, TEXT_STOPPING);
    task_post(call->home, &call->task);
}
