/* Login limits by network: the syntax of lists, matching, and which list applies. */
#include "node/identity/auth/networks.h"
#include "node/identity/auth/protocols.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_syntax(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"127.0.0.0/8,192.168.0.0/16,1.2.3.4", "127.0.0.0/8 192.168.0.0/16 1.2.3.4"},
        {" ::1, 2001:abcd:abcd::0:0/80,,[::2]/128,", "::1 2001:abcd:abcd::0:0/80 [::2]/128"},
        {"local,10.1.2.3/8", "10.1.2.3/8"},
        {"local", "none"},
        {" any ", "any"},
        {"none", "none"},
        {"", NULL},
        {",", NULL},
        {"any,::1", NULL},
        {"10.0.0.0/33", NULL},
        {"10.0.0.0/", NULL},
        {"::/129", NULL},
        {"office.example", NULL},
        {"::1\nweb any", NULL},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct buf out = {0};
        const bool valid = networks_parse(slice_str(cases[i][0]), &out);
        if (valid != (cases[i][1] != NULL) || (valid && !slice_eq(buf_slice(&out), slice_str(cases[i][1]))))
            fail_msg("%s", cases[i][0]);
        buf_close(&out);
    }
}

static void test_length(void **state)
{
    (void)state;
    struct buf text = {0};
    struct buf out = {0};
    for (unsigned i = 0; i < NETWORKS_MAX; i++)
        buf_printf(&text, "::%u,", i);
    assert_true(networks_parse(buf_slice(&text), &out));
    buf_append_str(&text, "::a");
    assert_false(networks_parse(buf_slice(&text), &out));
    buf_close(&text);
    buf_close(&out);
}

static void test_cover(void **state)
{
    (void)state;
    static const struct {
        const char *outer, *inner;
        bool covers;
    } cases[] = {
        {"192.0.2.128/25", "192.0.2.128", true},
        {"192.0.2.128/25", "192.0.2.127", false},
        {"192.0.2.77/24", "192.0.2.1", true},
        {"192.0.2.0/24", "::ffff:192.0.2.1", true},
        {"::ffff:192.0.2.0/120", "192.0.2.1", true},
        {"192.0.2.0/24", "2002:c000:201::1", false},
        {"192.0.2.0/24", "::192.0.2.1", false},
        {"::1 [2001:db8::]/33", "2001:db8:7fff::1", true},
        {"::1 [2001:db8::]/33", "2001:db8:8000::1", false},
        {"::/0", "192.0.2.1", false},
        {"0.0.0.0/0", "2001:db8::1", false},
        {"0.0.0.0/0 ::/0", "", false},
        {"any", "", true},
        {"none", "::1", false},
        {"10.0.0.0/8", "10.1.0.0/16 10.2.0.1", true},
        {"10.0.0.0/8", "10.1.0.0/16 11.2.0.1", false},
        {"10.0.0.0/8", "10.0.0.0/7", false},
        {"10.0.0.0/8", "any", false},
        {"10.0.0.0/8", "none", true},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        if (networks_cover(slice_str(cases[i].outer), slice_str(cases[i].inner)) != cases[i].covers)
            fail_msg("%s in %s", cases[i].inner, cases[i].outer);
}

static void test_precedence(void **state)
{
    (void)state;
    static const char domain[] = "all ::1\nimap ::2 ::3\ndav none\nweb any\n";
    static const char *const cases[][5] = {
        /* the user's limits, the domain's, the scope, the list, and who set it */
        {"", "", "imap", "any", "default"},
        {"", "imap ::2\n", "web", "any", "default"},
        {"", domain, "pop3", "::1", "domain"},
        {"", domain, "jmap", "::2 ::3", "domain"},
        {"", domain, "dav", "none", "domain"},
        {"pop3 any\n", domain, "pop3", "any", "user"},
        {"pop3 any\n", domain, "imap", "::2 ::3", "domain"},
        {"all ::4\n", domain, "web", "::4", "user"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *set_by = NULL;
        const struct network_limits limits = {.user = slice_str(cases[i][0]), .domain = slice_str(cases[i][1])};
        assert_true(slice_eq(network_limits_find(limits, cases[i][2], &set_by), slice_str(cases[i][3])));
        assert_string_equal(set_by, cases[i][4]);
    }
}

static void test_each_protocol_has_a_scope(void **state)
{
    (void)state;
    unsigned i = 0;
    for (; login_protocols[i].name; i++)
        assert_string_equal(network_scope_of(login_protocols[i].session), network_scopes[i + 1]);
    assert_string_equal(network_scope_of(NULL), network_scopes[i + 1]);
    assert_string_equal(network_scope_of(PROTOCOL_WEBMAIL), NETWORKS_WEB);
    assert_int_equal(i + 2, NETWORK_SCOPES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_syntax),
        cmocka_unit_test(test_length),
        cmocka_unit_test(test_cover),
        cmocka_unit_test(test_precedence),
        cmocka_unit_test(test_each_protocol_has_a_scope),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
