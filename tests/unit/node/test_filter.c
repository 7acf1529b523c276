/* node/transport/inbound/filter: what rspamd is asked, what it may answer, and a filter that is slow, talks nonsense or is gone. */
#include "node/transport/inbound/filter/filter.h"

#include "io/stream.h"
#include "node/transport/inbound/filter/teacher.h"
#include "tests/unit/support_folder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

/* ---- its answers ---- */

/* Feeds the body in portions of `step` bytes. */
static int answer_of(struct slice body, size_t step, struct filter_answer *a)
{
    struct filter_response r = {0};
    for (; body.n > 0; body = slice_from(body, step))
        filter_response_feed(&r, slice_first(body, step));
    int status = filter_answer_read(&r, a);
    filter_response_close(&r);
    return status;
}

#define REJECT "\"action\":\"reject\",\"score\":20"

static void answers(void **state)
{
    static const struct {
        const char *body;
        int status;
        enum filter_advice advice;
        const char *score, *words, *added;
        unsigned removed;
    } table[] = {
        {"{\"action\":\"no action\",\"score\":-1.25,\"symbols\":{}}", 0, FILTER_TAKE, "-1.25", "", "", 0},
        {"{\"action\":\"greylist\",\"score\":5}", 0, FILTER_TAKE, "5.00", "", "", 0},
        {"{\"action\":\"soft reject\",\"score\":5,\"messages\":{\"smtp_message\":\"Try again\\nlater\"}}", 0,
         FILTER_DEFER, "5.00", "Try again?later", "", 0},
        {"{\"action\":\"rewrite "
         "subject\",\"score\":7,\"milter\":{\"add_headers\":{\"X-A\":\"b\",\"X-C\":{\"value\":\"d,\\n\\te\","
         "\"order\":1},\"X-F\":[\"g\",{\"value\":\"h\"}]},\"remove_headers\":{\"X-A\":0,\"X-B\":[1,2]}}}",
         0, FILTER_JUNK, "7.00", "", "X-A: b\r\nX-C: d,\r\n\te\r\nX-F: g\r\nX-F: h\r\n", 3},
        {"{\"action\":\"add header\",\"score\":7,\"milter\":{\"add_headers\":{\"X A\":\"b\",\"X:\":\"b\",\"\":\"b\","
         "\"X-B\":\"c\\r\\nX-Evil: d\\r\\n\\r\\n\",\"X-C\":\"d\\n \"},\"remove_headers\":{\"\":0}}}",
         0, FILTER_JUNK, "7.00", "", "X-B: c X-Evil: d  \r\nX-C: d  \r\n", 0},
        {"{\"action\":\"reject\",\"score\":1e300}", 0, FILTER_REFUSE, NULL, "", "", 0},
        {"{\"action\":\"reject\"}", 0, FILTER_REFUSE, "unknown", "", "", 0},
        {" {\n\"score\" : nan, \"action\" : \"reject\"\n}\n", 0, FILTER_REFUSE, "unknown", "", "", 0},
        /* Text of the message. */
        {"{\"urls\":[\"a\\u0000b\",\"\xff\xc3\",\"\\ud800\",\"\x01\\x\"],\"\\u0000\":1e999," REJECT "}", 0,
         FILTER_REFUSE, "20.00", "", "", 0},
        {"{\"subject\":\"\\\\\\\"},\\\"action\\\":\\\"no action\\\\\",\"x\":{\"action\":\"no action\"}," REJECT "}", 0,
         FILTER_REFUSE, "20.00", "", "", 0},
        {"{" REJECT ",\"action\":\"no action\",\"score\":0}", 0, FILTER_REFUSE, "20.00", "", "", 0},
        {"{" REJECT ",\"messages\":{\"smtp_message\":\"a\\u0000b\",\"\\u0000\":1},\"milter\":{\"add_headers\":"
         "{\"X\":\"\\u0000 \xff \\ud800 \\udc00 \\q \\\\u0000 \\u00e4\xc3\xa4 \\ud83d\\ude00\x01\"}}}",
         0, FILTER_REFUSE, "20.00", "a?b", "X: ? ? ? ? ?q \\u0000 \xc3\xa4\xc3\xa4 \xf0\x9f\x98\x80 \r\n", 0},
        {"{" REJECT ",\"milter\":{\"add_headers\":{\"X\":nan}}}", 0, FILTER_REFUSE, "20.00", "", "", 0},
        {"{\"action\":1,\"score\":1}", ERR_PROTOCOL, FILTER_TAKE, "", "", "", 0},
        {"[\"action\"]", ERR_PROTOCOL, FILTER_TAKE, "", "", "", 0},
        {"{\"action\":\"reject\",\"score\":15", ERR_PROTOCOL, FILTER_TAKE, "", "", "", 0},
        {"", ERR_PROTOCOL, FILTER_TAKE, "", "", "", 0},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct filter_answer a = {0};
        assert_int_equal(answer_of(slice_str(table[i].body), 1, &a), table[i].status);
        assert_int_equal(a.advice, table[i].advice);
        if (table[i].score)
            assert_string_equal(a.score, table[i].score);
        assert_string_equal(a.words, table[i].words);
        assert_int_equal(a.removed_n, table[i].removed);
        if (!slice_eq(buf_slice(&a.added), slice_str(table[i].added)))
            fail_msg("%.*s", (int)buf_len(&a.added), (const char *)buf_slice(&a.added).p);
        filter_answer_close(&a);
    }
}

/* Neither the size nor the depth of another member voids the action. */
static void huge_answers(void **state)
{
    static const char *const names[] = {"urls", "milter", "messages"};
    static const size_t depths[] = {5000, JSON_MEMBER_MAX};
    (void)state;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        for (size_t k = 0; k < sizeof depths / sizeof depths[0]; k++) {
            struct filter_answer a = {0};
            struct buf body = {0};
            buf_printf(&body, "{\"%s\":", names[i]);
            for (size_t n = 0; n < 2 * depths[k]; n++)
                buf_append_byte(&body, n < depths[k] ? '[' : ']');
            buf_append_str(&body, "," REJECT "}");
            assert_int_equal(answer_of(buf_slice(&body), 65536, &a), 0);
            assert_int_equal(a.advice, FILTER_REFUSE);
            filter_answer_close(&a);
            buf_close(&body);
        }
}

static void learnt(void **state)
{
    static const struct {
        int http, status;
    } table[] = {{200, 0}, {208, 0}, {404, 0}, {204, ERR_DENIED}, {403, ERR_DENIED}, {500, ERR_UNAVAILABLE}};
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++)
        assert_int_equal(filter_learnt_read(table[i].http), table[i].status);
}

static void parts(void **state)
{
    static const char text[] = "Content-Type: a\r\ncontent-type:b\r\n Content-Type: c\r\nX-Content-Type: d\r\n\r\n"
                               "Content-Typ\r\nCONTENT-TYPE\r\n";
    (void)state;
    for (size_t cut = 0; cut < sizeof text; cut++) {
        struct filter_parts p = {0};
        filter_parts_feed(&p, slice_first(slice_make(text, sizeof text - 1), cut));
        filter_parts_feed(&p, slice_from(slice_make(text, sizeof text - 1), cut));
        assert_int_equal(p.n, 3);
    }
}

/* ---- a filter, on the same loop ---- */

#define ANSWER(json) "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n\r\n" json

struct rig {
    struct loop loop;
    struct metrics *metrics;
    struct filter *filter;
    uv_tcp_t listener;
    char address[32];
    const char *answer; /* when all of the request is there; NULL: never */
    uint64_t answer_n;  /* octets of nonsense behind it */
    bool hangs_up;      /* at once */
    unsigned connections, pings;
    struct buf got;
    struct stream *peer;
    unsigned done;
};
static struct rig rig;

static size_t request_length(struct slice in)
{
    const char *head = memmem(in.p, in.n, "\r\n\r\n", 4), *length = memmem(in.p, in.n, "Content-Length: ", 16);
    return head ? (size_t)(head + 4 - (const char *)in.p) + (length ? strtoul(length + 16, NULL, 10) : 0) : SIZE_MAX;
}

static void peer_close(void)
{
    if (rig.peer)
        stream_close(rig.peer, 1000);
    rig.peer = NULL;
}

static size_t peer_read(void *arg, struct slice in)
{
    (void)arg;
    buf_append_slice(&rig.got, in);
    if (!rig.answer || buf_len(&rig.got) < request_length(buf_slice(&rig.got)))
        return in.n;
    rig.pings += memcmp(buf_slice(&rig.got).p, "GET /ping", 9) == 0;
    stream_write(rig.peer, slice_str(rig.answer));
    for (uint64_t n = 0; n < rig.answer_n; n += 10)
        stream_write(rig.peer, SLICE_LITERAL("0123456789"));
    peer_close();
    return in.n;
}

static void peer_closed(void *arg, int status, const char *why)
{
    (void)arg, (void)status, (void)why;
    peer_close();
}

static void accepted(uv_stream_t *listener, int status)
{
    static const struct stream_events events = {.read = peer_read, .closed = peer_closed};
    uv_tcp_t *tcp = mem_alloc(sizeof *tcp);
    assert_int_equal(status, 0);
    uv_tcp_init(listener->loop, tcp);
    assert_int_equal(uv_accept(listener, (uv_stream_t *)tcp), 0);
    peer_close();
    buf_clear(&rig.got);
    rig.connections++;
    rig.peer = stream_accept(listener->loop, tcp, &events, NULL);
    if (rig.hangs_up)
        peer_close();
}

static int setup(void **state)
{
    struct sockaddr_in at;
    int n = sizeof at;
    (void)state;
    rig = (struct rig){.metrics = metrics_new()};
    assert_int_equal(loop_init(&rig.loop, "filter"), 0);
    uv_tcp_init(&rig.loop.uv, &rig.listener);
    uv_ip4_addr("127.0.0.1", 0, &at);
    assert_int_equal(uv_tcp_bind(&rig.listener, (struct sockaddr *)&at, 0), 0);
    assert_int_equal(uv_listen((uv_stream_t *)&rig.listener, 16, accepted), 0);
    uv_tcp_getsockname(&rig.listener, (struct sockaddr *)&at, &n);
    snprintf(rig.address, sizeof rig.address, "127.0.0.1:%u", ntohs(at.sin_port));
    rig.filter = filter_new(&rig.loop, rig.address, "", rig.metrics);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    peer_close();
    filter_cut(rig.filter);
    filter_free(&rig.filter);
    uv_close((uv_handle_t *)&rig.listener, NULL);
    loop_stop(&rig.loop);
    loop_run(&rig.loop);
    loop_close(&rig.loop);
    metrics_free(&rig.metrics);
    buf_close(&rig.got);
    return 0;
}

/* ---- a message for it ---- */

struct asked {
    struct filter_call call;
    uv_timer_t later; /* its pieces come from elsewhere */
    const char *piece;
    bool done;
};

static void piece_give(uv_timer_t *t)
{
    struct asked *a = t->data;
    filter_piece(&a->call, a->piece ? bytes_copy(slice_str(a->piece)) : NULL);
}

static void piece_next(struct filter_call *c)
{
    uv_timer_start(&container_of(c, struct asked, call)->later, piece_give, 0, 0);
}

static void on_done(struct filter_call *c)
{
    container_of(c, struct asked, call)->done = true;
}

static const struct slice recipients[] = {{(const uint8_t *)"ann@example.org", 15},
                                          {(const uint8_t *)"bob@example.org", 15}};

static void ask(struct asked *a, const char *piece, unsigned pieces)
{
    *a = (struct asked){.piece = piece};
    a->call.mail = (struct filter_mail){.client = "192.0.2.1",
                                        .client_name = "",
                                        .helo = "mx\r\nIP: 127.0.0.1",
                                        .sender = "",
                                        .id = "s1.1",
                                        .recipients = recipients,
                                        .recipient_n = 2,
                                        .header = SLICE_LITERAL("Subject: x\r\n\r\n"),
                                        .body_n = pieces * (piece ? strlen(piece) : 1)};
    a->call.next = piece_next;
    a->call.done = on_done;
    uv_timer_init(&rig.loop.uv, &a->later);
    a->later.data = a;
    filter_ask(rig.filter, &a->call);
}

static int finish(struct asked *a)
{
    while (!a->done)
        uv_run(&rig.loop.uv, UV_RUN_ONCE);
    uv_close((uv_handle_t *)&a->later, NULL);
    uv_run(&rig.loop.uv, UV_RUN_NOWAIT);
    filter_answer_close(&a->call.answer);
    return a->call.status;
}

static int ask_once(void)
{
    struct asked a;
    ask(&a, "some words\r\n", 1);
    return finish(&a);
}

static void asked_and_answered(void **state)
{
    struct asked a;
    (void)state;
    rig.answer = ANSWER("{\"action\":\"add header\",\"score\":7}");
    ask(&a, "some words\r\n", 3);
    assert_int_equal(finish(&a), 0);
    assert_int_equal(a.call.answer.advice, FILTER_JUNK);
    struct buf sent = {0};
    buf_printf(&sent,
               "POST /checkv2 HTTP/1.1\r\nHost: %s\r\nUser-Agent: merlion\r\nAccept: */*\r\nConnection: close\r\n"
               "Content-Type: message/rfc822\r\nIP: 192.0.2.1\r\nHelo: mx??IP: 127.0.0.1\r\nFrom: <>\r\n"
               "Rcpt: ann@example.org\r\nRcpt: bob@example.org\r\nQueue-Id: s1.1\r\n"
               "Content-Length: 50\r\n\r\nSubject: x\r\n\r\nsome words\r\nsome words\r\nsome words\r\n",
               rig.address);
    assert_true(slice_eq(buf_slice(&rig.got), buf_slice(&sent)));
    buf_close(&sent);
}

/* Filters take minutes for such a message: it is not shown to them, and that is no failure of theirs. */
static void nested(void **state)
{
    struct asked a;
    (void)state;
    rig.answer = ANSWER("{\"action\":\"no action\",\"score\":0}");
    for (unsigned i = 0; i < 10; i++) {
        ask(&a, "Content-Type: multipart/mixed; boundary=x\r\n\r\n--x\r\n", 20000);
        assert_int_equal(finish(&a), ERR_TOOBIG);
    }
    ask(&a, "x", FILTER_MAIL_MAX);
    assert_int_equal(finish(&a), ERR_TOOBIG);
    assert_int_equal(ask_once(), 0);
}

/* It lists all links of a message: who sends thousands does not switch it off by that. */
static void long_answers(void **state)
{
    (void)state;
    rig.answer = "HTTP/1.1 200 OK\r\nContent-Length: 1205260000\r\n\r\n";
    for (unsigned i = 0; i < FAILURES_MAX; i++)
        assert_int_not_equal(ask_once(), 0);
    assert_false(filter_is_silent(rig.filter));
}

static void useless(void **state)
{
    static const struct {
        const char *answer;
        uint64_t more;
        bool hangs_up;
        int status;
    } table[] = {{"HTTP/1.1 503 Busy\r\n\r\n", 0, false, ERR_UNAVAILABLE},
                 {"nonsense", 100000, false, ERR_PROTOCOL},
                 {ANSWER("{"), 0, false, ERR_PROTOCOL},
                 {ANSWER("["), 100000, false, ERR_PROTOCOL},
                 {NULL, 0, true, 0}};
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        rig.answer = table[i].answer;
        rig.answer_n = table[i].more;
        rig.hangs_up = table[i].hangs_up;
        int status = ask_once();
        assert_true(table[i].status ? status == table[i].status : status < 0);
    }
}

/* After some failures it is left alone, until it answers again. */
static void breaker(void **state)
{
    (void)state;
    rig.hangs_up = true;
    for (unsigned i = 0; i < 5; i++)
        assert_int_not_equal(ask_once(), 0);
    unsigned before = rig.connections;
    for (unsigned i = 0; i < 100; i++)
        assert_int_equal(ask_once(), ERR_UNAVAILABLE);
    assert_true(rig.connections <= before + 1); /* a ping at most */
    rig.hangs_up = false;
    rig.answer = ANSWER("{\"action\":\"no action\",\"score\":0}");
    while (rig.pings == 0)
        uv_run(&rig.loop.uv, UV_RUN_ONCE);
    while (ask_once() != 0)
        continue;
}

/* It answers pings and chokes on mail: one message finds that out, and the others go on without it. */
static void on_trial(void **state)
{
    struct asked a, b;
    (void)state;
    rig.answer = "HTTP/1.1 503 Busy\r\n\r\n";
    for (unsigned i = 0; i < 5; i++)
        assert_int_not_equal(ask_once(), 0);
    assert_true(filter_is_silent(rig.filter));
    rig.answer = "HTTP/1.1 200 OK\r\n\r\n";
    while (filter_is_silent(rig.filter))
        uv_run(&rig.loop.uv, UV_RUN_ONCE);
    unsigned before = rig.connections;
    ask(&a, "x", 1);
    ask(&b, "x", 1);
    assert_true(b.done && !a.done);
    assert_int_equal(finish(&b), ERR_UNAVAILABLE);
    assert_int_not_equal(finish(&a), 0);
    assert_int_equal(rig.connections, before + 1);
    assert_true(filter_is_silent(rig.filter));
}

/* What is under way when the node stops ends at once, also while a piece is being read. */
static void cut(void **state)
{
    struct asked a, b;
    (void)state;
    ask(&a, "some words\r\n", 1000);
    while (rig.connections == 0)
        uv_run(&rig.loop.uv, UV_RUN_ONCE);
    filter_cut(rig.filter);
    assert_int_equal(finish(&a), ERR_UNAVAILABLE);
    ask(&b, "x", 1);
    assert_int_equal(finish(&b), ERR_UNAVAILABLE);
}

/* Its octets are gone, as others needed the memory. */
static void unreadable(void **state)
{
    struct asked a;
    (void)state;
    for (unsigned i = 0; i < 10; i++) {
        ask(&a, NULL, 1);
        assert_int_equal(finish(&a), ERR_UNAVAILABLE);
    }
    rig.answer = ANSWER("{\"action\":\"no action\",\"score\":0}");
    assert_int_equal(ask_once(), 0);
}

/* ---- what users say ---- */

struct kept {
    struct services services;
    struct teacher *teacher;
    struct blob_append append;
    const char *dir;
    struct body_hash hash;
};

static void appended(struct task *t)
{
    t->run = NULL;
}

/* A node that has this message. */
static void keep(struct kept *k, struct slice message)
{
    struct err_detail e;
    *k = (struct kept){.dir = folder_make(), .hash = body_hash_of(message)};
    assert_int_equal(store_open(k->dir, &(struct store_options){.no_sync = true}, &k->services.store, &e), 0);
    assert_int_equal(blob_open(k->dir, &(struct blob_options){.no_sync = true}, &k->services.blobs, &e), 0);
    k->services.compute = compute_new(1);
    k->append =
        (struct blob_append){.task.run = appended, .home = &rig.loop.queue, .record = blob_encode(&k->hash, message)};
    blob_append(k->services.blobs, &k->append);
    while (k->append.task.run)
        uv_run(&rig.loop.uv, UV_RUN_ONCE);
    assert_int_equal(k->append.status, 0);
    bytes_unref(&k->append.record);
    k->teacher = teacher_new(&k->services, &rig.loop, rig.address, rig.metrics);
}

static void drop(struct kept *k)
{
    teacher_cut(k->teacher);
    compute_free(&k->services.compute);
    uv_run(&rig.loop.uv, UV_RUN_NOWAIT);
    teacher_free(&k->teacher);
    uv_run(&rig.loop.uv, UV_RUN_NOWAIT);
    blob_close(&k->services.blobs);
    store_close(&k->services.store);
    folder_remove(k->dir);
}

static void until(const char *outcome, uint64_t n)
{
    while (metrics_sum(rig.metrics, "merlion_lessons_total", outcome) < n)
        uv_run(&rig.loop.uv, UV_RUN_ONCE);
}

static void taught(void **state)
{
    static const char head[] = "POST /learnspam HTTP/1.1\r\n";
    struct kept k;
    struct buf message = {0};
    (void)state;
    while (buf_len(&message) < 300000) /* some pieces */
        buf_printf(&message, "%09zu\n", buf_len(&message));
    keep(&k, buf_slice(&message));
    rig.answer = "HTTP/1.1 200 OK\r\n\r\n{\"success\":true}";
    teacher_judged(k.teacher, 1, &k.hash, true);
    until("outcome=\"learnt\"", 1);
    struct slice got = buf_slice(&rig.got);
    assert_memory_equal(got.p, head, sizeof head - 1);
    assert_int_equal(got.n, request_length(got));
    assert_true(slice_eq(slice_from(got, got.n - buf_len(&message)), buf_slice(&message)));
    rig.answer = "HTTP/1.1 500 Later\r\n\r\n"; /* as long as it likes */
    teacher_judged(k.teacher, 1, &k.hash, false);
    for (unsigned n = rig.connections; rig.connections == n || rig.peer;)
        uv_run(&rig.loop.uv, UV_RUN_ONCE);
    rig.answer = "HTTP/1.1 208 Known\r\n\r\n";
    until("outcome=\"learnt\"", 2);
    assert_memory_equal(buf_slice(&rig.got).p, "POST /learnham ", 15);
    rig.answer = "HTTP/1.1 403 No\r\n\r\n";
    teacher_judged(k.teacher, 1, &k.hash, true);
    until("outcome=\"refused\"", 1);
    teacher_judged(k.teacher, 1, &k.hash, true); /* and the node stops */
    drop(&k);
    buf_close(&message);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(answers),
                                       cmocka_unit_test(huge_answers),
                                       cmocka_unit_test(learnt),
                                       cmocka_unit_test(parts),
                                       TEST(asked_and_answered),
                                       TEST(nested),
                                       TEST(long_answers),
                                       TEST(useless),
                                       TEST(breaker),
                                       TEST(on_trial),
                                       TEST(cut),
                                       TEST(unreadable),
                                       TEST(taught)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
