/* The pure parts of the S3 client: signatures, the checks of responses, back-off, and the circuit breaker. */
#include "node/mailbox/objectstore/breaker.h"
#include "node/mailbox/objectstore/s3_response.h"
#include "node/mailbox/objectstore/sigv4.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

/* The examples of the Amazon S3 API reference, "Signature Calculations for the Authorization Header". */
static void signature_check(struct sigv4_request r, const char *expected)
{
    struct buf out = {0};
    r.region = "us-east-1";
    r.access_key = "AKIAIOSFODNN7EXAMPLE";
    r.secret_key = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY";
    sigv4_authorization(&r, &out);
    buf_append_byte(&out, 0);
    assert_string_equal((const char *)buf_slice(&out).p, expected);
    buf_close(&out);
}

static void test_signatures_match_the_published_examples(void **state)
{
    char date[SIGV4_DATE_SIZE];
    char hash[SIGV4_HASH_SIZE];
    (void)state;
    sigv4_date(INT64_C(1369353600999), date);
    assert_string_equal(date, "20130524T000000Z");

    sigv4_hash((struct slice){0}, hash);
    const struct sigv4_header get[] = {{"host", "examplebucket.s3.amazonaws.com"},
                                       {"range", "bytes=0-9"},
                                       {"x-amz-content-sha256", hash},
                                       {"x-amz-date", date}};
    signature_check((struct sigv4_request){"GET", "/test.txt", get, COUNT(get), hash, date, NULL, NULL, NULL, NULL},
                    "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request, "
                    "SignedHeaders=host;range;x-amz-content-sha256;x-amz-date, "
                    "Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");

    const struct sigv4_header list[] = {get[0], get[2], get[3]};
    signature_check(
        (struct sigv4_request){"GET", "/", list, COUNT(list), hash, date, NULL, NULL, NULL, "max-keys=2&prefix=J"},
        "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request, "
        "SignedHeaders=host;x-amz-content-sha256;x-amz-date, "
        "Signature=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7");

    sigv4_hash(SLICE_LITERAL("Welcome to Amazon S3."), hash);
    const struct sigv4_header put[] = {{"date", "Fri, 24 May 2013 00:00:00 GMT"},
                                       {"host", "examplebucket.s3.amazonaws.com"},
                                       {"x-amz-content-sha256", hash},
                                       {"x-amz-date", date},
                                       {"x-amz-storage-class", "REDUCED_REDUNDANCY"}};
    signature_check(
        (struct sigv4_request){"PUT", "/test%24file.text", put, COUNT(put), hash, date, NULL, NULL, NULL, NULL},
        "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request, "
        "SignedHeaders=date;host;x-amz-content-sha256;x-amz-date;x-amz-storage-class, "
        "Signature=98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd");
}

enum { CHUNKED = -1, UNFRAMED = -2 };

struct exchange {
    uint64_t from, count;
    long status;
    int64_t length;
    const char *range, *body;
    int error;
    const char *result; /* the data, or a part of the error's text */
};

static void exchange_check(struct s3_request request, const struct exchange *x, size_t piece,
                           enum s3_retry retry_expected)
{
    struct s3_response r = {.request = &request};
    struct bytes *data = NULL;
    struct err_detail e = {{0}};
    enum s3_retry retry;
    request.from = x->from;
    request.count = x->count;
    bool more = s3_response_head(&r, x->status, x->length < 0 ? -1 : x->length, x->range, x->length == CHUNKED);
    for (struct slice rest = slice_str(x->body); more && rest.n; rest = slice_from(rest, piece))
        more = s3_response_body(&r, slice_first(rest, piece));
    const int rc = s3_response_end(&r, &data, &retry, &e);
    if (rc != x->error || retry != retry_expected ||
        (rc ? data || !strstr(e.text, x->result) : !slice_eq(bytes_slice(data), slice_str(x->result))))
        fail_msg("status %ld, body %s: %s, %s", x->status, x->body, err_name(rc), e.text);
    bytes_unref(&data);
    s3_response_close(&r);
}

static void test_only_the_requested_bytes_are_returned(void **state)
{
    const uint64_t all = BUCKET_ALL;
    const struct exchange cases[] = {
        {2, 3, 206, 3, "bytes 2-4/10", "234", 0, "234"},
        {2, 3, 206, CHUNKED, "bytes 2-4/*", "234", 0, "234"},
        {2, 3, 200, 3, "bytes 2-4/10", "234", 0, "234"},
        {2, 3, 200, 10, NULL, "0123456789", 0, "234"},
        {2, 3, 200, UNFRAMED, NULL, "0123456789", 0, "234"},
        {7, all, 206, 3, "bytes 7-9/10", "789", 0, "789"},
        {7, all, 200, 10, NULL, "0123456789", 0, "789"},
        {0, all, 200, CHUNKED, NULL, "0123456789", 0, "0123456789"},
        {0, all, 200, 0, NULL, "", 0, ""},
        {0, all, 200, UNFRAMED, NULL, "01234", ERR_PROTOCOL, "no length"},
        {0, all, 200, 10, NULL, "01234", ERR_PROTOCOL, "shorter"},
        {0, all, 200, INT64_MAX, NULL, "0", ERR_PROTOCOL, "too large"},
        {2, 3, 200, 3, NULL, "234", ERR_PROTOCOL, "shorter"},
        {2, 3, 200, CHUNKED, NULL, "0123", ERR_PROTOCOL, "shorter"},
        {7, all, 200, CHUNKED, NULL, "0123", ERR_PROTOCOL, "shorter"},
        {8, 3, 206, 2, "bytes 8-9/10", "89", ERR_PROTOCOL, "shorter"},
        {2, 3, 206, 3, "bytes 3-5/10", "345", ERR_PROTOCOL, "different range"},
        {2, all, 206, 3, "bytes 2-4/10", "234", ERR_PROTOCOL, "different range"},
        {2, 3, 206, 4, "bytes 2-4/10", "2345", ERR_PROTOCOL, "contradicts"},
        {2, 3, 206, CHUNKED, "bytes 2-4/10", "2345", ERR_PROTOCOL, "longer"},
        {2, 3, 206, 3, "bytes 4-2/10", "234", ERR_PROTOCOL, "malformed"},
        {2, 3, 206, 3, NULL, "234", ERR_PROTOCOL, "no Content-Range"},
        {0, all, 204, 0, NULL, "", ERR_PROTOCOL, "unexpected"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        for (size_t piece = 1; piece <= 10; piece++)
            exchange_check((struct s3_request){.method = S3_GET}, &cases[i], piece, S3_RETRY_NEVER);
    exchange_check((struct s3_request){.method = S3_GET, .document = true},
                   &(struct exchange){0, all, 200, 9 << 20, NULL, "<", ERR_PROTOCOL, "too large"}, 1, S3_RETRY_NEVER);
}

static void test_errors_are_classified(void **state)
{
    const struct s3_request get = {.method = S3_GET};
    const struct s3_request put = {.method = S3_PUT, .permission = "s3:PutObject"};
    const struct s3_request get_lock = {.method = S3_GET, .document = true, .locking = true};
    const struct s3_request put_locked = {.method = S3_PUT, .locking = true};
    const enum s3_retry never = S3_RETRY_NEVER;
    const struct {
        struct s3_request request;
        long status;
        const char *body;
        int error;
        enum s3_retry retry;
        const char *text;
    } cases[] = {
        {get, 404, "<Error><Code>NoSuchKey</Code></Error>", ERR_NOTFOUND, never, "does not exist"},
        {get, 404, "<Error><Code>NoSuchVersion</Code></Error>", ERR_NOTFOUND, never, "does not exist"},
        {get, 404, "<Error><Code>NoSuchBucket</Code></Error>", ERR_DENIED, never, "the bucket does not exist"},
        {get, 404, "<html>Not found</html>", ERR_DENIED, never, "does not serve"},
        {get, 301, "", ERR_DENIED, never, "redirects"},
        {get, 503, "<Code>SlowDown</Code>", ERR_UNAVAILABLE, S3_RETRY_THROTTLED, "overloaded"},
        {get, 403, "<Code>X</Code><Message>a\r\n\033[1m\xff", ERR_DENIED, never, "(HTTP 403 X: a   [1m?)"},
        {put, 200, "", 0, never, ""},
        {put, 200, "<Error><Code>InternalError</Code></Error>", ERR_UNAVAILABLE, S3_RETRY_THROTTLED, "InternalError"},
        {put, 429, "<Code>TooManyRequests</Code>", ERR_UNAVAILABLE, S3_RETRY_THROTTLED, "overloaded"},
        {put, 400, "<Code>BadDigest</Code>", ERR_UNAVAILABLE, S3_RETRY_BROKEN, "damaged"},
        {put, 403, "<Code>AccessDenied</Code>", ERR_DENIED, never, "allowed s3:PutObject"},
        {put, 403, "<Code>QuotaExceeded</Code>", ERR_DENIED, never, "quota"},
        {put, 400, "<Code>InvalidRequest</Code>", ERR_PROTOCOL, never, "unexpected"},
        {put, 404, "<Code>NoSuchKey</Code>", ERR_PROTOCOL, never, "NoSuchKey"},
        {put, 413, "", ERR_PROTOCOL, never, "size of uploads"},
        {put_locked, 400, "<Code>InvalidRequest</Code>", ERR_DENIED, never, "has no Object Lock"},
        {put_locked, 404, "<Code>ObjectLockConfigurationNotFoundError</Code>", ERR_DENIED, never, "has no Object Lock"},
        {put_locked, 400, "<Code>InvalidRequest</Code><Message>must be in the future", ERR_DENIED, never, "clock"},
        {put_locked, 400, "<Code>InvalidRequest</Code><Message>WORM protected", ERR_DENIED, never, "lock forbids"},
        {get_lock, 404, "<Code>NoSuchObjectLockConfiguration</Code>", ERR_NOTFOUND, never, "no lock"},
        {get_lock, 501, "<Code>NotImplemented</Code>", ERR_DENIED, never, "does not support Object Lock"},
        {{.method = S3_DELETE}, 204, "", 0, never, ""},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        exchange_check(
            cases[i].request,
            &(struct exchange){0, 1, cases[i].status, CHUNKED, NULL, cases[i].body, cases[i].error, cases[i].text}, 7,
            cases[i].retry);
}

static void test_without_patience_a_call_ends_within_a_second(void **state)
{
    (void)state;
    for (enum s3_retry kind = S3_RETRY_NEVER; kind <= S3_RETRY_THROTTLED; kind++) {
        struct s3_backoff b = {0};
        int64_t total_ms = 0;
        unsigned retries = 0;
        for (int64_t ms; (ms = s3_backoff_next(&b, kind, total_ms, 30000, 199)) >= 0; retries++)
            total_ms += ms;
        assert_int_equal(retries, kind == S3_RETRY_BROKEN || kind == S3_RETRY_THROTTLED ? S3_QUICK_RETRIES : 0);
        assert_in_range(total_ms, 0, 500);
    }
}

static void test_throttling_is_outlasted_with_few_requests(void **state)
{
    (void)state;
    for (uint32_t random = 0; random < 20000; random += 1111) {
        struct s3_backoff b = {.patience_ms = S3_PATIENCE_MS};
        int64_t total_ms = 0;
        unsigned retries = 0;
        for (int64_t ms; (ms = s3_backoff_next(&b, S3_RETRY_THROTTLED, total_ms, 0, random)) >= 0; retries++) {
            assert_in_range(ms, 1, S3_BACKOFF_MAX_MS);
            total_ms += ms;
        }
        assert_int_equal(total_ms, S3_PATIENCE_MS);
        assert_in_range(retries, 20, 40);
    }
}

static void test_the_pause_follows_the_server_within_limits(void **state)
{
    struct s3_backoff b = {.patience_ms = S3_PATIENCE_MS};
    (void)state;
    assert_int_equal(s3_backoff_next(&b, S3_RETRY_THROTTLED, 0, 7000, 5), 7005);
    assert_int_equal(s3_backoff_next(&b, S3_RETRY_THROTTLED, 0, 86400000, 0), S3_RETRY_AFTER_MAX_MS);
    for (int round = 0; round < 3; round++) { /* a broken connection now and then does not end the wait */
        assert_true(s3_backoff_next(&b, S3_RETRY_THROTTLED, 0, 0, 0) > 0);
        assert_true(s3_backoff_next(&b, S3_RETRY_BROKEN, 0, 0, 0) > 0);
        assert_true(s3_backoff_next(&b, S3_RETRY_TIMED_OUT, 0, 0, 0) > 0);
    }
    assert_int_equal(s3_backoff_next(&b, S3_RETRY_BROKEN, 0, 0, 0), -1);

    b = (struct s3_backoff){.patience_ms = 3000};
    for (int i = 0; i < S3_THROTTLED_RETRIES_MIN; i++)
        assert_int_equal(s3_backoff_next(&b, S3_RETRY_THROTTLED, 10000, 60000, 0), 3000);
    assert_int_equal(s3_backoff_next(&b, S3_RETRY_THROTTLED, 10000, 0, 0), -1);
}

static void test_an_ignored_range_takes_no_more_memory(void **state)
{
    static const uint8_t piece[1 << 16];
    const struct s3_request request = {.method = S3_GET, .from = 100 * sizeof piece, .count = 10};
    struct s3_response r = {.request = &request};
    (void)state;
    assert_true(s3_response_head(&r, 200, 64 << 20, NULL, false));
    for (int i = 0; i < 100; i++)
        assert_true(s3_response_body(&r, slice_make(piece, sizeof piece)));
    assert_false(s3_response_body(&r, slice_make(piece, sizeof piece)));
    assert_true(r.range_ignored && r.satisfied && r.data->n == 10 && buf_len(&r.text) == 0);
    s3_response_close(&r);
}

static void test_a_comparison_keeps_nothing(void **state)
{
    const struct {
        const char *body;
        int error;
        bool differs;
    } cases[] = {{"01234", 0, false},
                 {"0123456", 0, false},
                 {"x1234", 0, true},
                 {"0123x56", 0, true},
                 {"0123", ERR_PROTOCOL, false}};
    const struct s3_request request = {.method = S3_GET, .count = 5, .compared = (const uint8_t *)"01234"};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        for (size_t piece = 1; piece <= 7; piece++) {
            struct s3_response r = {.request = &request};
            struct bytes *data = NULL;
            enum s3_retry retry;
            bool more = s3_response_head(&r, 200, -1, NULL, true);
            for (struct slice rest = slice_str(cases[i].body); more && rest.n; rest = slice_from(rest, piece))
                more = s3_response_body(&r, slice_first(rest, piece));
            assert_int_equal(s3_response_end(&r, &data, &retry, NULL), cases[i].error);
            assert_int_equal(r.differs, cases[i].differs);
            assert_null(data);
            s3_response_close(&r);
        }
}

static void test_the_breaker_admits_one_probe(void **state)
{
    struct bucket_breaker b = {0};
    uint64_t first;
    uint64_t second;
    int64_t now = 1000;
    (void)state;
    for (int i = 0; i < BUCKET_BREAKER_FAILURES; i++) {
        assert_true(bucket_breaker_admit(&b, now, &first) && first == 0);
        bucket_breaker_report(&b, 0, true, now);
    }
    now += BUCKET_BREAKER_PAUSE_MS;
    assert_false(bucket_breaker_admit(&b, now - 1, &first));
    bucket_breaker_report(&b, 0, true, now); /* a call from before it opened */
    assert_true(bucket_breaker_admit(&b, now, &first) && first != 0);
    now += BUCKET_BREAKER_PROBE_MS;
    assert_false(bucket_breaker_admit(&b, now - 1, &second));
    assert_true(bucket_breaker_admit(&b, now, &second)); /* the first one hangs */
    bucket_breaker_report(&b, first, true, now);
    assert_false(bucket_breaker_admit(&b, now + BUCKET_BREAKER_PAUSE_MS, &first));
    bucket_breaker_report(&b, second, true, now);
    now += BUCKET_BREAKER_PAUSE_MS;
    assert_true(bucket_breaker_admit(&b, now, &first));
    bucket_breaker_report(&b, first, false, now);
    assert_true(bucket_breaker_admit(&b, now, &first) && first == 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_signatures_match_the_published_examples),
        cmocka_unit_test(test_only_the_requested_bytes_are_returned),
        cmocka_unit_test(test_errors_are_classified),
        cmocka_unit_test(test_without_patience_a_call_ends_within_a_second),
        cmocka_unit_test(test_throttling_is_outlasted_with_few_requests),
        cmocka_unit_test(test_the_pause_follows_the_server_within_limits),
        cmocka_unit_test(test_an_ignored_range_takes_no_more_memory),
        cmocka_unit_test(test_a_comparison_keeps_nothing),
        cmocka_unit_test(test_the_breaker_admits_one_probe),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
