/* MTA-STS: records, policies, names of mail hosts; and the answers of web servers that policies come in. */
#include "base/mem.h"
#include "protocol/http/http_answer.h"
#include "protocol/smtp/sts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

static void test_ids(void **state)
{
    static const struct {
        const char *texts; /* two records */
        const char *id;
    } table[] = {
        {"v=STSv1; id=20160831085700Z;\0other", "20160831085700Z"},
        {"v=spf1 -all\0v=STSv1;id=a1", "a1"},
        {"v=STSv1 ; x=y; id = b2 ;\0", "b2"},
        {"v=STSv1; id=1;\0v=STSv1; id=2;", ""}, /* which one? */
        {"v=STSv1; id=a-b;\0", ""},
        {"v=STSv1; id=;\0", ""},
        {"v=STSv1\0", ""},
        {"v=STSv1; id=123456789012345678901234567890123;\0", ""},
        {"v=STSv12; id=1;\0", ""},
        {"\0", ""},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++)
        if (!slice_eq(sts_id(table[i].texts, 2), slice_str(table[i].id)))
            fail_msg("row %zu", i);
}

static void test_policies(void **state)
{
    static const struct {
        const char *text;
        bool good;
        enum sts_mode mode;
        uint64_t age;
    } table[] = {
        {"version: STSv1\r\nmode: enforce\r\nmx: mail.example.com\r\nmax_age: 604800\r\n", true, STS_ENFORCE, 604800},
        {"version:STSv1\nmode:testing\nmax_age:0\nmx:*.example.com", true, STS_TESTING, 0},
        {"mx: a\nmode: enforce\nmode: none\nmax_age: 5\nversion: STSv1\nnew: x\n", true, STS_ENFORCE, 5},
        {"version: STSv1\nmode: none\nmax_age: 86400\n", true, STS_NONE, 86400},
        {"version: STSv1\nmode: enforce\nmx: a\nmax_age: 99999999999\n", true, STS_ENFORCE, STS_AGE_MAX_S},
        {"version: STSv1\nmode: enforce\nmax_age: 86400\n", false, STS_NONE, 0},
        {"version: STSv1\nmode: strict\nmx: a\nmax_age: 86400\n", false, STS_NONE, 0},
        {"version: STSv1\nmode: enforce\nmx: a\n", false, STS_NONE, 0},
        {"version: STSv1\nmode: enforce\nmx: a\nmax_age: -1\n", false, STS_NONE, 0},
        {"version: STSv2\nmode: enforce\nmx: a\nmax_age: 1\n", false, STS_NONE, 0},
        {"<html>404</html>", false, STS_NONE, 0},
        {"", false, STS_NONE, 0},
    };
    struct sts_policy p;
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++)
        if (sts_policy_parse(slice_str(table[i].text), &p) != table[i].good ||
            (table[i].good && (p.mode != table[i].mode || p.max_age_s != table[i].age)))
            fail_msg("row %zu", i);
}

static void test_hosts(void **state)
{
    static const struct {
        const char *host;
        bool permitted;
    } table[] = {{"mail.example.com", true},       {"MAIL.example.com", true},
                 {"a.example.net", true},          {"example.net", false},
                 {"a.b.example.net", false},       {".example.net", false},
                 {"example.com", false},           {"xmail.example.com", false},
                 {"mail.example.com.evil", false}, {"", false}};
    struct sts_policy p;
    (void)state;
    assert_true(sts_policy_parse(SLICE_LITERAL("version: STSv1\r\nmode: enforce\r\nmx: mail.example.com\r\n"
                                               "mx: *.example.net\r\nmax_age: 1\r\nmx:\r\n"),
                                 &p));
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++)
        if (sts_policy_permits(&p, slice_str(table[i].host)) != table[i].permitted)
            fail_msg("row %zu", i);
}

/* What we say of ourselves, others understand. */
static void test_ours(void **state)
{
    static const struct {
        const char *setting, *host;
        int status;
        enum sts_mode mode;
    } table[] = {{"enforce mail1.example.org *.example.net", "a.example.net", 0, STS_ENFORCE},
                 {" testing  mail1.example.org ", "mail1.example.org", 0, STS_TESTING},
                 {"none", NULL, 0, STS_NONE},
                 {"enforce", NULL, ERR_INVALID, STS_NONE},
                 {"mail1.example.org", NULL, ERR_INVALID, STS_NONE},
                 {"enforce mail1", NULL, ERR_INVALID, STS_NONE},
                 {"enforce a.example\r\nmx: b.example", NULL, ERR_INVALID, STS_NONE},
                 {"enforce a.*.example", NULL, ERR_INVALID, STS_NONE}};
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct buf text = {0}, record = {0};
        struct err_detail e;
        struct sts_policy p;
        if (sts_policy_write(slice_str(table[i].setting), &text, &e) != table[i].status)
            fail_msg("row %zu", i);
        if (table[i].status == 0) {
            assert_true(sts_policy_parse(buf_slice(&text), &p) && p.mode == table[i].mode && p.max_age_s >= 86400);
            assert_true(!table[i].host || sts_policy_permits(&p, slice_str(table[i].host)));
            sts_record_write(buf_slice(&text), &record);
            buf_append_byte(&record, 0);
            assert_int_equal(sts_id((char *)record.base, 1).n, 16);
        }
        buf_close(&text);
        buf_close(&record);
    }
}

/* ---- answers ---- */

/* In portions of so many octets; whole: what was not consumed comes again. */
static struct http_answer feed(const char *text, size_t portion)
{
    struct http_answer a = {.body_max = 20};
    size_t n = strlen(text), at = 0;
    for (size_t end = 0; end < n && a.state < HTTP_ANSWER_WHOLE;) {
        end = n - end < portion ? n : end + portion;
        at += http_answer_feed(&a, slice_make(text + at, end - at));
    }
    if (a.state < HTTP_ANSWER_WHOLE)
        http_answer_end(&a);
    return a;
}

static void test_answers(void **state)
{
#define HEAD "HTTP/1.1 200 OK\r\nServer: x\r\n"
    static const struct {
        const char *text, *body; /* NULL: wrong */
        int status;
    } table[] = {
        {HEAD "Content-Length: 5\r\n\r\nhello", "hello", 200},
        {HEAD "Content-Length: 0\r\n\r\n", "", 200},
        {HEAD "\r\nuntil the end", "until the end", 200},
        {HEAD "Transfer-Encoding: chunked\r\n\r\n3\r\nhel\r\n002;x=y\r\nlo\r\n0\r\nTrailer: z\r\n\r\n", "hello", 200},
        {"HTTP/1.1 103 Early Hints\r\nLink: x\r\n\r\n" HEAD "Content-Length: 2\r\n\r\nok", "ok", 200},
        {"HTTP/1.0 404 Not Found\nContent-Length: 2\n\nno", "no", 404},
        {"HTTP/1.1 301 Moved\r\nLocation: https://elsewhere/\r\nContent-Length: 0\r\n\r\n", "", 301},
        {HEAD "Content-Length: 5\r\n\r\nhell", NULL, 0},
        {HEAD "Content-Length: 21\r\n\r\n123456789012345678901", NULL, 0},
        {HEAD "\r\n123456789012345678901", NULL, 0},
        {HEAD "Content-Length: 5\r\nContent-Length: 6\r\n\r\nhello", NULL, 0},
        {HEAD "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n", NULL, 0},
        {HEAD "Content-Encoding: gzip\r\n\r\nx", NULL, 0},
        {HEAD "Transfer-Encoding: chunked\r\n\r\nfffffffff\r\nx", NULL, 0},
        {HEAD "Transfer-Encoding: chunked\r\n\r\n2\r\nabc\r\n0\r\n\r\n", NULL, 0},
        {HEAD "Transfer-Encoding: chunked\r\n\r\n15\r\n123456789012345678901\r\n0\r\n\r\n", NULL, 0},
        {"SSH-2.0-x\r\n\r\n", NULL, 0},
        {"HTTP/2 200\r\n\r\n", NULL, 0},
        {"", NULL, 0},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++)
        for (size_t portion = 1; portion <= strlen(table[i].text) + 1; portion++) {
            struct http_answer a = feed(table[i].text, portion);
            if (a.state != (table[i].body ? HTTP_ANSWER_WHOLE : HTTP_ANSWER_WRONG) ||
                (table[i].body &&
                 (a.status != table[i].status || !slice_eq(buf_slice(&a.body), slice_str(table[i].body)))))
                fail_msg("row %zu in portions of %zu", i, portion);
            buf_close(&a.body);
        }
}

/* A server that never comes to the point. */
static void test_endless(void **state)
{
    struct http_answer a = {.body_max = 20};
    struct slice line = SLICE_LITERAL("HTTP/1.1 100 Continue\r\n\r\n");
    unsigned n = 0;
    (void)state;
    for (; a.state != HTTP_ANSWER_WRONG && n < 10000; n++)
        http_answer_feed(&a, line);
    assert_in_range(n, 1, HTTP_ANSWER_HEAD_MAX / line.n + 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_ids),     cmocka_unit_test(test_policies),
                                       cmocka_unit_test(test_hosts),   cmocka_unit_test(test_ours),
                                       cmocka_unit_test(test_answers), cmocka_unit_test(test_endless)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
