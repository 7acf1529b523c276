/* The URL and the options of mailctl --server. Nothing connects. */
#include "ctl/remote_options.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void urls_are_accepted_or_refused(void **state)
{
    static const struct {
        const char *text, *base; /* base NULL: refused */
    } cases[] = {
        {"https://mail.example.org", "https://mail.example.org"},
        {"HTTPS://mail.example.org:8443/", "HTTPS://mail.example.org:8443"},
        {"https://[2001:db8::1]/mail/api/v1/", "https://[2001:db8::1]/mail"},
        {"http://localhost:9180", "http://localhost:9180"},
        {"http://127.0.0.2", "http://127.0.0.2"},
        {"http://[::1]:9180", "http://[::1]:9180"},
        {"http://mail.example.org", NULL},
        {"http://192.0.2.1", NULL},
        {"http://127.0.0.1.example.org", NULL},
        {"http://localhost.example.org", NULL},
        {"http://localhost@example.org", NULL},
        {"http://localhost:80@example.org", NULL},
        {"https://ann:secret@example.org", NULL},
        {"https://example.org/?a", NULL},
        {"https://example.org/admin/#/users", NULL},
        {"https://example.org:0", NULL},
        {"https://example.org:65536", NULL},
        {"https://[::1", NULL},
        {"https://", NULL},
        {"file:///tmp", NULL},
        {"mail.example.org", NULL},
        {"", NULL},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct server_url url;
        struct err_detail e;
        int rc = server_url_parse(cases[i].text, &url, &e);
        if (cases[i].base ? rc != 0 || !slice_eq(url.base, slice_str(cases[i].base)) : rc != ERR_INVALID)
            fail_msg("%s", cases[i].text);
    }
}

static void a_command_keeps_its_own_server_option(void **state)
{
    char *argv[] = {"mailctl", "--server", "https://a", "directory", "set", "example.org", "--server", "ldaps://b"};
    struct options o;
    struct err_detail e;
    (void)state;
    assert_int_equal(options_parse(sizeof argv / sizeof argv[0], argv, &o, &e), 0);
    assert_string_equal(o.server, "https://a");
    assert_string_equal(json_string_value(json_array_get(json_object_get(o.args, "server"), 0)), "ldaps://b");
    options_close(&o);
}

static void a_socket_excludes_a_server(void **state)
{
    char *argv[] = {"mailctl", "status", "--server", "https://a", "--socket", "s"};
    struct options o;
    struct err_detail e;
    (void)state;
    assert_int_equal(options_parse(sizeof argv / sizeof argv[0], argv, &o, &e), 0);
    assert_int_equal(remote_options_choose(&o, &e), ERR_INVALID);
    options_close(&o);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(urls_are_accepted_or_refused),
        cmocka_unit_test(a_command_keeps_its_own_server_option),
        cmocka_unit_test(a_socket_excludes_a_server),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
