/* One text by HTTPS: what comes, and what is no answer. */
#include "node/runtime/fetch.h"
#include "tests/unit/io/support_io.h"

struct asked {
    struct fetch fetch;
    unsigned done;
    char text[64], why[256]; /* "": none */
};

static void fetched(struct fetch *f, const struct http_answer *got, const char *why)
{
    struct asked *a = container_of(f, struct asked, fetch);
    const struct buf *text = got ? &got->body : NULL;
    a->done++;
    snprintf(a->text, sizeof a->text, "%.*s", text ? (int)buf_len(text) : 0, text ? (char *)text->base : "");
    snprintf(a->why, sizeof a->why, "%s", why ? why : "");
}

static void ask(struct pair *p, struct asked *a, SSL_CTX *ctx, const char *host)
{
    *a = (struct asked){.fetch = {.host = host, .path = "/x.txt", .done = fetched}};
    fetch_begin(&a->fetch, &p->loop, ctx, p->address, 20);
}

static const char request[] =
    "GET /x.txt HTTP/1.1\r\nHost: web.example\r\nUser-Agent: merlion\r\nConnection: close\r\n\r\n";

static void test_answers(void **state)
{
#define OK "HTTP/1.1 200 OK\r\n"
    static const struct {
        const char *host, *answer;
        bool hangs_up;
        const char *text, *why;
    } table[] = {
        {"web.example", OK "Content-Length: 5\r\n\r\nhello", false, "hello", ""},
        {"web.example", OK "\r\nhello", true, "hello", ""},
        {"web.example", OK "Content-Length: 9\r\n\r\nhello", true, "", "is malformed"},
        {"web.example", OK "Content-Length: 21\r\n\r\n", false, "", "too long"},
        {"web.example", "HTTP/1.1 301 Moved\r\nLocation: /y\r\nContent-Length: 0\r\n\r\n", false, "", "status 301"},
        {"web.example", "", true, "", "is malformed"},
        {"other.example", NULL, false, "", "certificate"},
    };
    SSL_CTX *server = test_server_ctx("web.example"), *client = test_client_ctx(server);
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct pair p;
        struct asked a;
        pair_open(&p);
        p.server_ctx = server;
        ask(&p, &a, client, table[i].host);
        if (table[i].answer) {
            pair_until(&p, slice_eq(buf_slice(&p.server.got), slice_str(request)));
            stream_write(p.server.s, slice_str(table[i].answer));
            if (table[i].hangs_up)
                end_close(&p.server, 1000);
        }
        pair_until(&p, a.done == 1);
        if (strcmp(a.text, table[i].text) != 0 || !strstr(a.why, table[i].why) || (a.why[0] && !table[i].why[0]))
            fail_msg("row %zu: \"%s\", %s", i, a.text, a.why);
        pair_close(&p);
    }
    SSL_CTX_free(server);
    SSL_CTX_free(client);
}

static void posted(struct fetch *f, const struct http_answer *got, const char *why)
{
    struct asked *a = container_of(f, struct asked, fetch);
    assert_null(why);
    a->done++;
    snprintf(a->text, sizeof a->text, "%d %.*s", got->status, (int)http_answer_field(got, "replay-nonce").n,
             (const char *)http_answer_field(got, "replay-nonce").p);
    assert_int_equal(http_answer_field(got, "Location").n, 0);
}

/* Whoever wants any status gets it, with the fields. */
static void test_post(void **state)
{
    static const char sent[] =
        "POST /x HTTP/1.1\r\nHost: web.example:14000\r\nUser-Agent: merlion\r\nConnection: close\r\n"
        "Content-Type: text/x\r\nContent-Length: 5\r\n\r\nhello";
    SSL_CTX *server = test_server_ctx("web.example"), *client = test_client_ctx(server);
    struct pair p;
    struct asked a = {.fetch = {.host = "web.example",
                                .path = "/x",
                                .port = 14000,
                                .post = SLICE_LITERAL("hello"),
                                .type = "text/x",
                                .any_status = true,
                                .done = posted}};
    (void)state;
    pair_open(&p);
    p.server_ctx = server;
    fetch_begin(&a.fetch, &p.loop, client, p.address, 20);
    pair_until(&p, buf_len(&p.server.got) == sizeof sent - 1);
    assert_true(slice_eq(buf_slice(&p.server.got), slice_str(sent)));
    stream_write(p.server.s, SLICE_LITERAL("HTTP/1.1 400 No\r\nReplay-Nonce: abc\r\nContent-Length: 0\r\n\r\n"));
    pair_until(&p, a.done == 1);
    assert_string_equal(a.text, "400 abc");
    pair_close(&p);
    SSL_CTX_free(server);
    SSL_CTX_free(client);
}

/* Nobody hears of what was given up. */
static void test_canceled(void **state)
{
    SSL_CTX *server = test_server_ctx("web.example"), *client = test_client_ctx(server);
    struct pair p;
    struct asked a;
    (void)state;
    pair_open(&p);
    p.server_ctx = server;
    ask(&p, &a, client, "web.example");
    pair_until(&p, buf_len(&p.server.got) > 0);
    fetch_cancel(&a.fetch);
    fetch_cancel(&a.fetch);
    pair_close(&p);
    assert_int_equal(a.done, 0);
    SSL_CTX_free(server);
    SSL_CTX_free(client);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_answers), cmocka_unit_test(test_post),
                                       cmocka_unit_test(test_canceled)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
