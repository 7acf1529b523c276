/* Reports about TLS: who wants them, how sessions are added up, what is sent. */
#include "base/mem.h"
#include "protocol/smtp/tls_report.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <jansson.h>

static void test_who(void **state)
{
    static const struct {
        const char *texts; /* two records */
        unsigned n;
        const char *first;
    } table[] = {
        {"v=TLSRPTv1; rua=mailto:reports@example.com\0other", 1, "mailto:reports@example.com"},
        {"x\0v=TLSRPTv1;rua = https://a.example/v1 , mailto:b@c", 2, "https://a.example/v1"},
        {"v=TLSRPTv1; other=1; rua=mailto:a@b;\0", 1, "mailto:a@b"},
        {"v=TLSRPTv1; rua=a,b,c,d,e,f\0", TLS_REPORT_URIS_MAX, "a"},
        {"v=TLSRPTv1; rua=mailto:a@b\0v=TLSRPTv1; rua=mailto:c@d", 0, ""}, /* which one? */
        {"v=TLSRPTv2; rua=mailto:a@b\0", 0, ""},
        {"v=TLSRPTv1; rua=,\0", 0, ""},
        {"v=TLSRPTv1\0", 0, ""},
        {"\0", 0, ""},
    };
    struct slice uris[TLS_REPORT_URIS_MAX];
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++)
        if (tls_report_uris(table[i].texts, 2, uris) != table[i].n ||
            (table[i].n && !slice_eq(uris[0], slice_str(table[i].first))))
            fail_msg("row %zu", i);
}

static void test_mailboxes(void **state)
{
    static const char *const table[][2] = {
        {"mailto:reports@example.com", "reports@example.com"},
        {"MAILTO:a%21b@example.com", "a!b@example.com"},
        {"mailto:a@b?subject=x", "a@b"},
        {"https://example.com/a@b", ""},
        {"mailto:a@b%0d%0aRCPT", ""},
        {"mailto:a@b%2cc@d", ""},
        {"mailto:a@b%", ""},
        {"mailto:a@b%4", ""},
        {"mailto:a", ""},
        {"mailto:@b", ""},
        {"mailto:a@", ""},
        {"mailto:", ""},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct buf out = {0};
        bool good = tls_report_mailbox(slice_str(table[i][0]), &out);
        if (good != (table[i][1][0] != 0) || !slice_eq(buf_slice(&out), slice_str(table[i][1])))
            fail_msg("%s: %.*s", table[i][0], (int)buf_len(&out), (const char *)buf_slice(&out).p);
        buf_close(&out);
    }
}

static const char policy[] = "version: STSv1\r\nmode: enforce\r\nmx: mx.b.example\r\nmx: *.b.example\r\nmax_age: 9\r\n";

static void count(struct buf *rows, const char *domain, enum tls_policy_kind kind, const char *failure,
                  const char *address, uint64_t sessions)
{
    const struct tls_session s = {.domain = domain,
                                  .kind = kind,
                                  .policy = slice_str(kind == TLS_POLICY_STS ? policy : ""),
                                  .failure = failure,
                                  .host = "mx.b.example",
                                  .address = address,
                                  .why = "tab\tand | bar"};
    tls_session_write(&s, rows);
    tls_row_end(rows, sessions);
}

static json_int_t number(const json_t *report, size_t at, const char *name)
{
    const json_t *one = json_array_get(json_object_get(report, "policies"), at);
    return json_integer_value(json_object_get(json_object_get(one, "summary"), name));
}

/* Two nodes counted; what is the same is one, and what makes no sense is none. */
static void test_day(void **state)
{
    struct buf rows = {0}, text = {0};
    struct tls_rows day;
    struct slice domain;
    (void)state;
    count(&rows, "b.example", TLS_POLICY_STS, NULL, "192.0.2.1:25", 5);
    count(&rows, "b.example", TLS_POLICY_NONE, NULL, NULL, 1);
    count(&rows, "b.example", TLS_POLICY_STS, "certificate-expired", "[2001:db8::1]:25", 2);
    count(&rows, "a.example", TLS_POLICY_TLSA, NULL, NULL, 9);
    buf_append_str(&rows, "nonsense\n\nb.example\tsts\n");
    count(&rows, "b.example", TLS_POLICY_STS, NULL, "192.0.2.2:25", 7);
    count(&rows, "b.example", TLS_POLICY_STS, "certificate-expired", "[2001:db8::1]:25", 1);
    tls_rows_read(buf_slice(&rows), &day);
    assert_int_equal(day.n, 4);
    assert_int_equal(tls_rows_domain(&day, 0, &domain), 1);
    assert_true(slice_eq(domain, SLICE_LITERAL("a.example")));
    assert_int_equal(tls_rows_domain(&day, 1, &domain), 3);
    assert_int_equal(tls_rows_domain(&day, 4, &(struct slice){0}), 0);

    struct tls_report r = {
        .domain = domain, .submitter = "us.example", .day_ms = 1459468800000, .row = day.row + 1, .n = 3};
    tls_report_identify(&r);
    tls_report_json(&r, &text);
    json_t *all = json_loadb((const char *)buf_slice(&text).p, buf_len(&text), 0, NULL);
    const json_t *dates = json_object_get(all, "date-range");
    assert_string_equal(json_string_value(json_object_get(dates, "start-datetime")), "2016-04-01T00:00:00Z");
    assert_string_equal(json_string_value(json_object_get(dates, "end-datetime")), "2016-04-01T23:59:59Z");
    assert_int_equal(json_array_size(json_object_get(all, "policies")), 2);
    assert_int_equal(number(all, 0, "total-successful-session-count"), 1);
    assert_int_equal(number(all, 1, "total-successful-session-count"), 12);
    assert_int_equal(number(all, 1, "total-failure-session-count"), 3);
    const json_t *sts = json_array_get(json_object_get(all, "policies"), 1), *p = json_object_get(sts, "policy");
    assert_int_equal(json_array_size(json_object_get(p, "policy-string")), 5);
    assert_string_equal(json_string_value(json_array_get(json_object_get(p, "mx-host"), 1)), "*.b.example");
    const json_t *failure = json_array_get(json_object_get(sts, "failure-details"), 0);
    assert_string_equal(json_string_value(json_object_get(failure, "receiving-ip")), "2001:db8::1");
    assert_string_equal(json_string_value(json_object_get(failure, "failure-reason-code")), "tab and   bar");
    json_decref(all);
    buf_close(&text);
    mem_free(day.row);
    buf_close(&rows);
}

/* However many kinds of failures there are, a report stays short and counts all. */
static void test_many(void **state)
{
    struct buf rows = {0}, text = {0};
    struct tls_rows day;
    struct slice domain;
    char address[40];
    (void)state;
    for (int i = 0; i < 2000; i++) {
        snprintf(address, sizeof address, "10.0.%d.%d:25", i / 250, i % 250);
        count(&rows, "b.example", TLS_POLICY_STS, "validation-failure", address, 1);
    }
    tls_rows_read(buf_slice(&rows), &day);
    struct tls_report r = {.submitter = "us.example", .row = day.row, .n = tls_rows_domain(&day, 0, &domain)};
    assert_int_equal(r.n, 2000);
    tls_report_json(&r, &text);
    json_t *all = json_loadb((const char *)buf_slice(&text).p, buf_len(&text), 0, NULL);
    assert_int_equal(number(all, 0, "total-failure-session-count"), 2000);
    assert_true(buf_len(&text) < 20000);
    json_decref(all);
    buf_close(&text);
    mem_free(day.row);
    buf_close(&rows);
}

/* The same rows make the same message, octet for octet: so it is known when another leader sends it again. */
static void test_mail(void **state)
{
    struct buf rows = {0}, one = {0}, other = {0};
    struct tls_rows day;
    (void)state;
    count(&rows, "b.example", TLS_POLICY_NONE, NULL, NULL, 1);
    tls_rows_read(buf_slice(&rows), &day);
    struct tls_report r = {
        .domain = SLICE_LITERAL("b.example"), .submitter = "us.example", .row = day.row, .n = 1, .day_ms = 86400000};
    tls_report_identify(&r);
    tls_report_mail(&r, "tls@b.example", SLICE_LITERAL("packed"), &one);
    tls_report_identify(&r);
    tls_report_mail(&r, "tls@b.example", SLICE_LITERAL("packed"), &other);
    assert_true(slice_eq(buf_slice(&one), buf_slice(&other)));
    buf_append_byte(&one, 0);
    const char *text = (const char *)one.base;
    assert_non_null(strstr(text, "\r\nTLS-Required: No\r\n"));
    assert_non_null(strstr(text, "\r\nTLS-Report-Domain: b.example\r\n"));
    assert_non_null(strstr(text, "filename=\"us.example!b.example!86400!172799.json.gz\"\r\n\r\ncGFja2Vk\r\n"));
    buf_close(&one);
    buf_close(&other);
    mem_free(day.row);
    buf_close(&rows);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_who),  cmocka_unit_test(test_mailboxes), cmocka_unit_test(test_day),
        cmocka_unit_test(test_many), cmocka_unit_test(test_mail),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
