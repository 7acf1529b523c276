/* A JMAP request as a coroutine: its life, its waits, and its shares of CPU time and memory. On the connection's worker. */
#include "base/clock.h"
#include "node/frontend/jmap/internal.h"
#include "node/core/runtime/coroutine.h"

enum {
    TURN_US = 1000,
    RESERVE_STEP = 64 * 1024, /* the budget has one lock for all threads */
    PIECE_BYTES = 64 * 1024,
};

/* ---- suspending and resuming ---- */

/* The request counts as an operation of the session, which therefore outlives it, and holds up a shutdown. */
static void session_hold(struct jmap_context *x)
{
    x->client.session = x->session = http_call_session(x->http);
    if (x->session)
        x->session->pending++;
    else
        x->client.gone = true;
}

static void session_release(struct jmap_context *x)
{
    if (x->session)
        (void)session_op_end(x->session);
    x->client.session = x->session = NULL;
}

bool jmap_is_abandoned(const struct jmap_context *x)
{
    return x->client.gone || x->session->closed;
}

static void context_free(struct jmap_context *x)
{
    ENSURE(!x->http && !x->view);
    bytes_unref(&x->piece.bytes);
    backend_memory_end(&x->memory);
    json_decref(x->call.error);
    arena_close(&x->call.arena);
    session_release(x);
    mem_free(x);
}

void jmap_resume(void *context)
{
    struct jmap_context *x = context;
    CRASH_SCOPE;
    int64_t begun_us = clock_thread_us();
    x->turn_ends_us = clock_steady_us() + TURN_US;
    x->is_running = true;
    if (coroutine_resume(x->coroutine)) {
        context_free(x);
        return;
    }
    x->is_running = false;
    x->client.used_us += (uint64_t)(clock_thread_us() - begun_us);
}

void jmap_wake(struct jmap_call *c)
{
    struct jmap_context *x = jmap_context_of(c);
    x->is_woken = true;
    if (!x->is_running) /* otherwise the operation has ended at once */
        jmap_resume(x);
}

void jmap_wait(struct jmap_call *c)
{
    struct jmap_context *x = jmap_context_of(c);
    if (!x->is_woken)
        coroutine_suspend(x->coroutine);
    x->is_woken = false;
}

static void context_run(void *arg)
{
    struct jmap_context *x = arg;
    x->is_woken = false;
    x->serve(x);
    jmap_view_close(x);
}

static void on_gone(struct http_call *http)
{
    struct jmap_context *x = http->owner;
    x->client.gone = true;
}

static struct jmap_context *context_new(struct jmap_server *server, const struct session *session,
                                        void (*serve)(struct jmap_context *x))
{
    static const struct jmap_host host = {.next_record = jmap_next_record, .reserve = jmap_reserve};
    struct jmap_context *x = mem_alloc(sizeof *x);
    *x = (struct jmap_context){.call.host = &host,
                               .server = server,
                               .worker = worker_of(session->backend),
                               .client = {.account = session->client.account},
                               .coroutine = coroutine_new(context_run, x),
                               .serve = serve};
    memcpy(x->session_id, session->peer.id, sizeof x->session_id);
    return x;
}

void jmap_context_start(struct jmap_server *server, const struct jmap_frontend *frontend, struct http_call *http,
                        void (*serve)(struct jmap_context *x))
{
    const struct session *session = http_call_session(http);
    if (!session) {
        http_call_abort(http);
        return;
    }
    struct jmap_context *x = context_new(server, session, serve);
    x->frontend = frontend;
    x->http = http;
    session_hold(x);
    http->owner = x;
    http->on_gone = on_gone;
    jmap_wake(&x->call);
}

void jmap_context_start_unattended(struct jmap_server *server, struct session *session,
                                   void (*serve)(struct jmap_context *x))
{
    struct jmap_context *x = context_new(server, session, serve);
    x->client.session = x->session = session;
    session->pending++;
    jmap_wake(&x->call);
}

/* ---- operations ---- */

static void op_done(struct backend_op *op)
{
    jmap_wake(op->owner);
}

void jmap_op_init(struct jmap_call *c, struct backend_op *op)
{
    *op = (struct backend_op){.done = op_done, .owner = c, .client = jmap_client(c)};
}

int jmap_op_wait(struct jmap_call *c, const struct backend_op *op)
{
    jmap_wait(c);
    return op->status;
}

bool jmap_sync(struct jmap_context *x)
{
    struct backend_sync sync;
    jmap_op_init(&x->call, &sync.op);
    x->worker->backend.ops->sync(&x->worker->backend, &sync);
    return jmap_op_wait(&x->call, &sync.op) == 0;
}

static void timer_closed(uv_handle_t *timer)
{
    jmap_wake(timer->data);
}

static void timer_due(uv_timer_t *timer)
{
    uv_close((uv_handle_t *)timer, timer_closed);
}

void jmap_sleep(struct jmap_context *x, uint64_t ms)
{
    uv_timer_t timer;
    uv_timer_init(&x->worker->loop->uv, &timer);
    timer.data = &x->call;
    uv_timer_start(&timer, timer_due, ms, 0);
    jmap_wait(&x->call);
}

/* ---- waiting for the client ---- */

static void client_step(struct http_call *http)
{
    struct jmap_context *x = http->owner;
    if (http->gone)
        x->client.gone = true;
    jmap_wake(&x->call);
}

/* A session with a pending operation has no timeouts, and does not close when its client hangs up. */
static bool client_wait(struct jmap_context *x)
{
    CRASH_SCOPE;
    x->waits_for_client = true;
    session_release(x);
    jmap_wait(&x->call);
    session_hold(x);
    x->waits_for_client = false;
    return !x->client.gone && !x->is_revoked;
}

bool jmap_piece_wait(struct jmap_context *x)
{
    if (x->is_revoked)
        return false;
    http_call_read(x->http, PIECE_BYTES, client_step);
    return client_wait(x);
}

bool jmap_room_wait(struct jmap_context *x)
{
    if (x->is_revoked)
        return false;
    http_call_stream_wait(x->http, client_step);
    return client_wait(x);
}

/* ---- CPU time and memory ---- */

static bool memory_fail(struct jmap_call *c)
{
    return jmap_fail(c, "serverUnavailable", "the server is short of memory");
}

static bool may_continue(struct jmap_context *x)
{
    if (jmap_is_abandoned(x))
        jmap_fail(&x->call, "serverUnavailable", "the client has disconnected");
    else if (x->is_revoked)
        memory_fail(&x->call);
    else if (x->server->limits->command_us && x->client.used_us > x->server->limits->command_us)
        jmap_fail(&x->call, "requestTooLarge", "the request takes too much CPU time (limits.command_cpu_s)");
    return !jmap_failed(&x->call);
}

struct turn {
    struct task task;
    struct jmap_call *call;
};

static void turn_begin(struct task *t)
{
    jmap_wake(container_of(t, struct turn, task)->call);
}

bool jmap_yield(struct jmap_call *c)
{
    struct jmap_context *x = jmap_context_of(c);
    if (clock_steady_us() >= x->turn_ends_us) {
        struct turn turn = {.task.run = turn_begin, .call = c};
        task_post(home_of(x->worker), &turn.task);
        jmap_wait(c);
    }
    return may_continue(x);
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

bool jmap_compute(struct jmap_call *c, bool (*work)(void *arg), void *arg)
{
    struct jmap_context *x = jmap_context_of(c);
    uint64_t limit_us = x->server->limits->command_us;
    struct computation k = {.op = {.work = computation_step, .arg = &k},
                            .work = work,
                            .arg = arg,
                            .left_us = limit_us ? (int64_t)(limit_us - x->client.used_us) : INT64_MAX};
    if (!may_continue(x))
        return false;
    jmap_op_init(c, &k.op.op);
    x->worker->backend.mailbox->compute(&x->worker->backend, &k.op);
    (void)jmap_op_wait(c, &k.op.op); /* it is canceled only if the client is gone */
    return may_continue(x);
}

static void memory_revoked(void *arg)
{
    struct jmap_context *x = arg;
    x->is_revoked = true;
    if (x->waits_for_client)
        jmap_wake(&x->call);
}

bool jmap_reserve(struct jmap_call *c, size_t bytes)
{
    struct jmap_context *x = jmap_context_of(c);
    if (!x->memory)
        x->memory = backend_memory_begin(&x->worker->backend, &x->client, memory_revoked, x);
    if (bytes > x->memory_left) {
        if (!backend_memory_take(x->memory, bytes + RESERVE_STEP))
            return memory_fail(c);
        x->memory_left += bytes + RESERVE_STEP;
    }
    x->memory_left -= bytes;
    return true;
}

/* ---- accessors ---- */

uint64_t jmap_user(const struct jmap_call *c)
{
    return jmap_context_of(c)->credential.account;
}

uint64_t jmap_account(const struct jmap_call *c)
{
    return jmap_context_of(c)->account;
}

const char *jmap_user_address(const struct jmap_call *c)
{
    return jmap_context_of(c)->address;
}

struct services *jmap_services(const struct jmap_call *c)
{
    return jmap_context_of(c)->worker->services;
}

struct backend *jmap_backend(const struct jmap_call *c)
{
    return &jmap_context_of(c)->worker->backend;
}

const struct session_limits *jmap_limits(const struct jmap_call *c)
{
    return jmap_context_of(c)->server->limits;
}

struct backend_client *jmap_client(struct jmap_call *c)
{
    return &jmap_context_of(c)->client;
}

bool jmap_is_using(const struct jmap_call *c, enum jmap_capability capability)
{
    return jmap_context_of(c)->capabilities & 1U << capability;
}
