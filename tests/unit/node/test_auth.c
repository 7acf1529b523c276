/* Password hashes and proofs. */
#include "base/err.h"
#include "node/identity/auth/password.h"
#include "node/core/runtime/client.h"

#include <argon2.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { COST = 1 };
#define USER SLICE_LITERAL("ann@example.org")

static void test_password(void **state)
{
    (void)state;
    char a[PASSWORD_HASH_MAX], b[PASSWORD_HASH_MAX];
    assert_int_equal(password_hash(SLICE_LITERAL("secret"), COST, a), 0);
    assert_int_equal(password_hash(SLICE_LITERAL("secret"), COST, b), 0);
    assert_string_not_equal(a, b); /* salted */
    assert_true(password_verify(SLICE_LITERAL("secret"), slice_str(a), USER, COST));
    assert_false(password_verify(SLICE_LITERAL("Secret"), slice_str(a), USER, COST));
    assert_false(password_verify(SLICE_LITERAL(""), slice_str(a), USER, COST));
    assert_false(password_verify(SLICE_LITERAL("secret"), SLICE_LITERAL(""), USER, COST));
    assert_int_equal(password_hash(SLICE_LITERAL(""), COST, a), ERR_INVALID);
}

/* As libargon2 writes them: what other servers have made goes on. */
static void test_form(void **state)
{
    (void)state;
    char ours[PASSWORD_HASH_MAX], theirs[PASSWORD_HASH_MAX];
    assert_int_equal(password_hash(SLICE_LITERAL("secret"), 2, ours), 0);
    assert_int_equal(argon2id_verify(ours, "secret", 6), ARGON2_OK);
    assert_int_equal(argon2id_hash_encoded(3, 4096, 2, "secret", 6, "ten octets", 10, 24, theirs, sizeof theirs),
                     ARGON2_OK);
    assert_true(password_verify(SLICE_LITERAL("secret"), slice_str(theirs), USER, COST));
    assert_false(password_verify(SLICE_LITERAL("secreT"), slice_str(theirs), USER, COST));
}

static void test_password_limits(void **state)
{
    (void)state;
    static const char *const bad[] = {
        "$argon2id$v=19$m=9999999,t=1,p=1$AQAAAAAAAAAAAAAAAAAAAA$AAAA", /* an amount of memory that nobody gave us */
        "$argon2id$v=19$m=19456,t=999,p=1$AQAAAAAAAAAAAAAAAAAAAA$AAAA",
        "$argon2id$v=19$m=19456,t=1,p=1$$",
        "$scrypt$ln=15,r=8,p=1$0011$22",
        "$6$salt$hash",
        "plain",
    };
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_false(password_verify(SLICE_LITERAL("secret"), slice_str(bad[i]), USER, COST));
    static char big[PASSWORD_MAX + 2];
    memset(big, 'x', sizeof big - 1);
    char out[PASSWORD_HASH_MAX];
    assert_int_equal(password_hash(slice_str(big), COST, out), ERR_INVALID);
    big[PASSWORD_MAX] = 0;
    assert_int_equal(password_hash(slice_str(big), COST, out), 0);
    assert_true(password_verify(slice_str(big), slice_str(out), USER, COST));
}

/* Hashes that were made with less are made anew. */
static void test_weak(void **state)
{
    (void)state;
    char hash[PASSWORD_HASH_MAX];
    assert_int_equal(password_hash(SLICE_LITERAL("secret"), COST, hash), 0);
    assert_false(password_is_weak(slice_str(hash), COST));
    assert_true(password_is_weak(slice_str(hash), COST + 1));
    assert_true(password_verify(SLICE_LITERAL("secret"), slice_str(hash), USER, COST + 1));
    assert_true(password_is_weak(SLICE_LITERAL("$argon2id$v=19$m=4096,t=9,p=1$AQAA$AAAA"), COST));
}

/* What nobody can guess is cheap to keep, and becomes a usual hash with the first login. */
static void test_random(void **state)
{
    (void)state;
    char hash[PASSWORD_HASH_MAX];
    assert_int_equal(password_hash_random(SLICE_LITERAL("buhpa-8unaa-hx2sg-47rcj"), hash), 0);
    assert_true(password_argon2_check(slice_str(hash), NULL) == 0);
    assert_true(password_is_weak(slice_str(hash), COST));
    assert_true(password_verify(SLICE_LITERAL("buhpa-8unaa-hx2sg-47rcj"), slice_str(hash), USER, COST));
    assert_false(password_verify(SLICE_LITERAL("buhpa-8unaa-hx2sg-47rck"), slice_str(hash), USER, COST));
}

/* Another one for each account, stored hash and password. */
static void test_proof(void **state)
{
    (void)state;
    struct slice hash = SLICE_LITERAL("hash"), password = SLICE_LITERAL("password");
    const struct login_proof p[] = {
        password_proof(password, 1, hash),
        password_proof(password, 2, hash),
        password_proof(password, 1, SLICE_LITERAL("new hash")),
        password_proof(SLICE_LITERAL("passwore"), 1, hash),
        password_proof(SLICE_LITERAL(""), 1, hash),
    };
    for (size_t i = 0; i < sizeof p / sizeof p[0]; i++)
        for (size_t j = 0; j < i; j++)
            assert_memory_not_equal(&p[i], &p[j], sizeof p[i]);
    struct login_proof again = password_proof(password, 1, hash);
    assert_memory_equal(&p[0], &again, sizeof again);
}

static void test_client(void **state)
{
    (void)state;
    assert_int_equal(client_number(SLICE_LITERAL("2001:db8:1:2::7")),
                     client_number(SLICE_LITERAL("2001:db8:1:2:3::8")));
    assert_int_not_equal(client_number(SLICE_LITERAL("2001:db8:1:2::7")),
                         client_number(SLICE_LITERAL("2001:db8:1:3::7")));
    assert_int_not_equal(client_number(SLICE_LITERAL("192.0.2.1")), client_number(SLICE_LITERAL("192.0.2.2")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_password),        cmocka_unit_test(test_form),
                                       cmocka_unit_test(test_password_limits), cmocka_unit_test(test_weak),
                                       cmocka_unit_test(test_random),          cmocka_unit_test(test_proof),
                                       cmocka_unit_test(test_client)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
