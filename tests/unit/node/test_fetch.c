/* node/core/runtime/fetch: requests, responses, limits, TLS verification and the private-address guard, against a server on loopback. */
#include "node/core/runtime/fetch.h"

#include "io/dns.h"
#include "tests/unit/io/support_io.h"

#include <openssl/pem.h>
#include <stdio.h>
#include <stdlib.h>

#define OK "HTTP/1.1 200 OK\r\n"
#define CHUNKED OK "Transfer-Encoding: chunked\r\n\r\n"
#define HELLO OK "Content-Length: 5\r\n\r\nhello"

static SSL_CTX *server_tls, *client_tls;

struct rig {
    struct pair pair;
    struct fetch_client *client;
    struct fetch fetch;
    char url[128];
    unsigned done;
    int status;
    char body[64], nonce[16], why[256];
    struct slice unsent; /* for fetch.read */
    bool starved;
};

static void text_copy(char *out, size_t n, struct slice text)
{
    snprintf(out, n, "%.*s", (int)text.n, text.n ? (const char *)text.p : "");
}

static void fetched(struct fetch *f, const struct fetch_response *response, const char *why)
{
    struct rig *r = container_of(f, struct rig, fetch);
    r->done++;
    assert_int_equal(response == NULL, f->error != 0);
    if (!response) {
        text_copy(r->why, sizeof r->why, slice_str(why));
        return;
    }
    r->status = response->status;
    text_copy(r->body, sizeof r->body, response->body);
    text_copy(r->nonce, sizeof r->nonce, fetch_header(response, "replay-nonce"));
    assert_int_equal(fetch_header(response, "Missing").n, 0);
}

/* origin: the URL up to its port. */
static void rig_open(struct rig *r, const char *origin)
{
    memset(r, 0, sizeof *r);
    pair_open(&r->pair);
    r->pair.server_ctx = strncmp(origin, "https", 5) == 0 ? server_tls : NULL;
    r->client = fetch_client_new(&r->pair.loop);
    snprintf(r->url, sizeof r->url, "%s:%u/a/../x?y", origin, r->pair.port);
    r->fetch = (struct fetch){
        .url = r->url, .address = "127.0.0.1", .trust = client_tls, .body_max = 20, .ms = 60000, .done = fetched};
}

static void rig_close(struct rig *r)
{
    fetch_client_free(&r->client);
    pair_close(&r->pair);
}

static bool received(const struct rig *r, const char *text)
{
    struct slice got = buf_slice(&r->pair.server.got);
    return got.n && memmem(got.p, got.n, text, strlen(text));
}

static void respond(struct rig *r, const char *request_end, const char *response, bool hang_up)
{
    pair_until(&r->pair, r->done || received(r, request_end));
    assert_string_equal(r->why, "");
    stream_write(r->pair.server.s, slice_str(response));
    if (hang_up)
        end_close(&r->pair.server, 1000);
    pair_until(&r->pair, r->done == 1);
}

static void expect_hello(struct rig *r)
{
    fetch_begin(&r->fetch, r->client);
    respond(r, "\r\n\r\n", HELLO, false);
    assert_string_equal(r->body, "hello");
}

static void expect_failure(struct rig *r, int error, const char *why)
{
    fetch_begin(&r->fetch, r->client);
    assert_int_equal(r->done, 0);
    pair_until(&r->pair, r->done == 1);
    if (r->fetch.error != error || !strstr(r->why, why))
        fail_msg("%s: %s: %s", r->url, err_name(r->fetch.error), r->why);
}

static void test_responses(void **state)
{
    static const struct {
        const char *response;
        bool hang_up;
        int error;
        const char *text; /* the body, or a part of the error */
    } table[] = {
        {HELLO, false, 0, "hello"},
        {OK "\r\nhello", true, 0, "hello"},
        {CHUNKED "3\r\nhel\r\n002;x=y\r\nlo\r\n0\r\nTrailer: z\r\n\r\n", false, 0, "hello"},
        {"HTTP/1.1 103 Early Hints\r\nLink: x\r\n\r\n" HELLO, false, 0, "hello"},
        {OK "\r\n12345678901234567890", true, 0, "12345678901234567890"},
        {OK "\r\n123456789012345678901", false, ERR_TOOBIG, "too long"},
        {OK "Content-Length: 21\r\n\r\n", false, ERR_TOOBIG, "too long"},
        {CHUNKED "15\r\n123456789012345678901\r\n0\r\n\r\n", false, ERR_TOOBIG, "too long"},
        {OK "Content-Length: 9\r\n\r\nhello", true, ERR_PROTOCOL, "malformed"},
        {CHUNKED "3\r\nhel\r\n", true, ERR_PROTOCOL, "malformed"},
        {OK "Server: x\r\n", true, ERR_PROTOCOL, "malformed"},
        {"SSH-2.0-x\r\n\r\n", false, ERR_PROTOCOL, "malformed"},
        {"", true, ERR_PROTOCOL, "without a response"},
        {"HTTP/1.1 301 Moved\r\nLocation: /y\r\nContent-Length: 0\r\n\r\n", false, ERR_UNAVAILABLE, "status 301"},
        {"HTTP/1.0 404 Not Found\nContent-Length: 999\n\n", false, ERR_UNAVAILABLE, "status 404"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct rig r;
        rig_open(&r, "https://web.example");
        fetch_begin(&r.fetch, r.client);
        respond(&r, "\r\n\r\n", table[i].response, table[i].hang_up);
        assert_true(received(&r, "GET /a/../x?y HTTP/1.1\r\nHost: web.example:"));
        if (r.fetch.error != table[i].error ||
            (table[i].error ? !strstr(r.why, table[i].text) : strcmp(r.body, table[i].text) != 0))
            fail_msg("row %zu: \"%s\", %s", i, r.body, r.why);
        rig_close(&r);
    }
}

/* Many web servers end a response by closing the socket, without TLS's close_notify alert. */
static void test_close_without_alert(void **state)
{
    struct rig r;
    (void)state;
    SSL_CTX_set_quiet_shutdown(server_tls, 1);
    rig_open(&r, "https://web.example");
    fetch_begin(&r.fetch, r.client);
    respond(&r, "\r\n\r\n", OK "\r\nhello", true);
    SSL_CTX_set_quiet_shutdown(server_tls, 0);
    assert_string_equal(r.why, "");
    assert_string_equal(r.body, "hello");
    rig_close(&r);
}

static void test_endless_headers(void **state)
{
    struct rig r;
    struct buf response = {0};
    (void)state;
    while (buf_len(&response) <= FETCH_HEADERS_MAX)
        buf_append_str(&response, "HTTP/1.1 100 Continue\r\n\r\n");
    buf_append_byte(&response, 0);
    rig_open(&r, "http://web.example");
    fetch_begin(&r.fetch, r.client);
    respond(&r, "\r\n\r\n", (const char *)buf_slice(&response).p, false);
    assert_non_null(strstr(r.why, "headers are too long"));
    rig_close(&r);
    buf_close(&response);
}

static void test_post(void **state)
{
    struct rig r;
    (void)state;
    rig_open(&r, "https://web.example");
    r.fetch.type = "text/x";
    r.fetch.post = SLICE_LITERAL("hello");
    r.fetch.headers = "A: 1\r\nAccept: text/y\r\n";
    r.fetch.user = "Aladdin";
    r.fetch.password = "open sesame";
    r.fetch.any_status = true;
    fetch_begin(&r.fetch, r.client);
    respond(&r, "Content-Length: 5\r\n\r\nhello", "HTTP/1.1 400 No\r\nReplay-Nonce: abc\r\nContent-Length: 2\r\n\r\nno",
            false);
    assert_true(received(&r, "\r\nContent-Type: text/x\r\nA: 1\r\nAccept: text/y\r\n"));
    assert_true(received(&r, "\r\nAuthorization: Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==\r\n")); /* RFC 7617 2 */
    assert_int_equal(r.status, 400);
    assert_string_equal(r.nonce, "abc");
    assert_string_equal(r.body, "no");
    rig_close(&r);
}

static size_t body_read(struct fetch *f, uint8_t *out, size_t n)
{
    struct rig *r = container_of(f, struct rig, fetch);
    r->starved = r->unsent.n == 0;
    if (r->starved || n == 0)
        return 0;
    *out = r->unsent.p[0];
    r->unsent = slice_from(r->unsent, 1);
    return 1;
}

static void body_write(struct fetch *f, struct slice piece)
{
    struct rig *r = container_of(f, struct rig, fetch);
    r->unsent.n += piece.n;
}

static void test_streaming(void **state)
{
    struct rig r;
    (void)state;
    rig_open(&r, "http://web.example");
    r.fetch.type = "text/x";
    r.fetch.read = body_read;
    r.fetch.read_n = 6;
    r.fetch.write = body_write;
    r.unsent = SLICE_LITERAL("abc");
    fetch_begin(&r.fetch, r.client);
    pair_until(&r.pair, r.starved);
    r.unsent = SLICE_LITERAL("def");
    fetch_resume(&r.fetch);
    respond(&r, "Content-Length: 6\r\n\r\nabcdef", HELLO, false);
    assert_int_equal(r.status, 200);
    assert_int_equal(r.unsent.n, strlen("hello"));
    assert_string_equal(r.body, "");
    rig_close(&r);
}

static void test_verification(void **state)
{
    struct rig r;
    (void)state;
    rig_open(&r, "https://other.example");
    expect_failure(&r, ERR_UNAVAILABLE, "certificate: hostname mismatch");
    assert_true(r.fetch.certificate_rejected);
    assert_false(received(&r, "GET"));
    rig_close(&r);

    SSL_CTX *other = test_server_ctx("unrelated.example");
    rig_open(&r, "https://web.example");
    r.fetch.trust = test_client_ctx(other);
    expect_failure(&r, ERR_UNAVAILABLE, "certificate: self-signed");
    assert_true(r.fetch.certificate_rejected);
    rig_close(&r);
    SSL_CTX_free(r.fetch.trust);
    SSL_CTX_free(other);

    rig_open(&r, "https://web.example");
    r.fetch.trust = NULL;
    expect_failure(&r, ERR_INVALID, "certificate"); /* the word alone does not blame the server */
    assert_false(r.fetch.certificate_rejected);
    rig_close(&r);
}

static void test_trust_from_memory(void **state)
{
    struct rig r;
    SSL_CTX *trust = NULL;
    char *pem = NULL;
    BIO *out = BIO_new(BIO_s_mem());
    (void)state;
    assert_int_equal(PEM_write_bio_X509(out, SSL_CTX_get0_certificate(server_tls)), 1);
    size_t n = (size_t)BIO_get_mem_data(out, &pem);
    assert_int_equal(fetch_trust_pem(&trust, slice_make(pem, n / 2)), ERR_INVALID);
    SSL_CTX_free(trust);
    assert_int_equal(fetch_trust_pem(&trust, slice_make(pem, n)), 0);
    rig_open(&r, "https://web.example");
    r.fetch.trust = trust;
    expect_hello(&r);
    rig_close(&r);
    SSL_CTX_free(trust);
    BIO_free(out);
}

static void test_bad_urls(void **state)
{
    static const char *const origins[] = {"ftp://web.example", "web.example", "http://ann:secret@web.example",
                                          "http://web example", "http://web.example/\r\nA"};
    (void)state;
    for (size_t i = 0; i < sizeof origins / sizeof origins[0]; i++) {
        struct rig r;
        rig_open(&r, origins[i]);
        expect_failure(&r, ERR_INVALID, "invalid URL");
        rig_close(&r);
    }
}

/* However the loopback address is reached, public_only refuses it. */
static void test_guard(void **state)
{
    static const struct {
        const char *origin, *address;
    } table[] = {{"http://web.example", "127.0.0.1"},
                 {"http://127.0.0.1", NULL},
                 {"http://2130706433", NULL},
                 {"http://localhost", NULL}};
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct rig r;
        rig_open(&r, table[i].origin);
        r.fetch.address = table[i].address;
        r.fetch.public_only = true;
        expect_failure(&r, ERR_DENIED, "private");
        assert_false(r.pair.accepted);
        r.fetch.public_only = false;
        r.done = 0;
        r.why[0] = 0;
        expect_hello(&r);
        rig_close(&r);
    }
}

/* A DNS server. Every name has 127.0.0.2, where nothing listens, and then 127.0.0.1; "missing.example" does not exist. */
static void dns_query_received(uv_udp_t *udp, ssize_t n, const uv_buf_t *in, const struct sockaddr *from,
                               unsigned flags)
{
    static const char records[] = "\xc0\x0c\0\1\0\1\0\0\0\1\0\4\x7f\0\0\2\xc0\x0c\0\1\0\1\0\0\0\1\0\4\x7f\0\0\1";
    (void)flags;
    if (n < 12 || !from)
        return;
    size_t end = 12 + strlen(in->base + 12) + 1 + 4;
    bool exists = !strstr(in->base + 12, "missing"), answers = exists && in->base[end - 3] == 1;
    const uint8_t header[10] = {0x81, exists ? 0x80 : 0x83, 0, 1, 0, answers ? 2 : 0};
    struct buf out = {0};
    buf_append(&out, in->base, 2);
    buf_append(&out, header, sizeof header);
    buf_append(&out, in->base + 12, end - 12);
    buf_append(&out, records, answers ? sizeof records - 1 : 0);
    uv_buf_t reply = uv_buf_init((char *)out.base, (unsigned)buf_len(&out));
    uv_udp_try_send(udp, &reply, 1, from);
    buf_close(&out);
}

static void dns_buffer(uv_handle_t *h, size_t n, uv_buf_t *out)
{
    static char buffer[1500];
    (void)h;
    (void)n;
    *out = uv_buf_init(buffer, sizeof buffer);
}

static void test_dns(void **state)
{
    static const char *const origins[] = {"https://web.example", "http://localhost", "http://missing.example"};
    (void)state;
    for (size_t i = 0; i < sizeof origins / sizeof origins[0]; i++) {
        struct rig r;
        uv_udp_t udp;
        struct sockaddr_in at;
        int size = sizeof at;
        char server[32];
        rig_open(&r, origins[i]);
        uv_udp_init(&r.pair.loop, &udp);
        uv_ip4_addr("127.0.0.1", 0, &at);
        assert_int_equal(uv_udp_bind(&udp, (const struct sockaddr *)&at, 0), 0);
        uv_udp_getsockname(&udp, (struct sockaddr *)&at, &size);
        uv_udp_recv_start(&udp, dns_buffer, dns_query_received);
        snprintf(server, sizeof server, "127.0.0.1:%d", ntohs(at.sin_port));
        assert_int_equal(dns_new(&r.pair.loop, &(struct dns_config){.servers = server}, &r.fetch.dns, NULL), 0);
        r.fetch.address = NULL;
        if (strstr(origins[i], "missing"))
            expect_failure(&r, ERR_UNAVAILABLE, "DNS lookup failed: no such name");
        else
            expect_hello(&r);
        dns_free(&r.fetch.dns);
        uv_close((uv_handle_t *)&udp, NULL);
        rig_close(&r);
    }
}

static void test_no_response(void **state)
{
    struct rig r;
    (void)state;
    rig_open(&r, "http://web.example");
    r.fetch.address = "127.0.0.2";
    expect_failure(&r, ERR_UNAVAILABLE, "connect: connection refused");
    r.done = 0;
    r.fetch.address = "127.0.0.1";
    r.fetch.ms = 50;
    expect_failure(&r, ERR_TIMEOUT, "timed out");
    rig_close(&r);
}

static void test_cancel(void **state)
{
    struct rig r;
    (void)state;
    rig_open(&r, "https://web.example");
    fetch_begin(&r.fetch, r.client);
    pair_until(&r.pair, received(&r, "GET"));
    fetch_cancel(&r.fetch);
    fetch_cancel(&r.fetch);
    pair_until(&r.pair, r.pair.server.closed);
    r.fetch.url = "http://localhost:1/";
    r.fetch.address = NULL;
    fetch_begin(&r.fetch, r.client);
    rig_close(&r); /* during the lookup */
    assert_int_equal(r.done, 0);
}

static void fetched_last(struct fetch *f, const struct fetch_response *response, const char *why)
{
    fetch_client_free(&container_of(f, struct rig, fetch)->client);
    fetched(f, response, why);
}

static void test_free_in_callback(void **state)
{
    struct rig r;
    (void)state;
    rig_open(&r, "https://web.example");
    r.fetch.done = fetched_last;
    expect_hello(&r);
    rig_close(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_responses),
                                       cmocka_unit_test(test_close_without_alert),
                                       cmocka_unit_test(test_endless_headers),
                                       cmocka_unit_test(test_post),
                                       cmocka_unit_test(test_streaming),
                                       cmocka_unit_test(test_verification),
                                       cmocka_unit_test(test_trust_from_memory),
                                       cmocka_unit_test(test_bad_urls),
                                       cmocka_unit_test(test_guard),
                                       cmocka_unit_test(test_dns),
                                       cmocka_unit_test(test_no_response),
                                       cmocka_unit_test(test_cancel),
                                       cmocka_unit_test(test_free_in_callback)};
    setenv("all_proxy", "socks5://127.0.0.1:1", 1); /* every request would fail if it used this */
    unsetenv("no_proxy");
    unsetenv("NO_PROXY");
    server_tls = test_server_ctx("web.example");
    client_tls = test_client_ctx(server_tls);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    SSL_CTX_free(server_tls);
    SSL_CTX_free(client_tls);
    return failed;
}
