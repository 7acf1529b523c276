/* The shared part of the HTTP clients. This program does not link libcurl, as mailctl does not. It opens no connection. */
#include "base/libcurl.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static void only_http_is_spoken(void **state)
{
    struct libcurl_request r = {0};
    (void)state;
    assert_null(libcurl_load());
    libcurl_request_begin(&r, "test");
    LIBCURL_SET(&r, CURLOPT_URL, "file:///dev/null");
    assert_int_equal(libcurl_options_check(&r, NULL), 0);
    CURLcode result = libcurl.easy_perform(r.easy);
    assert_int_equal(result, CURLE_UNSUPPORTED_PROTOCOL);
    assert_non_null(strstr(libcurl_error_text(&r, result), "file"));
    libcurl_request_close(&r);
}

static void the_first_rejected_option_is_reported(void **state)
{
    struct libcurl_request r = {0};
    struct err_detail e;
    (void)state;
    assert_null(libcurl_load());
    libcurl_request_begin(&r, "test");
    LIBCURL_SET(&r, CURLOPT_TIMEOUT, -1L);
    LIBCURL_SET(&r, CURLOPT_CONNECTTIMEOUT, -1L);
    LIBCURL_SET(&r, CURLOPT_TIMEOUT, 1L);
    assert_int_equal(libcurl_options_check(&r, &e), ERR_UNAVAILABLE);
    assert_non_null(strstr(e.text, "CURLOPT_TIMEOUT:"));
    libcurl_request_close(&r);
}

static void the_next_request_keeps_only_the_handle(void **state)
{
    struct libcurl_request r = {0};
    (void)state;
    assert_null(libcurl_load());
    libcurl_request_begin(&r, "test");
    const CURL *handle = r.easy;
    libcurl_list_add(&r.headers, "Range: bytes=%d-", 5);
    assert_string_equal(r.headers->next->data, "Range: bytes=5-");
    LIBCURL_SET(&r, CURLOPT_TIMEOUT, -1L);
    libcurl_request_end(&r);
    libcurl_request_begin(&r, "test");
    assert_ptr_equal(r.easy, handle);
    assert_string_equal(r.headers->data, "Expect:");
    assert_null(r.headers->next);
    assert_int_equal(libcurl_options_check(&r, NULL), 0);
    libcurl_request_close(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_http_is_spoken),
        cmocka_unit_test(the_first_rejected_option_is_reported),
        cmocka_unit_test(the_next_request_keeps_only_the_handle),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
