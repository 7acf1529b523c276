/* MTA-STS: records, policies, names of mail hosts. */
#include "base/mem.h"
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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_ids), cmocka_unit_test(test_policies),
                                       cmocka_unit_test(test_hosts), cmocka_unit_test(test_ours)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
