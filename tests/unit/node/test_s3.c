/* The pure parts of the S3 client: signatures, the checks of responses, and the circuit breaker. */
#include "node/objectstore/breaker.h"
#include "node/objectstore/s3_response.h"
#include "node/objectstore/sigv4.h"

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
    signature_check((struct sigv4_request){"GET", "/test.txt", get, COUNT(get), hash, date, NULL, NULL, NULL},
                    "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request, "
                    "SignedHeaders=host;range;x-amz-content-sha256;x-amz-date, "
                    "Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");

    sigv4_hash(SLICE_LITERAL("Welcome to Amazon S3."), hash);
    const struct sigv4_header put[] = {{"date", "Fri, 24 May 2013 00:00:00 GMT"},
                                       {"host", "examplebucket.s3.amazonaws.com"},
                                       {"x-amz-content-sha256", hash},
                                       {"x-amz-date", date},
                                       {"x-amz-storage-class", "REDUCED_REDUNDANCY"}};
    signature_check((struct sigv4_request){"PUT", "/test%24file.text", put, COUNT(put), hash, date, NULL, NULL, NULL},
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

static void exchange_check(enum s3_method method, const struct exchange *x, size_t piece, bool retry_expected)
{
    struct s3_response r = {.method = method, .from = x->from, .count = x->count};
    struct bytes *data = NULL;
    struct err_detail e = {{0}};
    bool retry;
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
            exchange_check(S3_GET, &cases[i], piece, false);
}

static void test_errors_are_classified(void **state)
{
    const struct {
        enum s3_method method;
        long status;
        const char *body;
        int error;
        bool retry;
        const char *text;
    } cases[] = {
        {S3_GET, 404, "<Error><Code>NoSuchKey</Code></Error>", ERR_NOTFOUND, false, "does not exist"},
        {S3_GET, 404, "<Error><Code>NoSuchBucket</Code></Error>", ERR_DENIED, false, "the bucket does not exist"},
        {S3_GET, 404, "<html>Not found</html>", ERR_DENIED, false, "does not serve"},
        {S3_GET, 301, "", ERR_DENIED, false, "redirects"},
        {S3_GET, 503, "<Code>SlowDown</Code>", ERR_UNAVAILABLE, true, "overloaded"},
        {S3_GET, 403, "<Code>X</Code><Message>a\r\n\033[1m\xff", ERR_DENIED, false, "(HTTP 403 X: a   [1m?)"},
        {S3_PUT, 200, "", 0, false, ""},
        {S3_PUT, 200, "<Error><Code>InternalError</Code></Error>", ERR_UNAVAILABLE, true, "InternalError"},
        {S3_PUT, 413, "", ERR_PROTOCOL, false, "size of uploads"},
        {S3_DELETE, 204, "", 0, false, ""},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        exchange_check(
            cases[i].method,
            &(struct exchange){0, 1, cases[i].status, CHUNKED, NULL, cases[i].body, cases[i].error, cases[i].text}, 7,
            cases[i].retry);
}

static void test_an_ignored_range_takes_no_more_memory(void **state)
{
    static const uint8_t piece[1 << 16];
    struct s3_response r = {.method = S3_GET, .from = 100 * sizeof piece, .count = 10};
    (void)state;
    assert_true(s3_response_head(&r, 200, 64 << 20, NULL, false));
    for (int i = 0; i < 100; i++)
        assert_true(s3_response_body(&r, slice_make(piece, sizeof piece)));
    assert_false(s3_response_body(&r, slice_make(piece, sizeof piece)));
    assert_true(r.range_ignored && r.satisfied && r.data->n == 10 && buf_len(&r.text) == 0);
    s3_response_close(&r);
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
        cmocka_unit_test(test_an_ignored_range_takes_no_more_memory),
        cmocka_unit_test(test_the_breaker_admits_one_probe),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
