/* Received DMARC and TLS reports: formats, limits, senders and the summary. */
#include "protocol/mime/summary.h"
#include "protocol/report/summary.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#define ZLIB_CONST
#include <zlib.h>

#include <cmocka.h>

#define METADATA                                                                                                       \
    "<report_metadata><org_name>Org</org_name><report_id>1</report_id>"                                                \
    "<date_range><begin>1000</begin><end> 2000\n</end></date_range></report_metadata>"
#define POLICY "<policy_published><domain>example.org</domain></policy_published>"
#define RECORD(source, count, disposition, dkim)                                                                       \
    "<record><row><source_ip>" source "</source_ip><count>" count                                                      \
    "</count><policy_evaluated><disposition>" disposition "</disposition><dkim>" dkim                                  \
    "</dkim><spf>fail</spf></policy_evaluated></row>"                                                                  \
    "<auth_results><spf><domain>other.example</domain><result>pass</result></spf></auth_results></record>"
#define FEEDBACK(records) "<feedback>" METADATA POLICY records "</feedback>"
#define TLS_POLICY(domain, failed)                                                                                     \
    "{\"policy\":{\"policy-domain\":\"" domain "\"},\"summary\":{\"total-successful-session-count\":10,"               \
    "\"total-failure-session-count\":" failed "},\"failure-details\":[{\"result-type\":\"certificate-expired\","       \
    "\"receiving-mx-hostname\":\"mx\\u001b[2J\",\"failed-session-count\":" failed "}]}"
#define TLS_REPORT(policies)                                                                                           \
    "{\"organization-name\":\"Org\",\"report-id\":\"1\",\"date-range\":{\"start-datetime\":\"1970-01-01T00:16:40Z\","  \
    "\"end-datetime\":\"1970-01-01T01:33:20.000+01:00\"},\"policies\":[" policies "]}"

static const char dmarc[] =
    FEEDBACK(RECORD("192.0.2.1", "5", "none", "Pass") RECORD("2001:DB8:0::1", "2", "reject", "fail"));
static const char tls[] = TLS_REPORT(TLS_POLICY("example.org", "3") "," TLS_POLICY("other.example", "50"));

/* error: a part of the reason; NULL: the file is valid. */
static void read_expect(struct slice file, const char *error)
{
    struct report r;
    struct err_detail e = {""};
    int rc = report_read(file, &r, &e);
    if (error ? rc == 0 || !strstr(e.text, error) : rc != 0)
        fail_msg("expected \"%s\", got \"%s\"", error ? error : "", e.text);
    report_close(&r);
}

static void documents(void **state)
{
    static const char *const table[][2] = {
        {dmarc, NULL},
        {tls, NULL},
        {"\xef\xbb\xbf\r\n<?xml version=\"1.0\"?>" FEEDBACK("") "trailing text", NULL},
        {"<wrapper>" FEEDBACK(RECORD("", "", "", "")), NULL},
        {"<d:feedback xmlns:d=\"urn:x\"><x>\xe9 &amp;</x>" POLICY METADATA "</d:feedback>", NULL},
        {"", "neither XML nor JSON"},
        {"<html></html>", "without a <feedback>"},
        {"<feedback>" METADATA POLICY, "invalid XML"},
        {FEEDBACK("&undeclared;"), "invalid XML"},
        {"<!DOCTYPE feedback [<!ENTITY a \"b\">]>" FEEDBACK(""), "document type"},
        {"<feedback>" POLICY "</feedback>", "no report ID"},
        {"<feedback>" METADATA "</feedback>", "no policy domain"},
        {FEEDBACK("<report_metadata><date_range><end>999</end></date_range></report_metadata>"), "date range"},
        {FEEDBACK(RECORD("192.0.2.1", "-1", "none", "pass")), "invalid message count"},
        {FEEDBACK(RECORD("192.0.2.1", "100000001", "none", "pass")), "invalid message count"},
        {"{\"a\":", "invalid JSON"},
        {"{}", "without a list of policies"},
        {TLS_REPORT("{}"), "lacks its domain"},
        {TLS_REPORT(TLS_POLICY("example.org", "-1")), "invalid total-failure-session-count"},
        {"\x1f\x8b\x08", "damaged gzip"},
        {"PK\x03\x04", "damaged zip"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++)
        read_expect(slice_str(table[i][0]), table[i][1]);
}

static void limits(void **state)
{
    static const struct {
        const char *start, *before, *after; /* the last two surround a serial number, unless `after` is NULL */
        unsigned times;
        const char *error;
    } table[] = {
        {"<feedback>", "<a>", NULL, 100, "nested"},
        {"<feedback>", "<a", "/>", 200000, "too complex"},
        {"<feedback ", "a", "='' ", 400000, "too complex"},
        {"<feedback>", "<record><row><count>1</count></row></record>", NULL, REPORT_RECORDS_MAX + 1, "records"},
        {"{\"a\":", "[", NULL, 100000, "invalid JSON"},
        {"{", "  ", NULL, REPORT_JSON_MAX / 2, "larger than"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct buf text = {0};
        buf_append_str(&text, table[i].start);
        for (unsigned k = 0; k < table[i].times; k++) {
            buf_append_str(&text, table[i].before);
            if (table[i].after)
                buf_printf(&text, "%u%s", k, table[i].after);
        }
        buf_append_str(&text, "/>");
        read_expect(buf_slice(&text), table[i].error);
        buf_close(&text);
    }
}

static void gzip_write(struct slice in, struct buf *out)
{
    z_stream z = {.next_in = in.p, .avail_in = (uInt)in.n};
    assert_int_equal(deflateInit2(&z, 1, Z_DEFLATED, MAX_WBITS + 16, 8, Z_DEFAULT_STRATEGY), Z_OK);
    z.avail_out = 1 << 20;
    z.next_out = buf_reserve(out, z.avail_out);
    assert_int_equal(deflate(&z, Z_FINISH), Z_STREAM_END);
    buf_commit(out, z.total_out);
    deflateEnd(&z);
}

static void gzip(void **state)
{
    struct buf file = {0};
    (void)state;
    gzip_write(slice_str(dmarc), &file);
    for (size_t n = 2; n < buf_len(&file); n++)
        read_expect(slice_first(buf_slice(&file), n), "damaged gzip");
    buf_append_str(&file, "\r\n");
    read_expect(buf_slice(&file), NULL);
    buf_clear(&file);
    void *zeros = mem_zalloc(REPORT_XML_MAX + 1);
    gzip_write(slice_make(zeros, REPORT_XML_MAX + 1), &file);
    read_expect(buf_slice(&file), "when decompressed");
    mem_free(zeros);
    buf_close(&file);
}

static void parts(void **state)
{
    static const struct {
        const char *header;
        unsigned n;
    } table[] = {
        {"Subject: Report domain: example.org\r\nContent-Type: application/zip", 1},
        {"Subject: DMARC\r\nContent-Type: application/octet-stream; name=r.XML", 1},
        {"Content-Type: text/xml; name=\"r.example!sub.example.org!1!2.xml\"", 1},
        {"Content-Type: application/tlsrpt+json", 1},
        {"Content-Type: application/tlsrpt+gzip; name=\"r.example!badexample.org!1!2.json.gz\"", 0},
        {"Subject: Photos\r\nContent-Type: application/zip; name=\"wow!great!.zip\"", 0},
        {"Subject: Re: Report Domain: example.org", 0},
        {"Content-Type: message/rfc822\r\n\r\nContent-Type: application/tlsrpt+json", 0},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct buf message = {0}, summary = {0};
        struct report_part found[REPORT_PARTS_MAX];
        buf_printf(&message, "%s\r\n\r\nbody\r\n", table[i].header);
        mime_summary_build(buf_slice(&message), &summary);
        assert_int_equal(
            report_parts_find(buf_slice(&summary), "example.org", report_is_announced(buf_slice(&summary)), found),
            table[i].n);
        buf_close(&message);
        buf_close(&summary);
    }
}

#define RESULTS(result) "Authentication-Results: mx;\r\n\t" result "\r\n"
#define RECEIVED "Received: by mx\r\n"

static void senders(void **state)
{
    static const struct {
        const char *header, *domain;
        bool authenticated;
    } table[] = {
        {RESULTS("dmarc=pass (p=none)") RECEIVED "From: a@R.example", "r.example", true},
        {RESULTS("dkim=pass header.d=r.example header.s=s") RECEIVED "From: a@x.r.example", "x.r.example", true},
        {RESULTS("dkim=pass header.d=other.example header.s=s") RECEIVED "From: a@r.example", "r.example", false},
        {RESULTS("spf=pass smtp.mailfrom=\"dmarc=pass\"") RECEIVED "From: a@r.example", "r.example", false},
        {RECEIVED RESULTS("dmarc=pass") "From: a@r.example", "r.example", false},
        {RESULTS("dmarc=pass") RECEIVED "From: a@r.example\r\nFrom: b@other.example", "", false},
        {"Date: today\r\nFrom: <postmaster@example.org>", "example.org", true},
        {RECEIVED "Date: today\r\nFrom: <postmaster@example.org>", "example.org", false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct buf message = {0};
        struct report_sender sender;
        buf_printf(&message, "Return-Path: <>\r\n%s\r\n\r\nFrom: body@body.example\r\n", table[i].header);
        report_sender_read(buf_slice(&message), NULL, &sender);
        assert_string_equal(sender.domain, table[i].domain);
        assert_int_equal(sender.authenticated, table[i].authenticated);
        report_sender_read(buf_slice(&message), &(struct sender_verdict){0}, &sender);
        assert_false(sender.authenticated);
        report_sender_read(buf_slice(&message), &(struct sender_verdict){.result = VERDICT_PASS}, &sender);
        assert_int_equal(sender.authenticated, table[i].domain[0] != 0);
        buf_close(&message);
    }
}

static void summary_add(struct report_summary *s, const char *file, struct report_sender sender)
{
    struct report r;
    struct err_detail e;
    assert_int_equal(report_read(slice_str(file), &r, &e), 0);
    report_summary_add(s, &r, &sender);
    report_close(&r);
}

static json_t *summary_of(struct report_query query)
{
    struct report_summary *s = report_summary_new(&query);
    summary_add(s, dmarc, (struct report_sender){"r.example", false});
    summary_add(s, dmarc, (struct report_sender){"r.example", true});
    summary_add(s, dmarc, (struct report_sender){"r.example", true});
    summary_add(s, tls, (struct report_sender){"r.example", true});
    json_t *result = report_summary_json(s);
    report_summary_free(&s);
    return result;
}

static json_int_t number_of(const json_t *result, const char *group, const char *key)
{
    return json_integer_value(json_object_get(group ? json_object_get(result, group) : result, key));
}

static const char *first_of(const json_t *result, const char *list, const char *key)
{
    return json_string_value(json_object_get(json_array_get(json_object_get(result, list), 0), key));
}

static void summary(void **state)
{
    (void)state;
    json_t *r = summary_of((struct report_query){"example.org", 2000000, INT64_MAX, false, 1});
    assert_int_equal(number_of(r, "dmarc", "messages"), 7);
    assert_int_equal(number_of(r, "dmarc", "passed"), 5);
    assert_int_equal(number_of(r, "dmarc", "spf_passed"), 0);
    assert_int_equal(number_of(r, "dmarc", "rejected"), 2);
    assert_int_equal(number_of(r, "tls", "sessions"), 13);
    assert_int_equal(number_of(r, "tls", "failed"), 3);
    assert_int_equal(number_of(r, NULL, "duplicates"), 1);
    assert_int_equal(number_of(r, NULL, "unauthenticated"), 1);
    assert_int_equal(number_of(r, "totals", "sources"), 2);
    assert_int_equal(json_array_size(json_object_get(r, "sources")), 1);
    assert_string_equal(first_of(r, "sources", "source"), "2001:db8::1");
    assert_string_equal(first_of(r, "tls_failures", "host"), "mx\\u001b[2J");
    json_decref(r);

    r = summary_of((struct report_query){"example.org", 0, INT64_MAX, true, 1});
    assert_int_equal(number_of(r, "dmarc", "messages"), 7);
    assert_int_equal(number_of(r, NULL, "duplicates"), 2);
    json_decref(r);

    const struct report_query nothing[] = {{"example.org", 2000001, INT64_MAX, true, 1},
                                           {"example.org", 0, 1000000, true, 1},
                                           {"ample.org", 0, INT64_MAX, true, 1}};
    for (size_t i = 0; i < sizeof nothing / sizeof nothing[0]; i++) {
        r = summary_of(nothing[i]);
        assert_int_equal(number_of(r, "totals", "reporters"), 0);
        json_decref(r);
    }
}

static void reporters_are_bounded(void **state)
{
    struct report_summary *s = report_summary_new(&(struct report_query){"example.org", 0, INT64_MAX, true, 1});
    (void)state;
    for (unsigned i = 0; i < REPORT_SUMMARY_NAMES_MAX + 100; i++) {
        struct report_sender sender = {.authenticated = i % 2};
        snprintf(sender.domain, sizeof sender.domain, "r%u.example", i);
        summary_add(s, i & 2 ? tls : dmarc, sender);
    }
    json_t *r = report_summary_json(s);
    assert_int_equal(number_of(r, "totals", "reporters"), REPORT_SUMMARY_NAMES_MAX + 4);
    assert_int_equal(number_of(r, "dmarc", "reports") + number_of(r, "tls", "reports"), REPORT_SUMMARY_NAMES_MAX + 100);
    assert_string_equal(first_of(r, "reporters", "reporter"), "other");
    json_decref(r);
    report_summary_free(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(documents),
                                       cmocka_unit_test(limits),
                                       cmocka_unit_test(gzip),
                                       cmocka_unit_test(parts),
                                       cmocka_unit_test(senders),
                                       cmocka_unit_test(summary),
                                       cmocka_unit_test(reporters_are_bounded)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
