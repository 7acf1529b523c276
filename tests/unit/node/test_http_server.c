/* Requests that cross from a web listener's worker to a handler, and what happens when either side ends first. All tests run twice:
 * with the handlers on the main loop, and on the workers. */
#include "base/log.h"
#include "node/frontend/http/internal.h"
#include "tests/unit/node/support_listener.h"

#include <stdio.h>
#include <sys/socket.h>

enum { LARGE = 16 * 1024 * 1024, PIECE = 100000, DOWNLOAD = 400 * PIECE, PERIOD = 251 };

static _Atomic unsigned held, gone, pieces;
static _Atomic size_t produced;
static _Atomic(struct task_queue *) handler_home;
static _Atomic(struct http_call *) parked;
static uint8_t pattern[PIECE + PERIOD]; /* byte i of a body is i % PERIOD */
static bool on_worker;

static void echo(void *arg, struct http_call *call)
{
    struct slice name = http_call_header(call, "x-name");
    (void)arg;
    handler_home = call->home;
    http_call_add_header(call, "X-Seen", "%s %s %.*s %.*s %zu\r\n", call->method, call->client, (int)call->query.n,
                         (const char *)call->query.p, (int)name.n, (const char *)name.p, call->body.n);
    http_call_respond(call, 200, NULL, slice_first(call->body, 10));
}

static void respond_when_gone(struct http_call *call)
{
    gone++;
    http_call_respond(call, 503, NULL, SLICE_LITERAL(""));
}

static void hold(void *arg, struct http_call *call)
{
    (void)arg;
    call->on_gone = respond_when_gone;
    held++;
}

static void end_when_gone(struct http_call *call)
{
    ENSURE(!http_call_stream_event(call, "late", SLICE_LITERAL("")));
    http_call_stream_end(call);
    gone++;
}

static void events(void *arg, struct http_call *call)
{
    (void)arg;
    call->on_gone = end_when_gone;
    http_call_stream_begin(call, 200, "text/event-stream");
    http_call_stream_event(call, "first", SLICE_LITERAL("1"));
}

/* The header field X-Account is the credential. False: the call has ended. */
static bool admit(struct http_call *call)
{
    struct slice account = http_call_header(call, "X-Account");
    if (account.n && http_call_admit(call, account.p[0]))
        return true;
    http_call_respond(call, account.n ? 429 : 401, NULL, SLICE_LITERAL(""));
    return false;
}

static void hold_admitted(void *arg, struct http_call *call)
{
    if (admit(call))
        hold(arg, call);
}

struct transfer {
    struct task task;
    struct http_call *call;
    size_t bytes, step;
};

static struct transfer *transfer_new(struct http_call *call, size_t step)
{
    struct transfer *t = call->owner = mem_alloc(sizeof *t);
    *t = (struct transfer){.call = call, .step = step};
    return t;
}

static void transfer_abort(struct http_call *call)
{
    mem_free(call->owner);
    http_call_abort(call);
    gone++;
}

/* With the query "park", it stops after each piece until the test calls unpark. */
static void piece_check(struct http_call *call)
{
    struct transfer *t = call->owner;
    if (call->gone) {
        transfer_abort(call);
        return;
    }
    for (size_t i = 0; i < call->body.n; i++)
        ENSURE(call->body.p[i] == (t->bytes + i) % PERIOD);
    ENSURE(call->body.n < t->step || call->body.n - t->step < (size_t)2 * HTTP_BODY_SMALL);
    ENSURE(call->body.n >= t->step || call->body.n == 0 || !call->has_more_body);
    t->bytes += call->body.n;
    pieces += call->body.n > 0;
    if (slice_eq(call->query, SLICE_LITERAL("park"))) {
        parked = call;
    } else if (call->has_more_body) {
        http_call_read(call, t->step, piece_check);
    } else {
        http_call_add_header(call, "X-Bytes", "%zu", t->bytes);
        http_call_respond(call, 200, NULL, SLICE_LITERAL(""));
        mem_free(t);
    }
}

static void upload(void *arg, struct http_call *call)
{
    (void)arg;
    if (!admit(call))
        return;
    transfer_new(call, slice_eq(call->path, SLICE_LITERAL("/upload/whole")) ? SIZE_MAX : PIECE);
    call->on_gone = transfer_abort;
    held++;
    piece_check(call);
}

static void unparked(struct task *task)
{
    struct transfer *t = container_of(task, struct transfer, task);
    http_call_read(t->call, t->step, piece_check);
}

static void unpark(void)
{
    wait_for(parked);
    struct http_call *call = atomic_exchange(&parked, NULL);
    struct transfer *t = call->owner;
    t->task.run = unparked;
    task_post(call->home, &t->task);
}

/* With the query "fail", it aborts at half of the length. */
static void piece_produce(struct http_call *call)
{
    struct transfer *t = call->owner;
    if (call->gone || (t->bytes == DOWNLOAD / 2 && slice_eq(call->query, SLICE_LITERAL("fail")))) {
        transfer_abort(call);
    } else if (t->bytes == DOWNLOAD) {
        http_call_stream_end(call);
        mem_free(t);
    } else {
        http_call_stream_write(call, slice_make(pattern + t->bytes % PERIOD, PIECE));
        produced = t->bytes += PIECE;
        http_call_stream_wait(call, piece_produce);
    }
}

static void download(void *arg, struct http_call *call)
{
    (void)arg;
    if (!admit(call))
        return;
    int rc = http_call_reserve(call, LARGE);
    if (rc) {
        http_call_respond(call, rc == ERR_BUSY ? 429 : 503, NULL, SLICE_LITERAL(""));
        return;
    }
    transfer_new(call, PIECE);
    if (slice_eq(call->path, SLICE_LITERAL("/download/chunked")))
        http_call_stream_begin(call, 200, NULL);
    else
        http_call_download_begin(call, 200, NULL, DOWNLOAD);
    piece_produce(call);
}

static struct http_mount mounts[] = {
    {.path = "/upload/*", .surfaces = HTTP_SURFACE_ACCOUNT, .body_max = LARGE, .handle = upload},
    {.path = "/download/*", .surfaces = HTTP_SURFACE_ACCOUNT, .handle = download},
    {.path = "/admitted", .surfaces = HTTP_SURFACE_ACCOUNT, .handle = hold_admitted},
    {.path = "/echo/*", .surfaces = HTTP_SURFACE_ACCOUNT, .body_max = LARGE, .handle = echo},
    {.path = "/hold", .surfaces = HTTP_SURFACE_ACCOUNT, .handle = hold},
    {.path = "/events", .surfaces = HTTP_SURFACE_ACCOUNT, .handle = events},
    {.path = "/private", .surfaces = HTTP_SURFACE_ADMIN, .handle = echo},
};

struct fixture {
    struct server server;
    struct http_server *http;
    struct task task;
    _Atomic bool task_done;
};

/* A self-service listener behind a proxy. */
static void start_with(struct fixture *f, unsigned stall_ms)
{
    struct server *s = &f->server;
    struct listener_config config = {
        .address = "127.0.0.1", .protocol = LISTENER_WEB, .proxy = true, .trusted_n = 1, .self_service = true};
    struct err_detail e;
    memset(f, 0, sizeof *f);
    held = gone = pieces = 0;
    produced = 0;
    parked = NULL;
    for (size_t i = 0; i < sizeof mounts / sizeof mounts[0]; i++)
        mounts[i].on_worker = on_worker;
    log_set_level(LOG_ERROR);
    assert_int_equal(network_parse(SLICE_LITERAL("127.0.0.0/8"), &config.trusted[0]), 0);
    assert_int_equal(loop_init(&s->loop, "main"), 0);
    assert_int_equal(workers_start(&(struct workers_config){.n = 2}, &s->workers), 0);
    f->http = http_server_new(&s->loop, mounts, sizeof mounts / sizeof mounts[0]);
    const struct listeners_options options = {.host_name = "mx.test",
                                              .limits = &session_limits_default,
                                              .stall_ms = stall_ms,
                                              .web_session_new = http_server_web_session,
                                              .web_arg = f->http};
    s->listeners = listeners_new(&s->loop, s->workers, &options);
    assert_int_equal(listener_open(s->listeners, &config, &s->proxy, &e), 0);
    assert_int_equal(loop_start(&s->loop), 0);
}

static void start(struct fixture *f)
{
    start_with(f, 0);
}

static void finish(struct fixture *f)
{
    server_close(&f->server);
    assert_true(f->http->call_n == 0 && budget_used(f->http->memory) == 0);
    http_server_free(&f->http);
}

/* From 192.0.2.host, as the PROXY header says. */
static struct client request(struct fixture *f, unsigned host, const char *line, const char *rest)
{
    struct client c = dial(f->server.proxy);
    char text[300];
    snprintf(text, sizeof text, "PROXY TCP4 192.0.2.%u 192.0.2.200 4711 80\r\n%s HTTP/1.1\r\nHost: x\r\n%s", host, line,
             rest);
    say(&c, text);
    return c;
}

static void expect(struct client *c, const char *wanted)
{
    char got[1000] = "";
    for (int n = 0; !strstr(got, wanted); n++)
        if (n + 1 == sizeof got || take(c, got + n, 1) != 1)
            fail_msg("expected %s in: %s", wanted, got);
}

static void expect_once(struct fixture *f, unsigned host, const char *line, const char *rest, const char *wanted)
{
    struct client c = request(f, host, line, rest);
    expect(&c, wanted);
    hang_up(&c);
}

/* The bytes of the pattern from `from` up to `to`. */
static void body_send(struct client *c, size_t from, size_t to)
{
    for (ssize_t sent; from < to; from += (size_t)sent) {
        sent = send(c->fd, pattern + from % PERIOD, to - from < PIECE ? to - from : PIECE, MSG_NOSIGNAL);
        assert_true(sent > 0);
    }
}

static void chunk_send(struct client *c, size_t from, size_t to)
{
    char size[32];
    snprintf(size, sizeof size, "%zx\r\n", to - from);
    say(c, size);
    body_send(c, from, to);
    say(c, "\r\n");
}

/* Checks the pattern until the download is complete or the connection ends. Returns the number of bytes. */
static size_t body_take(struct client *c)
{
    static char data[PIECE];
    size_t total = 0;
    for (int n; total < DOWNLOAD && (n = take(c, data, PIECE)) > 0; total += (size_t)n)
        assert_true(memcmp(data, pattern + total % PERIOD, (size_t)n) == 0);
    return total;
}

#define AS(account) "Cookie: a=b\r\nX-Account: " account "\r\n"
#define LARGE_BODY "Expect: 100-continue\r\nContent-Length: 16777216\r\n\r\n"
#define CHUNKED "Transfer-Encoding: chunked\r\n\r\n"

/* Returns after the head of a successful response, or of "100 Continue". */
static struct client begun(struct fixture *f, const char *line, const char *rest)
{
    struct client c = request(f, 1, line, rest);
    expect(&c, line[0] == 'P' ? "HTTP/1.1 100 " : "HTTP/1.1 200 ");
    expect(&c, "\r\n\r\n");
    return c;
}

static void calls_reach_their_mount(void **state)
{
    struct fixture f;
    (void)state;
    start(&f);
    struct client c = request(&f, 1, "PUT /echo/a?q=1",
                              "X-Name: ann\r\nContent-Length: 3\r\n\r\nabcGET /private HTTP/1.1\r\nHost: x\r\n\r\n");
    expect(&c, "X-Seen: PUT 192.0.2.1 q=1 ann 3  \r\n");
    expect(&c, "\r\n\r\nabcHTTP/1.1 404 ");
    hang_up(&c);
    assert_true((handler_home == &f.server.loop.queue) == !on_worker);
    expect_once(&f, 1, "GET /hold/more", "\r\n", "HTTP/1.1 404 ");
    expect_once(&f, 1, "GET /admin/", "\r\n", "HTTP/1.1 404 ");
    expect_once(&f, 1, "GET /account", "\r\n", "Location: /account/\r\n");
    expect_once(&f, 1, "PUT /echo/", "Content-Length: 65537\r\n\r\n", "larger than 65536 bytes");
    expect_once(&f, 1, "PUT /echo/", "Cookie: a=b\r\nContent-Length: 16777217\r\n\r\n", "\"code\":\"toobig\"");
    finish(&f);
}

static void upload_check(struct client *c, size_t size, bool is_chunked, const char *path)
{
    char text[200];
    snprintf(text, sizeof text, "PUT %s HTTP/1.1\r\nHost: x\r\n" AS("a"), path);
    say(c, text);
    snprintf(text, sizeof text, "Content-Length: %zu\r\n\r\n", size);
    say(c, is_chunked ? CHUNKED : text);
    (is_chunked ? chunk_send : body_send)(c, 0, size);
    if (is_chunked)
        chunk_send(c, size, size);
    snprintf(text, sizeof text, "X-Bytes: %zu\r\nContent-Length: 0\r\nConnection: keep-alive\r\n\r\n", size);
    expect(c, text);
}

static void bodies_of_every_size_arrive(void **state)
{
    static const size_t edges[] = {2, HTTP_BODY_SMALL, PIECE, (size_t)2 * HTTP_BODY_SMALL, (size_t)10 * PIECE};
    struct fixture f;
    (void)state;
    start(&f);
    struct client c = request(&f, 1, "GET /echo/", "\r\n");
    expect(&c, "\r\n\r\n");
    for (size_t i = 0; i < sizeof edges / sizeof edges[0]; i++) {
        for (size_t size = edges[i] - 1; size <= edges[i] + 1; size++) {
            for (int is_chunked = 0; is_chunked < 2; is_chunked++) {
                upload_check(&c, size, is_chunked, "/upload/pieces");
                pieces = 0;
                upload_check(&c, size, is_chunked, "/upload/whole");
                assert_int_equal(pieces, 1);
            }
        }
    }
    hang_up(&c);
    finish(&f);
}

static void a_large_body_is_read_only_on_demand(void **state)
{
    struct fixture f;
    (void)state;
    start(&f);
    struct client c = request(&f, 1, "PUT /upload/", "Cookie: a=b\r\n" LARGE_BODY);
    hear(&c, "HTTP/1.1 401 Unauthorized"); /* and no "100 Continue" before it */
    hang_up(&c);
    c = request(&f, 1, "PUT /upload/?park", AS("a") LARGE_BODY);
    wait_for(parked);
    assert_int_equal(budget_used(f.http->memory), 0);
    unpark();
    expect(&c, "HTTP/1.1 100 Continue\r\n\r\n");
    size_t sent = 0;
    for (ssize_t n; (n = send(c.fd, pattern + sent % PERIOD, PIECE, MSG_DONTWAIT)) > 0 && sent < LARGE / 2;)
        sent += (size_t)n;
    body_send(&c, sent, (size_t)2 * PIECE);
    wait_for(parked);
    expect_once(&f, 1, "GET /echo/", "\r\n", "HTTP/1.1 200 ");
    assert_true(pieces == 1 && budget_used(f.http->memory) < PIECE + HTTP_BODY_SMALL);
    hang_up(&c);
    finish(&f);
    assert_int_equal(gone, 1);
}

static void a_handler_hears_of_a_failed_upload(void **state)
{
    static const size_t sent[] = {0, 1, PIECE, LARGE - 1};
    struct fixture f;
    (void)state;
    start(&f);
    for (unsigned i = 0; i < sizeof sent / sizeof sent[0]; i++) {
        struct client c = begun(&f, "PUT /upload/", AS("a") LARGE_BODY);
        body_send(&c, 0, sent[i]);
        hang_up(&c);
        wait_for(gone == i + 1);
    }
    held = gone = 0;
    struct client c = request(&f, 1, "PUT /upload/", AS("a") CHUNKED);
    chunk_send(&c, 0, LARGE + 1);
    expect(&c, "HTTP/1.1 413 ");
    hang_up(&c);
    c = request(&f, 1, "PUT /upload/", AS("a") CHUNKED);
    chunk_send(&c, 0, PIECE);
    wait_for(held == 2);
    say(&c, "not a size\r\n");
    expect(&c, "HTTP/1.1 400 ");
    hang_up(&c);
    wait_for(gone == 2);
    finish(&f);
}

/* Two accounts fill the budget with bodies that they do not complete. */
static void the_largest_holder_gives_way(void **state)
{
    enum { HOGS = HTTP_MEMORY_MAX / LARGE };
    struct client hogs[HOGS];
    struct fixture f;
    char status[13] = "";
    (void)state;
    start(&f);
    for (unsigned i = 0; i < HOGS; i++)
        hogs[i] = begun(&f, "PUT /upload/whole", i % 2 ? AS("a") LARGE_BODY : AS("b") LARGE_BODY);
    for (size_t sent = 0; sent < LARGE - 1; sent += PIECE) /* in turns, so that none is too slow */
        for (unsigned i = 0; i < HOGS; i++)
            body_send(&hogs[i], sent, sent + PIECE < LARGE ? sent + PIECE : LARGE - 1);
    wait_for(budget_used(f.http->memory) == HTTP_MEMORY_MAX - HOGS);
    expect_once(&f, 2, "PUT /upload/whole", AS("a") LARGE_BODY, "HTTP/1.1 429 Too Many Requests");
    expect_once(&f, 2, "PUT /upload/whole", AS("c") LARGE_BODY, "Retry-After: 1\r\n");
    expect_once(&f, 1, "PUT /echo/", "Content-Length: 5\r\n\r\nhello", "\r\n\r\nhello");
    wait_for(gone == 3);
    unsigned refused = 0;
    for (unsigned i = 0; i < HOGS; i++) {
        (void)send(hogs[i].fd, pattern + (LARGE - 1) % PERIOD, 1, MSG_NOSIGNAL);
        assert_int_equal(take(&hogs[i], status, 12), 12);
        refused += strcmp(status, "HTTP/1.1 503") == 0;
        hang_up(&hogs[i]);
    }
    assert_int_equal(refused, 1);
    finish(&f);
}

static void an_account_has_a_share_of_the_calls(void **state)
{
    struct client clients[HTTP_CALLS_PER_ACCOUNT_MAX];
    struct fixture f;
    (void)state;
    start(&f);
    for (unsigned i = 0; i < HTTP_CALLS_PER_ACCOUNT_MAX; i++)
        clients[i] = request(&f, 1 + i, "GET /admitted", AS("a") "\r\n");
    wait_for(held == HTTP_CALLS_PER_ACCOUNT_MAX);
    expect_once(&f, 99, "GET /upload/", AS("a") "\r\n", "HTTP/1.1 429 ");
    expect_once(&f, 1, "GET /upload/", AS("b") "\r\n", "HTTP/1.1 200 ");
    setsockopt(clients[0].fd, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1}, sizeof(struct linger));
    hang_up(&clients[0]);
    wait_for(f.http->call_n < HTTP_CALLS_PER_ACCOUNT_MAX && gone == 1);
    expect_once(&f, 99, "GET /upload/", AS("a") "\r\n", "HTTP/1.1 200 ");
    for (unsigned i = 1; i < HTTP_CALLS_PER_ACCOUNT_MAX; i++)
        hang_up(&clients[i]);
    finish(&f);
    assert_int_equal(gone, HTTP_CALLS_PER_ACCOUNT_MAX);
}

static void a_download_is_complete_even_in_a_drain(void **state)
{
    struct fixture f;
    struct order order;
    (void)state;
    start(&f);
    expect_once(&f, 1, "HEAD /download/", AS("a") "\r\n", "Content-Length: 40000000\r\n");
    wait_for(gone == 1);
    struct client c = begun(&f, "GET /download/", AS("a") "\r\n");
    assert_int_equal(body_take(&c), DOWNLOAD);
    say(&c, "GET /download/ HTTP/1.0\r\n" AS("a") "\r\n");
    expect(&c, "Content-Length: 40000000\r\nConnection: close\r\n\r\n");
    server_drain(&f.server, 600000, 600000, &order);
    assert_int_equal(body_take(&c), DOWNLOAD);
    hear_end(&c);
    hang_up(&c);
    server_end(&f.server);
    assert_int_equal(gone, 1);
    http_server_free(&f.http);
}

static void a_client_that_stops_reading_stops_its_handler(void **state)
{
    struct fixture f;
    (void)state;
    start_with(&f, 900);
    struct client c = request(&f, 1, "GET /download/", AS("a") "\r\n");
    wait_for(gone == 1);
    assert_true(produced < DOWNLOAD / 2); /* most of it is in the kernel's buffers */
    expect(&c, "\r\n\r\n");
    size_t received = body_take(&c);
    assert_true(received <= produced && produced - received < (size_t)5 * PIECE);
    hang_up(&c);
    finish(&f);
}

static void a_failed_download_is_visibly_incomplete(void **state)
{
    char last[4096];
    struct fixture f;
    (void)state;
    start(&f);
    struct client c = begun(&f, "GET /download/?fail", AS("a") "\r\n");
    assert_true(body_take(&c) <= DOWNLOAD / 2);
    hear_end(&c);
    hang_up(&c);
    c = begun(&f, "GET /download/chunked?fail", AS("a") "\r\n");
    struct buf all = {0};
    for (int n; (n = take(&c, last, sizeof last)) > 0;)
        buf_append(&all, last, (size_t)n);
    assert_true(buf_len(&all) > PIECE);
    assert_false(slice_eq(slice_from(buf_slice(&all), buf_len(&all) - 5), SLICE_LITERAL("0\r\n\r\n")));
    buf_close(&all);
    hang_up(&c);
    c = begun(&f, "GET /download/", AS("b") "\r\n");
    hang_up(&c);
    wait_for(gone == 3);
    c = begun(&f, "GET /download/", AS("b") "\r\n");
    finish(&f);
    assert_true(gone == 4 && body_take(&c) < DOWNLOAD);
    hang_up(&c);
}

static void downloads_count_against_their_account(void **state)
{
    enum { HOGS = HTTP_MEMORY_MAX / LARGE };
    struct client hogs[HOGS];
    struct fixture f;
    (void)state;
    start(&f);
    for (unsigned i = 0; i < HOGS; i++)
        hogs[i] = begun(&f, "GET /download/", i % 2 ? AS("a") "\r\n" : AS("b") "\r\n");
    expect_once(&f, 2, "GET /download/", AS("a") "\r\n", "HTTP/1.1 429 ");
    expect_once(&f, 2, "GET /download/", AS("c") "\r\n", "HTTP/1.1 503 ");
    expect_once(&f, 1, "PUT /echo/", "Content-Length: 5\r\n\r\nhello", "\r\n\r\nhello");
    wait_for(gone == 1);
    unsigned complete = 0;
    for (unsigned i = 0; i < HOGS; i++) {
        complete += body_take(&hogs[i]) == DOWNLOAD;
        hang_up(&hogs[i]);
    }
    assert_int_equal(complete, HOGS - 1);
    finish(&f);
}

static void stop(struct task *t)
{
    struct fixture *f = container_of(t, struct fixture, task);
    http_server_stop(f->http);
    f->task_done = true;
}

static void calls_are_limited_and_end_with_the_node(void **state)
{
    static struct client clients[HTTP_CALLS_PER_ADDRESS_MAX];
    struct fixture f;
    (void)state;
    start(&f);
    for (unsigned i = 0; i < HTTP_CALLS_PER_ADDRESS_MAX; i++)
        clients[i] = request(&f, 1, "GET /hold", "\r\n");
    wait_for(held == HTTP_CALLS_PER_ADDRESS_MAX);
    expect_once(&f, 1, "GET /echo/", "\r\n", "HTTP/1.1 429 ");
    expect_once(&f, 2, "GET /echo/", "\r\n", "HTTP/1.1 200 ");
    f.task.run = stop;
    task_post(&f.server.loop.queue, &f.task);
    wait_for(f.task_done);
    assert_int_equal(gone, on_worker ? 0 : HTTP_CALLS_PER_ADDRESS_MAX);
    expect_once(&f, on_worker ? 2 : 1, "GET /echo/", "\r\n", "this node is stopping");
    for (unsigned i = 0; i < HTTP_CALLS_PER_ADDRESS_MAX; i++)
        hang_up(&clients[i]);
    finish(&f);
    assert_int_equal(gone, HTTP_CALLS_PER_ADDRESS_MAX);
}

static void pending_steps_end_with_the_node(void **state)
{
    struct fixture f;
    (void)state;
    start(&f);
    struct client up = begun(&f, "PUT /upload/whole", AS("a") LARGE_BODY);
    struct client down = begun(&f, "GET /download/", AS("a") "\r\n");
    body_send(&up, 0, PIECE);
    f.task.run = stop;
    task_post(&f.server.loop.queue, &f.task);
    wait_for(f.task_done);
    assert_int_equal(gone, on_worker ? 0 : 2);
    if (!on_worker)
        expect(&up, "HTTP/1.1 503 ");
    finish(&f);
    assert_true(gone == 2 && body_take(&down) < DOWNLOAD);
    hang_up(&up);
    hang_up(&down);
}

static void streams_end_with_their_client_or_a_drain(void **state)
{
    struct fixture f;
    struct order order;
    (void)state;
    start(&f);
    struct client stays = request(&f, 1, "GET /events", "\r\n");
    expect(&stays, "event: first\ndata: 1\n\n\r\n");
    expect_once(&f, 1, "GET /events", "\r\n", "event: first");
    expect_once(&f, 1, "HEAD /events", "\r\n", "text/event-stream");
    wait_for(gone == 2);
    server_drain(&f.server, 600000, 600000, &order);
    expect(&stays, "0\r\n\r\n");
    hear_end(&stays);
    hang_up(&stays);
    server_end(&f.server);
    assert_int_equal(gone, 3);
    http_server_free(&f.http);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(calls_reach_their_mount),
        cmocka_unit_test(bodies_of_every_size_arrive),
        cmocka_unit_test(a_large_body_is_read_only_on_demand),
        cmocka_unit_test(a_handler_hears_of_a_failed_upload),
        cmocka_unit_test(the_largest_holder_gives_way),
        cmocka_unit_test(an_account_has_a_share_of_the_calls),
        cmocka_unit_test(a_download_is_complete_even_in_a_drain),
        cmocka_unit_test(a_client_that_stops_reading_stops_its_handler),
        cmocka_unit_test(a_failed_download_is_visibly_incomplete),
        cmocka_unit_test(downloads_count_against_their_account),
        cmocka_unit_test(pending_steps_end_with_the_node),
        cmocka_unit_test(calls_are_limited_and_end_with_the_node),
        cmocka_unit_test(streams_end_with_their_client_or_a_drain),
    };
    for (size_t i = 0; i < sizeof pattern; i++)
        pattern[i] = (uint8_t)(i % PERIOD);
    int failed = cmocka_run_group_tests_name("on the main loop", tests, NULL, NULL);
    on_worker = true;
    return failed + cmocka_run_group_tests_name("on the workers", tests, NULL, NULL);
}
