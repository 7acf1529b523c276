/* The life of a user's HTTP request, its waits for the client, and its shares of CPU time and memory. On the connection's worker. */
#include "node/frontend/request/request.h"

#include "base/clock.h"
#include "node/mailbox/mailstore/mailstore.h"

enum {
    RESERVE_STEP = 64 * 1024, /* the budget has one lock for all threads */
    PIECE_BYTES = 64 * 1024,
};

/* ---- beginning and ending ---- */

/* The request counts as an operation of the session, which therefore outlives it, and holds up a shutdown. */
static void session_hold(struct user_request *q, struct session *session)
{
    q->client.session = q->session = session;
    if (session)
        session->pending++;
    else
        q->client.gone = true;
}

static void session_release(struct user_request *q)
{
    if (q->session)
        (void)session_op_end(q->session);
    q->client.session = q->session = NULL;
}

bool request_is_abandoned(const struct user_request *q)
{
    return q->client.gone || q->session->closed;
}

static void request_run(struct frame *, void *arg)
{
    struct user_request *q = arg;
    q->serve(q);
    request_view_close(q);
}

static void request_end(struct frame *, void *arg)
{
    struct user_request *q = arg;
    ENSURE(!q->http && !q->view);
    backend_memory_end(&q->memory);
    session_release(q);
    q->frontend->free(q);
}

void request_start_unattended(struct user_request *q, const struct request_frontend *frontend, struct session *session,
                              void (*serve)(struct user_request *q))
{
    q->frontend = frontend;
    q->serve = serve;
    q->worker = worker_of(session->backend);
    q->client.account = session->client.account;
    memcpy(q->session_id, session->peer.id, sizeof q->session_id);
    q->frame = (struct frame){.services = q->worker->services,
                              .loop = q->worker->loop,
                              .run = request_run,
                              .arg = q,
                              .end = request_end,
                              .used_us = &q->client.used_us};
    session_hold(q, session);
    frame_start(&q->frame);
}

static void on_gone(struct http_call *http)
{
    struct user_request *q = http->owner;
    q->client.gone = true;
}

void request_start(struct user_request *q, const struct request_frontend *frontend, struct http_call *http,
                   void (*serve)(struct user_request *q))
{
    struct session *session = http_call_session(http);
    if (!session) {
        http_call_abort(http);
        frontend->free(q);
        return;
    }
    q->http = http;
    http->owner = q;
    http->on_gone = on_gone;
    request_start_unattended(q, frontend, session, serve);
}

/* ---- waiting for the client ---- */

static void client_step(struct http_call *http)
{
    struct user_request *q = http->owner;
    if (http->gone)
        q->client.gone = true;
    frame_wake(&q->frame);
}

/* A session with a pending operation has no timeouts, and does not close when its client hangs up. */
static bool client_wait(struct user_request *q)
{
    CRASH_SCOPE;
    q->waits_for_client = true;
    session_release(q);
    (void)frame_wait(&q->frame);
    session_hold(q, http_call_session(q->http));
    q->waits_for_client = false;
    return !q->client.gone && !q->is_revoked;
}

static bool piece_wait(struct user_request *q)
{
    if (q->is_revoked)
        return false;
    http_call_read(q->http, PIECE_BYTES, client_step);
    return client_wait(q);
}

bool request_room_wait(struct user_request *q)
{
    if (q->is_revoked)
        return false;
    http_call_stream_wait(q->http, client_step);
    return client_wait(q);
}

int request_body_read(struct user_request *q, uint64_t max, bool (*take)(void *arg, struct slice piece), void *arg)
{
    uint64_t length = 0, total = 0;
    if (slice_u64(http_call_header(q->http, "Content-Length"), UINT64_MAX, &length) == 0 && length > max)
        return ERR_TOOBIG;
    request_view_close(q);
    do {
        if (q->http->has_more_body && !piece_wait(q))
            return ERR_CANCELED;
        total += q->http->body.n;
        if (total > max)
            return ERR_TOOBIG;
        if (!take(arg, q->http->body))
            return ERR_CANCELED;
    } while (q->http->has_more_body);
    return 0;
}

/* ---- CPU time and memory ---- */

static bool memory_fail(struct user_request *q)
{
    q->frontend->fail(q, ERR_UNAVAILABLE, "the server is short of memory");
    return false;
}

static bool may_continue(struct user_request *q)
{
    uint64_t limit_us = q->frontend->limits->command_us;
    if (request_is_abandoned(q))
        q->frontend->fail(q, ERR_UNAVAILABLE, "the client has disconnected");
    else if (q->is_revoked)
        memory_fail(q);
    else if (limit_us && q->client.used_us > limit_us)
        q->frontend->fail(q, ERR_TOOBIG, "the request takes too much CPU time (limits.command_cpu_s)");
    return !q->frontend->has_failed(q);
}

bool request_yield(struct user_request *q)
{
    frame_yield(&q->frame);
    return may_continue(q);
}

struct computation {
    struct backend_compute op;
    bool (*work)(void *arg);
    void *arg;
    int64_t left_us;
};

static bool computation_step(void *arg)
{
    struct computation *k = arg;
    int64_t begun_us = clock_thread_us();
    bool has_more = k->work(k->arg);
    k->left_us -= clock_thread_us() - begun_us;
    return has_more && k->left_us >= 0;
}

bool request_compute(struct user_request *q, bool (*work)(void *arg), void *arg)
{
    uint64_t limit_us = q->frontend->limits->command_us;
    struct computation k = {.op = {.op = frame_op(&q->frame, &q->client), .work = computation_step, .arg = &k},
                            .work = work,
                            .arg = arg,
                            .left_us = limit_us ? (int64_t)(limit_us - q->client.used_us) : INT64_MAX};
    if (!may_continue(q))
        return false;
    q->worker->backend.mailbox->compute(&q->worker->backend, &k.op);
    (void)frame_wait(&q->frame); /* the operation is canceled only if the client is gone */
    return may_continue(q);
}

static void memory_revoked(void *arg)
{
    struct user_request *q = arg;
    q->is_revoked = true;
    if (q->waits_for_client)
        frame_wake(&q->frame);
}

bool request_reserve(struct user_request *q, size_t bytes)
{
    if (!q->memory)
        q->memory = backend_memory_begin(&q->worker->backend, &q->client, memory_revoked, q);
    if (bytes > q->memory_left) {
        if (!backend_memory_take(q->memory, bytes + RESERVE_STEP))
            return memory_fail(q);
        q->memory_left += bytes + RESERVE_STEP;
    }
    q->memory_left -= bytes;
    return true;
}
