#include "protocol/sasl/sasl.h"

#include "base/base64.h"
#include "base/err.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define PLAIN(s) slice_make(s, sizeof(s) - 1)
static void plain(void **state)
{
    struct sasl_credentials c;

    (void)state;
    assert_int_equal(sasl_plain_parse(PLAIN("\0tim\0tan"), &c), 0);
    assert_true(slice_eq(c.authcid, slice_str("tim")) && slice_eq(c.password, slice_str("tan")) && c.authzid.n == 0);
    assert_int_equal(sasl_plain_parse(PLAIN("tim\0tim\0tan"), &c), 0);
    assert_int_equal(sasl_plain_parse(PLAIN("ann\0tim\0tan"), &c), ERR_DENIED);
    assert_int_equal(sasl_plain_parse(PLAIN("\0tim"), &c), ERR_INVALID);
    assert_int_equal(sasl_plain_parse(PLAIN("tim"), &c), ERR_INVALID);
    assert_int_equal(sasl_plain_parse(PLAIN(""), &c), ERR_INVALID);
    assert_int_equal(sasl_plain_parse(PLAIN("\0\0tan"), &c), ERR_INVALID);
    assert_int_equal(sasl_plain_parse(PLAIN("\0tim\0"), &c), ERR_INVALID);
    assert_int_equal(sasl_plain_parse(PLAIN("\0tim\0tan\0"), &c), ERR_INVALID);
}

static void plain_exchange(void **state)
{
    struct sasl s = {0};

    (void)state;
    assert_int_equal(sasl_start(&s, false, slice_str("plain"), true, slice_str("AHRpbQB0YW4=")), SASL_READY);
    assert_true(slice_eq(s.user, slice_str("tim")) && slice_eq(s.password, slice_str("tan")));
    assert_int_equal(sasl_start(&s, false, slice_str("PLAIN"), false, slice_str("")), SASL_MORE);
    assert_string_equal(sasl_challenge(&s), "");
    assert_int_equal(sasl_respond(&s, slice_str("AHRpbQB0YW4=")), SASL_READY);
    assert_int_equal(sasl_start(&s, false, slice_str("PLAIN"), false, slice_str("")), SASL_MORE);
    assert_int_equal(sasl_respond(&s, slice_str("*")), SASL_CANCELED);
    assert_int_equal(sasl_respond(&s, slice_str("AHRpbQB0YW4=")), SASL_MALFORMED);
    assert_int_equal(sasl_start(&s, false, slice_str("PLAIN"), true, slice_str("=")), SASL_MALFORMED);
    assert_int_equal(sasl_start(&s, false, slice_str("PLAIN"), true, slice_str("YQB0aW0AdGFu")), SASL_REFUSED);
    assert_int_equal(sasl_start(&s, false, slice_str("CRAM-MD5"), false, slice_str("")), SASL_UNKNOWN);
    sasl_close(&s);
}

static void login_exchange(void **state)
{
    struct sasl s = {0};

    (void)state;
    assert_int_equal(sasl_start(&s, false, slice_str("LOGIN"), false, slice_str("")), SASL_MORE);
    assert_string_equal(sasl_challenge(&s), "VXNlcm5hbWU6");
    assert_int_equal(sasl_respond(&s, slice_str("dGlt")), SASL_MORE);
    assert_string_equal(sasl_challenge(&s), "UGFzc3dvcmQ6");
    assert_int_equal(sasl_respond(&s, slice_str("dGFu")), SASL_READY);
    assert_true(slice_eq(s.user, slice_str("tim")) && slice_eq(s.password, slice_str("tan")));
    /* With an initial response the user name comes first at once. */
    assert_int_equal(sasl_start(&s, false, slice_str("LOGIN"), true, slice_str("dGlt")), SASL_MORE);
    assert_int_equal(sasl_respond(&s, slice_str("")), SASL_MALFORMED);
    sasl_close(&s);
}

static void error_challenges(void **state)
{
    static const char *const texts[] = {[SASL_OAUTHBEARER] = "{\"status\":\"invalid_token\"}",
                                        [SASL_XOAUTH2] = "{\"status\":\"401\",\"schemes\":\"bearer\"}"};

    (void)state;
    for (enum sasl_mechanism m = SASL_OAUTHBEARER; m <= SASL_XOAUTH2; m++) {
        struct sasl s = {.mechanism = m};
        struct buf expected = {0};
        base64_encode(slice_str(texts[m]), &expected);
        assert_int_equal(sasl_token_reject(&s), SASL_MORE);
        assert_true(slice_eq(slice_str(sasl_challenge(&s)), buf_slice(&expected)));
        buf_close(&expected);
    }
}

static void long_responses(void **state)
{
    struct sasl s = {0};
    struct buf in = {0}, line = {0};

    (void)state;
    for (size_t n = 1; n < SASL_RESPONSE_MAX + 100; n += 61) {
        buf_clear(&in);
        buf_clear(&line);
        buf_append_str(&in, "");
        buf_append_byte(&in, 0);
        buf_append_str(&in, "u");
        buf_append_byte(&in, 0);
        for (size_t i = 0; i < n; i++)
            buf_append_byte(&in, 'p');
        base64_encode(buf_slice(&in), &line);
        enum sasl_result r = sasl_start(&s, false, slice_str("PLAIN"), true, buf_slice(&line));
        assert_int_equal(r, n <= SASL_PASSWORD_MAX ? SASL_READY : SASL_MALFORMED);
    }
    sasl_close(&s);
    buf_close(&in);
    buf_close(&line);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(plain),          cmocka_unit_test(plain_exchange),
        cmocka_unit_test(login_exchange), cmocka_unit_test(error_challenges),
        cmocka_unit_test(long_responses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
