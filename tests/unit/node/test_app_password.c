/* App passwords: their text, the stored list, the time of last use, and the credential that a session keeps. */
#include "node/identity/auth/app_password.h"
#include "node/identity/auth/password.h"
#include "node/identity/auth/session_credential.h"
#include "node/identity/auth/unusual.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define EXAMPLE "mlnap-7c0xq2-m9ke4t-b1wz8h-5rdn3v"

static void test_hash_ignores_case_and_separators(void **state)
{
    (void)state;
    struct app_passwords list = {.n = 2};
    list.all[1].hash = body_hash_of(SLICE_LITERAL("mlnap7c0xq2m9ke4tb1wz8h5rdn3v"));
    assert_ptr_equal(app_passwords_match(&list, SLICE_LITERAL(EXAMPLE)), &list.all[1]);
    assert_ptr_equal(app_passwords_match(&list, SLICE_LITERAL(" MLNAP 7C0XQ2 m9ke4tb1wz8h-5rdn3v ")), &list.all[1]);
    assert_null(app_passwords_match(&list, SLICE_LITERAL(EXAMPLE "0")));
    assert_null(app_passwords_match(&list, SLICE_LITERAL("")));
}

static void test_every_single_typo_is_recognized(void **state)
{
    (void)state;
    char text[APP_PASSWORD_TEXT], other[APP_PASSWORD_TEXT], typo[2 * APP_PASSWORD_TEXT];
    app_password_generate(text);
    app_password_generate(other);
    assert_int_equal(strlen(text), APP_PASSWORD_TEXT - 1);
    assert_string_not_equal(text, other);
    for (int i = 0; text[i]; i++) {
        snprintf(typo, sizeof typo, "%.*s%s", i, text, text + i + 1);
        assert_true(app_password_resembles(slice_str(typo)));
        snprintf(typo, sizeof typo, "%.*s!%s", i, text, text + i + 1);
        assert_true(app_password_resembles(slice_str(typo)));
        snprintf(typo, sizeof typo, "%.*s!%s", i, text, text + i);
        assert_true(app_password_resembles(slice_str(typo)));
    }
}

static void test_resemblance(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        bool resembles;
    } cases[] = {
        {"mlnap-7c0xq2", true},
        {"lmnap-7c0xq2-m9ke4t-b1wz8h-5rdn3v", true},
        {"7c0xq2-m9ke4t-b1wz8h-5rdn3v", true},
        {"the old password" EXAMPLE, true},
        {"", false},
        {"------------------------", false},
        {"correct horse battery staple", false},
        {"purple-monkey-dishes-washer", false},
        {"apple-mango-lemon-banana-cherry-1", false},
        {"Plan my next holiday in Singapore 26", false},
        {"gyxpa4-Rubnez-cofqij", false},
        {"0123456789abcdef0123456789abcdef", false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        if (app_password_resembles(slice_str(cases[i].text)) != cases[i].resembles)
            fail_msg("%s", cases[i].text);
}

static void test_stored_list(void **state)
{
    (void)state;
    static const uint8_t golden[] = {1, 0xaa, [33] = 5, 1, 2, 0, 0, 3, 4, 0, 0, 2, 'T', 'V'};
    struct app_passwords list;
    struct buf stored = {0};
    buf_append(&stored, golden, sizeof golden); /* version 1, which is only read */
    for (size_t n = 2; n < sizeof golden; n++) {
        assert_false(app_passwords_decode(slice_make(golden, n), &list));
        assert_int_equal(list.n, 0);
    }
    assert_true(app_passwords_decode(buf_slice(&stored), &list));
    const struct app_password *p = app_passwords_find_name(&list, SLICE_LITERAL("tv"));
    assert_ptr_equal(p, app_passwords_find_id(&list, 0xaa));
    assert_true(p->protocols == 5 && p->created == 0x201 && !p->networks[0]);
    assert_false(app_password_expired(p, 0x402));
    assert_true(app_password_expired(p, 0x403));
    for (unsigned i = 0; i < APP_PASSWORDS_MAX; i++)
        buf_append(&stored, golden + 1, sizeof golden - 1);
    assert_false(app_passwords_decode(buf_slice(&stored), &list));
    buf_close(&stored);
}

static void test_stored_networks(void **state)
{
    (void)state;
    static const uint8_t golden[] = {2,   0xaa, [33] = 5, [42] = 1, 'A',      3,   ':',
                                     ':', '1',  0xbb,     [80] = 1, [89] = 1, 'B', 0};
    struct app_passwords list = {.n = 2,
                                 .all = {{.name = "A", .hash = {{0xaa}}, .protocols = 5, .networks = "::1"},
                                         {.name = "B", .hash = {{0xbb}}, .protocols = 1}}};
    struct buf stored = {0};
    app_passwords_encode(&list, &stored);
    assert_true(slice_eq(buf_slice(&stored), slice_make(golden, sizeof golden)));
    assert_false(app_passwords_decode(slice_make(golden, sizeof golden - 1), &list));
    assert_true(app_passwords_decode(buf_slice(&stored), &list));
    assert_true(app_password_allows_client(&list.all[0], SLICE_LITERAL("::1")));
    assert_false(app_password_allows_client(&list.all[0], SLICE_LITERAL("::2")));
    assert_true(app_password_allows_client(&list.all[1], SLICE_LITERAL("::2")));
    buf_close(&stored);
}

static bool use_is_written(struct activity *record, uint32_t id, uint32_t now)
{
    struct activity merged = *record;
    struct activity_pending p = {.use_n = 1, .uses = {{id, now}}};
    if (!unusual_merge(&merged, &p, &(struct unusual_policy){0}, now).due)
        return false;
    struct buf stored = {0};
    activity_encode(&merged, &stored);
    assert_true(activity_decode(buf_slice(&stored), record));
    buf_close(&stored);
    return true;
}

static void test_last_use_is_written_hourly(void **state)
{
    (void)state;
    enum { START = 1800000000 };
    struct activity record = {0};
    assert_true(use_is_written(&record, 1, START));
    assert_false(use_is_written(&record, 1, START + 10));
    assert_true(use_is_written(&record, 2, START + 20));
    assert_false(use_is_written(&record, 1, START + 3599));
    assert_true(use_is_written(&record, 1, START + 3600));
    activity_uses_prune(&record, &(struct app_passwords){1, {{.hash = {{1}}}}});
    assert_int_equal(activity_use_time(&record, 1), START + 3600);
    assert_int_equal(activity_use_time(&record, 2), 0);
}

static void test_session_credential(void **state)
{
    (void)state;
    struct login_proof proof = password_proof(SLICE_LITERAL("secret"), 1, SLICE_LITERAL("hash"));
    assert_int_equal(session_credential_unpack(&proof, 1).kind, CREDENTIAL_LOCAL_PASSWORD);
    proof = session_credential_pack(&(struct credential){.kind = CREDENTIAL_APP_PASSWORD, .version = UINT64_MAX - 1});
    struct credential c = session_credential_unpack(&proof, 1);
    assert_int_equal(c.kind, CREDENTIAL_APP_PASSWORD);
    assert_int_equal(c.version, UINT64_MAX - 1);
}

static void test_names(void **state)
{
    (void)state;
    assert_true(app_password_name_valid(SLICE_LITERAL("Ann's phone")));
    assert_false(app_password_name_valid(SLICE_LITERAL("")));
    assert_false(app_password_name_valid(SLICE_LITERAL(" phone")));
    assert_false(app_password_name_valid(SLICE_LITERAL("phone ")));
    assert_false(app_password_name_valid(SLICE_LITERAL("two\nlines")));
    assert_false(app_password_name_valid(SLICE_LITERAL("phone\xff")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_hash_ignores_case_and_separators),
        cmocka_unit_test(test_every_single_typo_is_recognized),
        cmocka_unit_test(test_resemblance),
        cmocka_unit_test(test_names),
        cmocka_unit_test(test_stored_list),
        cmocka_unit_test(test_stored_networks),
        cmocka_unit_test(test_last_use_is_written_hourly),
        cmocka_unit_test(test_session_credential),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
