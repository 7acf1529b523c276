/* Requests that cross from a web listener's worker to a handler on the main loop, and what happens when either side ends first. */
#include "base/log.h"
#include "node/http/server.h"
#include "tests/unit/node/support_listener.h"

#include <stdio.h>
#include <sys/socket.h>

enum { LARGE = 16 * 1024 * 1024 };

static _Atomic unsigned held, gone;

static void echo(void *arg, struct http_call *call)
{
    struct slice name = http_call_header(call, "x-name");
    (void)arg;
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

static const struct http_mount mounts[] = {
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
static void start(struct fixture *f)
{
    struct server *s = &f->server;
    struct listener_config config = {
        .address = "127.0.0.1", .protocol = LISTENER_WEB, .proxy = true, .trusted_n = 1, .self_service = true};
    struct err_detail e;
    memset(f, 0, sizeof *f);
    held = gone = 0;
    log_set_level(LOG_ERROR);
    assert_int_equal(network_parse(SLICE_LITERAL("127.0.0.0/8"), &config.trusted[0]), 0);
    assert_int_equal(loop_init(&s->loop, "main"), 0);
    assert_int_equal(workers_start(&(struct workers_config){.n = 2}, &s->workers), 0);
    f->http = http_server_new(&s->loop, mounts, sizeof mounts / sizeof mounts[0]);
    const struct listeners_options options = {.host_name = "mx.test",
                                              .limits = &session_limits_default,
                                              .web_session_new = http_server_web_session,
                                              .web_arg = f->http};
    s->listeners = listeners_new(&s->loop, s->workers, &options);
    assert_int_equal(listener_open(s->listeners, &config, &s->proxy, &e), 0);
    assert_int_equal(loop_start(&s->loop), 0);
}

static void finish(struct fixture *f)
{
    server_close(&f->server);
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

static void body_send(struct client *c, size_t n)
{
    static const char zeros[64 * 1024];
    for (ssize_t sent; n > 0; n -= (size_t)sent) {
        sent = send(c->fd, zeros, n < sizeof zeros ? n : sizeof zeros, MSG_NOSIGNAL);
        assert_true(sent > 0);
    }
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
    expect_once(&f, 1, "GET /hold/more", "\r\n", "HTTP/1.1 404 ");
    expect_once(&f, 1, "GET /admin/", "\r\n", "HTTP/1.1 404 ");
    expect_once(&f, 1, "GET /account", "\r\n", "Location: /account/\r\n");
    expect_once(&f, 1, "PUT /echo/", "Content-Length: 65537\r\n\r\n", "larger than 65536 bytes");
    expect_once(&f, 1, "PUT /echo/", "Cookie: a=b\r\nContent-Length: 16777217\r\n\r\n", "\"code\":\"toobig\"");
    finish(&f);
}

/* One address fills the budget with bodies that it does not complete. */
static void the_largest_holder_gives_way(void **state)
{
    enum { HOGS = HTTP_BODIES_BUDGET / LARGE };
    static const char fields[] = "Cookie: a=b\r\nContent-Length: 16777216\r\n\r\n";
    static const char asking[] = "Cookie: a=b\r\nExpect: 100-continue\r\nContent-Length: 100\r\n\r\n";
    struct client hogs[HOGS];
    struct fixture f;
    char status[13] = "";
    (void)state;
    start(&f);
    for (unsigned i = 0; i < HOGS; i++)
        hogs[i] = request(&f, 1, "PUT /echo/", fields);
    for (size_t sent = 0; sent < LARGE; sent += 4096) /* in turns, so that none is too slow */
        for (unsigned i = 0; i < HOGS; i++)
            body_send(&hogs[i], sent ? 4096 : 4095);
    while (strcmp(status, "HTTP/1.1 503") != 0) { /* until all of that has been read */
        struct client c = request(&f, 1, "PUT /echo/", asking);
        assert_int_equal(take(&c, status, 12), 12);
        hang_up(&c);
    }
    expect_once(&f, 2, "PUT /echo/", "Content-Length: 5\r\n\r\nhello", "\r\n\r\nhello");
    unsigned refused = 0;
    for (unsigned i = 0; i < HOGS; i++) {
        body_send(&hogs[i], 1);
        assert_int_equal(take(&hogs[i], status, 12), 12);
        refused += strcmp(status, "HTTP/1.1 503") == 0;
        hang_up(&hogs[i]);
    }
    assert_int_equal(refused, 1);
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
    assert_int_equal(gone, HTTP_CALLS_PER_ADDRESS_MAX);
    expect_once(&f, 1, "GET /echo/", "\r\n", "this node is stopping");
    for (unsigned i = 0; i < HTTP_CALLS_PER_ADDRESS_MAX; i++)
        hang_up(&clients[i]);
    finish(&f);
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
        cmocka_unit_test(the_largest_holder_gives_way),
        cmocka_unit_test(calls_are_limited_and_end_with_the_node),
        cmocka_unit_test(streams_end_with_their_client_or_a_drain),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
