/* HTTP URLs: the parts that security checks rely on. */
#include "base/url.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_parts(void **)
{
    static const struct {
        const char *text, *origin, *host, *target;
        bool is_address, is_loopback;
    } rows[] = {
        {"https://Reports.example/v1?a=b", "https://reports.example", "reports.example", "/v1?a=b", false, false},
        {"HTTPS://a.example:443", "https://a.example", "a.example", "/", false, false},
        {"http://a.example:443/a/../%2f", "http://a.example:443", "a.example", "/a/../%2f", false, false},
        {"https://a.example?x#y", "https://a.example", "a.example", "/?x", false, false},
        {"https://a.example#@b.example", "https://a.example", "a.example", "/", false, false},
        {"https://[2001:DB8::1]:8443//a", "https://[2001:db8::1]:8443", "2001:db8::1", "//a", true, false},
        {"http://LocalHost:80", "http://localhost", "localhost", "/", false, true},
        {"http://[::1]", "http://[::1]", "::1", "/", true, true},
        {"http://127.1", "http://127.0.0.1", "127.0.0.1", "/", true, true},
        {"http://127.0.0.1.example", "http://127.0.0.1.example", "127.0.0.1.example", "/", false, false},
        {"http://[2002:7f00:1::]", "http://[2002:7f00:1::]", "2002:7f00:1::", "/", true, false},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct url url;
        struct buf target = {};
        assert_null(url_parse(slice_str(rows[i].text), &url, &target));
        assert_string_equal(url.origin, rows[i].origin);
        assert_string_equal(url.host, rows[i].host);
        assert_true(slice_eq(buf_slice(&target), slice_str(rows[i].target)));
        assert_int_equal(url.is_https, rows[i].origin[4] == 's');
        assert_int_equal(url.is_address, rows[i].is_address);
        assert_int_equal(url.is_loopback, rows[i].is_loopback);
        buf_close(&target);
    }
}

static void test_refusals(void **)
{
    static const char *const rows[] = {"",
                                       "a.example",
                                       "ftp://a.example/",
                                       "https://",
                                       "https:///x",
                                       "https://:443/",
                                       "https://user@a.example/",
                                       "https://a.example:1@b.example/",
                                       "https://a.example:0/",
                                       "https://a.example:00/",
                                       "https://a.example:x/",
                                       "https://a.example:65536/",
                                       "https://a%2fb.example/",
                                       "https://[::1",
                                       "https://[fe80::1%25eth0]/",
                                       "https://a.example/a b",
                                       "https://a.example/x\r\nX:y"};
    struct url url;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        if (!url_parse(slice_str(rows[i]), &url, nullptr) || url.host[0])
            fail_msg("%s", rows[i]);
    assert_non_null(url_parse(SLICE_LITERAL("https://a.example\0.b.example/"), &url, nullptr));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_parts), cmocka_unit_test(test_refusals)};
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
