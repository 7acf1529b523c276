/* A domain's OpenID Connect configuration, which endpoints of a discovery document may be used, and the hosts file. */
#include "node/identity/directory/oidc/config.h"
#include "node/identity/directory/oidc/hosts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof(array)[0])

static void issuers_are_validated(void **state)
{
    static const struct {
        const char *issuer;
        bool valid;
    } cases[] = {{"https://sso.example", true},
                 {"https://sso.example:8443/application/o/mail/", true},
                 {"http://localhost:8080/realms/staff", true},
                 {"http://127.0.0.1", true},
                 {"http://[::1]:8080", true},
                 {"http://sso.example", false},
                 {"http://127.0.0.1.example", false},
                 {"http://localhost@sso.example", false},
                 {"https://ann:secret@sso.example", false},
                 {"https://sso.example/?realm=staff", false},
                 {"https://sso.example/.well-known/openid-configuration", false},
                 {"https://sso.example/a b", false},
                 {"sso.example", false},
                 {"https://", false},
                 {"", false}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct oidc_config config;
        json_t *object = json_pack("{s:s, s:[s]}", "issuer", cases[i].issuer, "audiences", "mail");
        if ((oidc_config_from_json(object, &config) == NULL) != cases[i].valid)
            fail_msg("%s", cases[i].issuer);
        oidc_config_close(&config);
        json_decref(object);
    }
}

static void members_are_validated(void **state)
{
    static const char stored[] = "{\"audiences\":[\"mail\"],\"claim\":\"email\",\"issuer\":\"https://sso.example\"}";
    static const struct {
        const char *changes, *expected; /* NULL: the result is `stored` */
    } cases[] = {{"{}", NULL},
                 {"{\"scope\":null,\"bare_names\":false,\"claim\":\"email\"}", NULL},
                 {"{\"audience\":\"mail\"}", "an object with"},
                 {"{\"audiences\":[]}", "audiences"},
                 {"{\"audiences\":\"mail\"}", "audiences"},
                 {"{\"audiences\":[\"\"]}", "audiences"},
                 {"{\"scope\":\"openid mail\"}", "one scope"},
                 {"{\"scope\":false}", "one scope"},
                 {"{\"bare_names\":\"on\"}", "true or false"},
                 {"{\"client_id\":\"merlion\"}", "together"},
                 {"{\"client_id\":\"merlion\",\"client_secret\":\"clear\"}", "encrypted"},
                 {"{\"ca\":\"/etc/ca.pem\"}", "PEM"},
                 {"{\"ca\":7}", "PEM"}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct oidc_config config;
        struct buf text = {0};
        json_t *object = json_pack("{s:s, s:[s]}", "issuer", "https://sso.example", "audiences", "mail");
        assert_int_equal(json_object_update_new(object, jwt_object_parse(slice_str(cases[i].changes))), 0);
        const char *expected = oidc_config_from_json(object, &config);
        if (cases[i].expected) {
            assert_non_null(strstr(expected ? expected : "", cases[i].expected));
        } else {
            assert_null(expected);
            oidc_config_write(&config, &text);
            assert_true(slice_eq(buf_slice(&text), slice_str(stored)));
        }
        buf_close(&text);
        oidc_config_close(&config);
        json_decref(object);
    }
}

static void only_the_issuer_may_be_private(void **state)
{
    static const struct {
        const char *issuer, *url;
        bool allowed, public_only;
    } cases[] = {{"https://sso.example/realm", "https://SSO.example:443/keys?realm=1", true, false},
                 {"https://sso.example", "https://sso.example:8443/keys", true, true},
                 {"https://sso.example", "https://sso.example.net/keys", true, true},
                 {"https://sso.example", "https://sso.example@other.example/keys", false, false},
                 {"https://sso.example", "http://sso.example/keys", false, false},
                 {"https://sso.example", "file:///keys", false, false},
                 {"https://sso.example", NULL, false, false},
                 {"http://localhost:8080", "http://localhost:8080/keys", true, false},
                 {"http://localhost:8080", "http://localhost:8081/keys", false, false}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        bool public_only = false;
        assert_int_equal(oidc_endpoint_allowed(cases[i].issuer, cases[i].url, &public_only), cases[i].allowed);
        assert_true(!cases[i].allowed || public_only == cases[i].public_only);
    }
}

static void the_hosts_file_is_searched(void **state)
{
    static const struct {
        const char *url, *address;
    } cases[] = {{"https://sso.example:8443/keys", "192.0.2.7"},
                 {"https://LOGIN", "192.0.2.7"},
                 {"https://six.example", "2001:db8::7"},
                 {"https://old.example", NULL},
                 {"https://sso", NULL},
                 {"https://bad.example", NULL},
                 {"http://localhost", NULL}};
    char path[64];
    FILE *file = tmpfile();
    (void)state;
    assert_non_null(file);
    fputs("::1 localhost\n\n# 192.0.2.1 sso.example\n192.0.2.7\tsso.example  login # old.example\n"
          "192.0.2.8 sso.example\nnonsense bad.example\n2001:db8::7 six.example",
          file);
    fflush(file);
    snprintf(path, sizeof path, "/proc/self/fd/%d", fileno(file));
    for (size_t i = 0; i < COUNT(cases); i++) {
        char address[INET6_ADDRSTRLEN];
        assert_int_equal(hosts_file_find(path, cases[i].url, address), cases[i].address != NULL);
        if (cases[i].address)
            assert_string_equal(address, cases[i].address);
    }
    fclose(file);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(issuers_are_validated),
        cmocka_unit_test(members_are_validated),
        cmocka_unit_test(only_the_issuer_may_be_private),
        cmocka_unit_test(the_hosts_file_is_searched),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
