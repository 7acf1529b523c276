/* The HTTP session: parsing, bodies, asynchronous responses, streams and deadlines, in simulated time. */
#include "protocol/http/session.h"
#include "tests/unit/protocol/support_client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { IDLE_MS = 15000 };

/* Responds to "/later" and "/paused" when the test says so, and to the rest with "METHOD|path|query|X-Test|body". */
struct fixture {
    struct http_handler handler; /* first */
    struct client client;
    struct http_session *http;
    struct buf body;
    uint64_t body_max;
    unsigned ends, aborts, drains;
    bool has_unsent; /* the host's */
};

static struct fixture *fixture_of(struct http_handler *h)
{
    return (struct fixture *)(void *)h;
}

static bool on_begin(struct http_handler *h, const struct http_request *r)
{
    buf_clear(&fixture_of(h)->body);
    h->body_max = fixture_of(h)->body_max;
    if (slice_eq(r->path, SLICE_LITERAL("/paused")))
        http_body_pause(h->session);
    return !slice_eq(r->path, SLICE_LITERAL("/none"));
}

static void on_body(struct http_handler *h, struct slice piece)
{
    buf_append_slice(&fixture_of(h)->body, piece);
}

static void on_end(struct http_handler *h, const struct http_request *r)
{
    struct fixture *f = fixture_of(h);
    const struct slice parts[] = {r->path, r->query, http_field_find(r->fields, "x-test"), buf_slice(&f->body)};
    struct buf text = {0};
    f->ends++;
    if (slice_eq(r->path, SLICE_LITERAL("/later")))
        return;
    buf_append_str(&text, r->method);
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        buf_append_byte(&text, '|');
        buf_append_slice(&text, parts[i]);
    }
    http_respond(h->session, &(struct http_response){.status = 200}, buf_slice(&text));
    buf_close(&text);
}

static void on_abort(struct http_handler *h)
{
    fixture_of(h)->aborts++;
}

static void on_drained(struct http_handler *h)
{
    fixture_of(h)->drains++;
}

static void start_with(struct fixture *f, bool accepts_bare_lf)
{
    static const struct http_handler_ops ops = {.begin = on_begin,
                                                .body = on_body,
                                                .end = on_end,
                                                .abort = on_abort,
                                                .drained = on_drained,
                                                .uses_problem_json = true};
    *f = (struct fixture){.handler.ops = &ops, .body_max = 10};
    client_init(&f->client);
    const struct http_session_options options = {.idle_ms = IDLE_MS, .accepts_bare_lf = accepts_bare_lf};
    f->http = http_session_new(&f->client.host, NULL, &f->client.peer, &options);
    http_session_add(f->http, &f->handler);
    client_attach(&f->client, http_session_base(f->http));
}

static void start(struct fixture *f)
{
    start_with(f, false);
}

static void finish(struct fixture *f)
{
    client_close(&f->client);
    buf_close(&f->body);
}

static const char *output(struct fixture *f)
{
    client_pump(&f->client);
    return client_take(&f->client);
}

/* As a host's timer, for a client that has just been heard from. */
static void time_pass(struct fixture *f, int64_t ms)
{
    struct session *s = f->client.session;
    f->client.now_ms += ms;
    http_session_tick(f->http, f->has_unsent);
    if (s->ops->idle_timeout_ms(s) < IDLE_MS)
        s->ops->timed_out(s);
}

#define GET(path, fields) "GET " path " HTTP/1.1\r\nHost: x\r\n" fields "\r\n"
#define POST(path, fields) "POST " path " HTTP/1.1\r\nHost: x\r\n" fields "\r\n"
#define CHUNKED POST("/", "Transfer-Encoding: chunked\r\n")
#define NEXT GET("/next", "")

static void requests_are_accepted(void **state)
{
    static const struct {
        const char *request, *response;
    } rows[] = {
        {GET("/a?b=c", "X-Test:  v \r\n"), "\r\n\r\nGET|/a|b=c|v|HTTP"},
        {GET("/", "Empty:\r\nX-Test: 1\r\nX-Test: 2\r\n"), "GET|/||1|HTTP"},
        {GET("/", "X-Test:\r\nOther: 1\r\n"), "GET|/|||HTTP"},
        {"\r\n" GET("https://x/a?b", ""), "GET|/a|b||HTTP"},
        {GET("/", "Content-Length: 0\r\n"), "GET|/|||HTTP"},
        {"HEAD /a HTTP/1.1\r\nHost: x\r\n\r\n", "Content-Length: 9\r\nConnection: keep-alive\r\n\r\nHTTP"},
        {"GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n", "GET|/|||HTTP"},
        {"DELETE /a HTTP/1.1\r\nHost: x\r\n\r\n", "DELETE|/a|||HTTP"},
        {POST("/", ""), "POST|/|||HTTP"},
        {POST("/", "Content-Length: 10\r\n") "0123\n56789", "POST|/|||0123\n56789HTTP"},
        {CHUNKED "3;x=y\r\na\nc\r\n7\r\n1234567\r\n0\r\nX-Test: trailer\r\n\r\n", "POST|/|||a\nc1234567HTTP"},
        {POST("/", "Connection: Upgrade\r\nUpgrade: h2c\r\nContent-Length: 1\r\n") "a", "POST|/|||aHTTP"},
        {GET("/", "Connection: Upgrade\r\nUpgrade: h2c\r\n"), "GET|/|||HTTP"},
        {GET("/none", ""), "404 Not Found\nHTTP"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        for (size_t cut = 0; cut <= strlen(rows[i].request); cut++) {
            struct fixture f;
            char rest[300];
            start(&f);
            snprintf(rest, sizeof rest, "%s" NEXT, rows[i].request + cut);
            client_send(&f.client, rows[i].request, cut);
            client_say(&f.client, rest);
            const char *got = output(&f);
            if (!strstr(got, rows[i].response) || !strstr(got, "GET|/next|") || f.client.session->closing)
                fail_msg("row %zu, cut at %zu: %s", i, cut, got);
            finish(&f);
        }
}

static void requests_are_refused(void **state)
{
    static const struct {
        const char *request;
        int status;
    } rows[] = {
        {"GET / HTTP/1.1\r\n\r\n", 400},
        {GET("/", "Host: y\r\n"), 400},
        {"GET / HTTP/1.1\nHost: x\n\n", 400},
        {GET("/", "A: 1\nB: 2\r\n"), 400},
        {GET("/", "A: 1\rB: 2\r\n"), 400},
        {GET("/", "A: 1\r\n folded\r\n"), 400},
        {GET("/", ": 1\r\n"), 400},
        {GET("/", "A\r\n"), 400},
        {GET("/", "A: \001\r\n"), 400},
        {GET("/\303\244", ""), 400},
        {GET("*", ""), 400},
        {GET("/", "Content-Length: 1\r\n") "a", 400},
        {"GET / RTSP/1.0\r\n\r\n", 400},
        {"GET /\r\n\r\n", 400},
        {"GET / HTTP/2.0\r\n\r\n", 505},
        {"BREW / HTTP/1.1\r\nHost: x\r\n\r\n", 405},
        {"CONNECT x:25 HTTP/1.1\r\nHost: x\r\n\r\n", 400},
        {POST("/", "Content-Length : 1\r\n") "a", 400},
        {POST("/", "Content-Length: 1\r\nContent-Length: 1\r\n") "a", 400},
        {POST("/", "Content-Length: 1, 1\r\n") "a", 400},
        {POST("/", "Content-Length: +1\r\n") "a", 400},
        {POST("/", "Content-Length:\r\n"), 400},
        {POST("/", "Content-Length: 18446744073709551617\r\n") "a", 400},
        {POST("/", "Content-Length: 5\r\nTransfer-Encoding: chunked\r\n") "0\r\n\r\n", 400},
        {POST("/", "Transfer-Encoding: gzip, chunked\r\n") "0\r\n\r\n", 400},
        {POST("/", "Transfer-Encoding: identity\r\n"), 400},
        {POST("/", "Transfer-Encoding:\r\n"), 400},
        {POST("/", "Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n") "0\r\n\r\n", 400},
        {"POST / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", 400},
        {CHUNKED "1\na\r\n0\r\n\r\n", 400},
        {CHUNKED "1\r\nab\r\n0\r\n\r\n", 400},
        {CHUNKED "1;a\nb\r\na\r\n0\r\n\r\n", 400},
        {CHUNKED "0\r\nA: 1\n\n", 400},
        {CHUNKED "g\r\n", 400},
        {POST("/", "Expect: 100-continue\r\nContent-Length: 11\r\n"), 413},
        {CHUNKED "6\r\n123456\r\n5\r\n12345", 413},
        {POST("/none", "Content-Length: 27\r\n"), 404},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        for (size_t step = 0; step <= 1; step++) {
            struct fixture f;
            char want[32];
            start(&f);
            f.client.step = step;
            client_say(&f.client, rows[i].request);
            bool is_prompt = f.client.session->closing;
            client_say(&f.client, NEXT);
            const char *got = output(&f);
            snprintf(want, sizeof want, "HTTP/1.1 %d ", rows[i].status);
            if (strncmp(got, want, strlen(want)) != 0 || !strstr(got, "Connection: close") || !is_prompt || f.ends)
                fail_msg("row %zu, step %zu: %s", i, step, got);
            finish(&f);
        }
}

static void bare_lf_ends_the_connection(void **state)
{
    struct fixture f;
    (void)state;
    start_with(&f, true);
    client_expect(&f.client, "GET / HTTP/1.1\nHost: x\n\n" NEXT, "HTTP/1.1 200…");
    assert_true(f.client.session->closing && f.ends == 1);
    finish(&f);
    start_with(&f, true);
    client_expect(&f.client, "POST / HTTP/1.1\nHost: x\nContent-Length: 1\n\na", "HTTP/1.1 400…");
    finish(&f);
}

static void endless_input_is_refused(void **state)
{
    static const struct {
        const char *start, *repeated, *response;
    } rows[] = {
        {"", "\r\n", "HTTP/1.1 431"},
        {"GET /", "a", "HTTP/1.1 431"},
        {CHUNKED "1;", "a", "HTTP/1.1 400"},
        {CHUNKED, "0", "HTTP/1.1 400"},
        {CHUNKED "0\r\n", "A: 1\r\n", "HTTP/1.1 400"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct fixture f;
        start(&f);
        client_say(&f.client, rows[i].start);
        for (size_t n = 0; n <= HTTP_HEAD_MAX; n += strlen(rows[i].repeated))
            client_say(&f.client, rows[i].repeated);
        assert_non_null(strstr(output(&f), rows[i].response));
        finish(&f);
    }
}

static void pipelined_requests_wait_for_the_response(void **state)
{
    struct fixture f;
    (void)state;
    start(&f);
    client_expect(&f.client, GET("/later", "") NEXT, "");
    time_pass(&f, 600000);
    assert_int_equal(f.ends, 1);
    http_respond(f.http, &(struct http_response){204, NULL, SLICE_LITERAL("Cache-Control: no-cache\r\n")},
                 SLICE_LITERAL("dropped"));
    client_expect(&f.client, "",
                  "HTTP/1.1 204 No Content\r\nX-Content-Type-Options: nosniff\r\nCache-Control: no-cache\r\n"
                  "Connection: keep-alive\r\n\r\nHTTP/1.1 200 OK\r\nCache-Control: no-store\r\n…");
    client_say(&f.client, GET("/later", ""));
    finish(&f);
    assert_int_equal(f.aborts, 1);
}

static void a_paused_body_is_not_read(void **state)
{
    struct fixture f;
    (void)state;
    start(&f);
    client_expect(&f.client, POST("/paused", "Expect: 100-continue\r\nContent-Length: 4\r\n"), "");
    time_pass(&f, 600000); /* not the client's time */
    http_body_resume(f.http);
    client_expect(&f.client, "ab", "HTTP/1.1 100 Continue\r\n\r\n");
    http_body_pause(f.http);
    client_expect(&f.client, "cd", "");
    assert_int_equal(buf_len(&f.body), 2);
    http_body_resume(f.http);
    assert_non_null(strstr(output(&f), "POST|/paused|||abcd"));
    finish(&f);
}

static void a_slow_head_is_refused(void **state)
{
    struct fixture f;
    (void)state;
    start(&f);
    time_pass(&f, HTTP_HEAD_MS);
    assert_string_equal(output(&f), ""); /* it has asked nothing */
    assert_true(f.client.session->closing);
    finish(&f);
    start(&f);
    client_expect(&f.client, NEXT, "HTTP/1.1 200…");
    time_pass(&f, IDLE_MS - 1);
    client_say(&f.client, "GET /");
    for (int i = 0; i < HTTP_HEAD_MS / 1000; i++) {
        client_expect(&f.client, "a", "");
        f.client.now_ms += 1000;
    }
    client_expect(&f.client, "a", "HTTP/1.1 408…");
    finish(&f);
}

static void a_slow_body_is_refused(void **state)
{
    static const char piece[8 * HTTP_BODY_RATE];
    struct fixture f;
    (void)state;
    start(&f);
    f.body_max = 1 << 24;
    client_say(&f.client, POST("/", "Content-Length: 16000000\r\n"));
    for (int i = 0; i < 60; i++) {
        time_pass(&f, 1000);
        client_send(&f.client, piece, i < 30 ? HTTP_BODY_RATE : sizeof piece);
    }
    assert_string_equal(output(&f), "");
    for (int i = 0; i < 11; i++) { /* the fast seconds have earned no reserve */
        time_pass(&f, 1000);
        client_send(&f.client, piece, 100);
    }
    assert_non_null(strstr(output(&f), "\"status\":408"));
    assert_int_equal(f.aborts, 1);
    finish(&f);
}

static void events_begin(struct fixture *f, const char *request)
{
    start(f);
    client_say(&f->client, request);
    assert_true(
        http_stream_begin(f->http, &(struct http_response){.status = 200, .content_type = "text/event-stream"}));
}

static void streams_are_chunked_and_kept_alive(void **state)
{
    struct fixture f;
    (void)state;
    events_begin(&f, GET("/later", "") NEXT);
    assert_non_null(strstr(output(&f), "Transfer-Encoding: chunked\r\n"));
    assert_true(http_stream_write(f.http, SLICE_LITERAL("")) && http_stream_write(f.http, SLICE_LITERAL("data: a")));
    time_pass(&f, HTTP_COMMENT_MS);
    assert_string_equal(output(&f), "7\r\ndata: a\r\n"); /* no comment inside an event */
    assert_true(http_stream_write(f.http, SLICE_LITERAL("\n\n")));
    time_pass(&f, HTTP_COMMENT_MS);
    assert_string_equal(output(&f), "2\r\n\n\n\r\ne\r\n: keep-alive\n\n\r\n");
    http_stream_end(f.http);
    client_expect(&f.client, "", "0\r\n\r\nHTTP/1.1 200…");
    finish(&f);

    events_begin(&f, "GET /later HTTP/1.0\r\nConnection: keep-alive\r\n\r\n");
    assert_true(http_stream_write(f.http, SLICE_LITERAL("a")));
    http_stream_end(f.http);
    assert_non_null(strstr(output(&f), "nosniff\r\nConnection: close\r\n\r\na"));
    finish(&f);

    start(&f);
    client_say(&f.client, "HEAD /later HTTP/1.1\r\nHost: x\r\n\r\n");
    assert_false(http_stream_begin(f.http, &(struct http_response){.status = 200}));
    assert_true(f.aborts == 1 && !f.client.session->blocked);
    finish(&f);
}

static void streams_without_a_reader_are_cut(void **state)
{
    static const char piece[64 * 1024];
    struct fixture f;
    size_t written = 0;
    (void)state;
    events_begin(&f, GET("/later", ""));
    while (http_stream_write(f.http, slice_make(piece, sizeof piece))) {
        written += sizeof piece;
        assert_true(written <= HTTP_STREAM_BACKLOG_MAX + sizeof piece);
    }
    assert_true(f.aborts == 1 && f.client.session->closing && buf_len(&f.client.session->out) == 0);
    finish(&f);

    events_begin(&f, GET("/later", ""));
    f.client.session->hung_up = true;
    time_pass(&f, 1000);
    assert_true(f.aborts == 1 && f.client.session->closing);
    finish(&f);
}

static void a_drain_ends_streams_but_not_requests(void **state)
{
    struct fixture f;
    (void)state;
    events_begin(&f, GET("/later", ""));
    http_session_retire(f.http);
    time_pass(&f, 600000);
    assert_non_null(strstr(output(&f), "keep-alive\n\n"));
    f.client.session->ops->shutdown(f.client.session);
    time_pass(&f, HTTP_STREAM_GRACE_MS - 1);
    assert_false(f.client.session->closing);
    time_pass(&f, 1);
    assert_string_equal(output(&f), "0\r\n\r\n");
    assert_true(f.aborts == 1 && f.client.session->closing);
    finish(&f);

    start(&f);
    client_say(&f.client, POST("/", "Content-Length: 2\r\n") "a");
    f.client.session->ops->shutdown(f.client.session);
    client_say(&f.client, "b" NEXT);
    assert_non_null(strstr(output(&f), "Connection: close\r\n\r\nPOST|/|||ab"));
    assert_int_equal(f.ends, 1);
    finish(&f);
}

static void download_begin(struct fixture *f, const char *request, uint64_t length)
{
    start(f);
    client_say(&f->client, request);
    assert_true(http_download_begin(f->http, &(struct http_response){.status = 200}, length));
}

static void a_drain_lets_a_chunked_response_finish(void **state)
{
    struct fixture f;
    (void)state;
    start(&f);
    client_say(&f.client, GET("/later", ""));
    assert_true(http_stream_begin(f.http, &(struct http_response){.status = 200}));
    f.client.session->ops->shutdown(f.client.session);
    time_pass(&f, HTTP_STREAM_GRACE_MS);
    assert_true(f.aborts == 0 && http_stream_write(f.http, SLICE_LITERAL("rest")));
    http_stream_end(f.http);
    assert_non_null(strstr(output(&f), "rest\r\n0\r\n\r\n"));
    assert_true(f.client.session->closing);
    finish(&f);
}

static int64_t idle_limit(struct fixture *f)
{
    return f->client.session->ops->idle_timeout_ms(f->client.session);
}

static void downloads_have_a_length_at_every_split(void **state)
{
    const struct slice body = SLICE_LITERAL("a\n\nbc");
    struct fixture f;
    (void)state;
    for (size_t split = 0; split <= body.n; split++) {
        download_begin(&f, GET("/later", "") NEXT, body.n);
        assert_true(http_stream_write(f.http, slice_first(body, split)));
        time_pass(&f, HTTP_COMMENT_MS);
        assert_true(http_stream_write(f.http, slice_from(body, split)));
        http_stream_end(f.http);
        assert_non_null(strstr(output(&f), "Content-Length: 5\r\nConnection: keep-alive\r\n\r\na\n\nbcHTTP/1.1 200"));
        assert_int_equal(idle_limit(&f), IDLE_MS);
        finish(&f);
    }
    start(&f);
    client_say(&f.client, "HEAD /later HTTP/1.1\r\nHost: x\r\n\r\n" NEXT);
    assert_false(http_download_begin(f.http, &(struct http_response){.status = 200}, 5));
    assert_non_null(strstr(output(&f), "Content-Length: 5\r\nConnection: keep-alive\r\n\r\nHTTP/1.1 200"));
    assert_int_equal(f.aborts, 1);
    finish(&f);
}

static void an_incomplete_body_never_looks_complete(void **state)
{
    struct fixture f;
    (void)state;
    for (size_t sent = 0; sent < 3; sent++) {
        download_begin(&f, GET("/later", "") NEXT, 3);
        assert_true(http_stream_write(f.http, slice_make("abc", sent)));
        output(&f);
        http_stream_end(f.http);
        assert_string_equal(output(&f), ""); /* the next response would pass for the rest */
        assert_true(f.client.session->closing && f.ends == 1);
        finish(&f);
    }
    events_begin(&f, GET("/later", "") NEXT);
    output(&f);
    http_stream_abort(f.http);
    assert_string_equal(output(&f), ""); /* no last chunk */
    assert_true(f.client.session->closing && f.ends == 1);
    finish(&f);
    assert_int_equal(f.aborts, 0);
}

static void a_stream_has_room_when_its_client_reads(void **state)
{
    static const char piece[SESSION_OUT_LOW];
    struct fixture f;
    (void)state;
    download_begin(&f, GET("/later", ""), 2 * sizeof piece);
    assert_true(http_stream_has_room(f.http) && http_stream_write(f.http, slice_make(piece, sizeof piece)));
    f.client.session->ops->go_on(f.client.session);
    assert_true(!http_stream_has_room(f.http) && f.drains == 0);
    output(&f);
    assert_true(http_stream_has_room(f.http) && f.drains == 1);
    assert_int_equal(idle_limit(&f), HTTP_DOWNLOAD_STALL_MS);
    f.client.session->ops->timed_out(f.client.session);
    assert_true(f.aborts == 1 && f.client.session->closing);
    finish(&f);
}

/* Each reason for closing the connection waits until the host has sent the last byte. */
static void the_end_of_a_download_is_flushed(void **state)
{
    enum { CLOSE_FIELD, HUNG_UP, DRAIN_DURING, DRAIN_AFTER, KEEP_ALIVE, CASES };
    (void)state;
    for (int i = 0; i < CASES; i++) {
        struct fixture f;
        download_begin(&f, i == CLOSE_FIELD ? GET("/later", "Connection: close\r\n") : GET("/later", ""), 1);
        struct session *s = f.client.session;
        s->hung_up = i == HUNG_UP;
        if (i == DRAIN_DURING)
            s->ops->shutdown(s);
        time_pass(&f, HTTP_STREAM_GRACE_MS);
        assert_true(http_stream_write(f.http, SLICE_LITERAL("a")));
        http_stream_end(f.http);
        if (i == DRAIN_AFTER)
            s->ops->shutdown(s);
        time_pass(&f, 1000);
        assert_non_null(strstr(output(&f), "\r\n\r\na"));
        f.has_unsent = true;
        time_pass(&f, 60000);
        assert_true(!s->closing && idle_limit(&f) == HTTP_DOWNLOAD_STALL_MS);
        f.has_unsent = false;
        time_pass(&f, 1000);
        assert_true(i == KEEP_ALIVE ? !s->closing && idle_limit(&f) == IDLE_MS : s->closing);
        finish(&f);
        assert_int_equal(f.aborts, 0);
    }
}

static void text_cannot_add_fields(void **state)
{
    struct buf out = {0};
    (void)state;
    http_field_format(&out, "A", SLICE_LITERAL("1\r\nB: 2"));
    http_event_format(&out, "e", SLICE_LITERAL("1\r\n2\revent: f\n"));
    buf_append_byte(&out, 0);
    assert_string_equal((const char *)buf_slice(&out).p,
                        "A: 1  B: 2\r\nevent: e\ndata: 1\ndata: 2\ndata: event: f\ndata: \n\n");
    buf_close(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_are_accepted),
        cmocka_unit_test(requests_are_refused),
        cmocka_unit_test(bare_lf_ends_the_connection),
        cmocka_unit_test(endless_input_is_refused),
        cmocka_unit_test(pipelined_requests_wait_for_the_response),
        cmocka_unit_test(a_paused_body_is_not_read),
        cmocka_unit_test(a_slow_head_is_refused),
        cmocka_unit_test(a_slow_body_is_refused),
        cmocka_unit_test(streams_are_chunked_and_kept_alive),
        cmocka_unit_test(streams_without_a_reader_are_cut),
        cmocka_unit_test(a_drain_ends_streams_but_not_requests),
        cmocka_unit_test(a_drain_lets_a_chunked_response_finish),
        cmocka_unit_test(downloads_have_a_length_at_every_split),
        cmocka_unit_test(an_incomplete_body_never_looks_complete),
        cmocka_unit_test(a_stream_has_room_when_its_client_reads),
        cmocka_unit_test(the_end_of_a_download_is_flushed),
        cmocka_unit_test(text_cannot_add_fields),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
