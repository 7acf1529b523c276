/* Password hashes of other servers: who moves in logs in as before. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "node/auth/foreign.h"

enum { COST = 1 };

/* By doveadm pw -p "a secret". */
static const char *const good[] = {
    "{ARGON2ID}$argon2id$v=19$m=65536,t=3,p=1$BhWwls7wPgXv7VfDYIMdTA$ogl/KOb4q9jondv50X5qQH9d88TPo+NG4CNLHHgvtuY",
    "{BLF-CRYPT}$2y$05$4jnwN2bE1XqKjNqlrxPKqOHgR5S9IMOsgi33Aifg1AOnVmaNNdNi6",
    "{SHA512-CRYPT}$6$FLH9ZGft4h0jR.cO$"
    "ovQEgNBqwvCxFYoZSLrjpjSj24pm1qsGUoVpU4EKTyjhCWNs5k1HZBjjtByuUxpu8LLSw98nJvxavwb37SaAJ/",
    "{SHA256-CRYPT}$5$CBDIwRnsYkF4dL5c$lgaC9PkPRJjUDzAAk7gGpVwfYhctpdXXoJP2aw8rNXD",
    "{MD5-CRYPT}$1$bOmiX8a8$x4aZfEGwJ4KTUy/C/hyjB0",
    "{ssha}dVCSjDDOQZSi9HXG3NeF+zrIBrqkUKbf",
    "{SSHA256}SNAdIpqy+jVxc2wmmfviITiCZf6FG10f9FMN0nKXG9c1EziW",
    "{SSHA512}1mJ352uEVaxFnWonOrOUW4ekt3hzM0KUfTaY2Clci8uQwyCvnGbcdyW2/G1np34RMlyZJaiVBx3voWD/NvKlAYG0rjk=",
    "{SHA256}mEylFiIAc0xZIUjxggtxBX8JhXPROGZrSGY+TjDNjTo=",
    "$2y$05$JkylzDPm9ScMaEgcWGq2qe8I8fZ0kLMu/UEAXzJ6XxToCOO3TFYW.",
};

static void test_login(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        char stored[PASSWORD_HASH_MAX];
        struct err_detail e;
        assert_int_equal(foreign_take(good[i], stored, &e), 0);
        assert_true(password_verify(SLICE_LITERAL("a secret"), slice_str(stored), COST));
        assert_false(
            password_verify(i % 2 ? SLICE_LITERAL("a secreT") : SLICE_LITERAL("a secret\0x"), slice_str(stored), COST));
        /* So the first login makes another one. */
        assert_int_equal(password_is_weak(slice_str(stored), COST), foreign_is(slice_str(stored)));
    }
}

static void test_refused(void **state)
{
    static const char *const bad[] = {
        "",
        "{PLAIN}secret",
        "secret",
        "{CRAM-MD5}0123",
        "{SHA512-CRYPT}$6$rounds=999999999$salt$hash", /* a minute a login */
        "{SHA512-CRYPT}$6$rounds=5000",
        "{BLF-CRYPT}$2y$31$4jnwN2bE1XqKjNqlrxPKqOHgR5S9IMOsgi33Aifg1AOnVmaNNdNi6", /* days */
        "{CRYPT}$y$jFT$salt$hash",
        "{ARGON2ID}$argon2id$v=19$m=1048576,t=99,p=1$BhWwls7wPgXv7VfDYIMdTA$ogl/"
        "KOb4q9jondv50X5qQH9d88TPo+NG4CNLHHgvtuY",
        "{SSHA}dVCSjDDOQZSi9HXG3NeF+zrIBro=", /* no salt */
        "{SSHA512}%%%",
        "{SSHA512",
        "{}x",
    };
    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        char stored[PASSWORD_HASH_MAX];
        struct err_detail e;
        assert_int_equal(foreign_take(bad[i], stored, &e), ERR_INVALID);
        assert_false(
            password_verify(SLICE_LITERAL("secret"), slice_str(bad[i]), COST)); /* should it be stored all the same */
    }
}

/* A password itself is no hash: whoever takes it makes one. What a dry run says holds for both. */
static void test_plain(void **state)
{
    struct err_detail e;
    (void)state;
    assert_string_equal(foreign_plain("{plain}a secret"), "a secret");
    assert_string_equal(foreign_plain("{CLEARTEXT}{x}"), "{x}");
    assert_null(foreign_plain(good[1]));
    assert_null(foreign_plain("a secret"));
    assert_int_equal(foreign_check("{PLAIN}a secret", &e), 0);
    assert_int_equal(foreign_check("{PLAIN}", &e), ERR_INVALID);
    assert_int_equal(foreign_check("a secret", &e), ERR_INVALID);
    assert_int_equal(foreign_check(good[1], &e), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_login), cmocka_unit_test(test_refused),
                                       cmocka_unit_test(test_plain)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
