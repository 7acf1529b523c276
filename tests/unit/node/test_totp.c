/* TOTP codes against the RFCs' test vectors, and the rules for replay, throttling and recovery codes. */
#include "node/identity/auth/totp_state.h"

#include "base/err.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define SECRET SLICE_LITERAL("12345678901234567890")
#define NOW_MS INT64_C(1111111111000)

static enum totp_outcome attempt(struct totp_state *s, const char *typed, int64_t now_ms)
{
    struct totp_input input;
    assert_true(totp_input_parse(slice_str(typed), &input));
    return totp_attempt(s, SECRET, &input, now_ms);
}

/* With the code of a device whose clock is so many steps ahead. */
static enum totp_outcome attempt_skewed(struct totp_state *s, int steps, int64_t now_ms)
{
    char code[TOTP_DIGITS + 1];
    totp_code(SECRET, (uint64_t)(now_ms / TOTP_STEP_MS + steps), code);
    return attempt(s, code, now_ms);
}

/* RFC 6238 appendix B has eight digits; a shorter code is their end. */
static void rfc6238_vectors(void **state)
{
    static const struct {
        int64_t seconds;
        const char *code;
    } vectors[] = {{59, "94287082"},         {1111111109, "07081804"}, {1111111111, "14050471"},
                   {1234567890, "89005924"}, {2000000000, "69279037"}, {20000000000, "65353130"}};
    char code[TOTP_DIGITS + 1];
    (void)state;
    for (size_t i = 0; i < sizeof vectors / sizeof *vectors; i++) {
        struct totp_state s = {0};
        totp_code(SECRET, (uint64_t)(vectors[i].seconds * 1000 / TOTP_STEP_MS), code);
        assert_string_equal(code, vectors[i].code + 2);
        assert_int_equal(attempt(&s, vectors[i].code + 2, vectors[i].seconds * 1000), TOTP_ACCEPTED);
    }
}

static void base32_and_uri(void **state)
{
    char text[TOTP_SECRET_LENGTH + 1];
    struct buf uri = {0};
    (void)state;
    totp_base32(SLICE_LITERAL("fooba"), text); /* RFC 4648 10 */
    assert_string_equal(text, "MZXW6YTB");
    totp_base32(SECRET, text);
    assert_string_equal(text, "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ");
    totp_uri(SLICE_LITERAL("a&b?\xc3\xa9@example.org"), "MZXW6YTB", &uri);
    buf_append_byte(&uri, 0);
    assert_string_equal((const char *)uri.base,
                        "otpauth://totp/example.org:a%26b%3F%C3%A9%40example.org?issuer=example.org&secret=MZXW6YTB");
    buf_close(&uri);
}

static void typed_forms(void **state)
{
    static const char *const malformed[] = {"",
                                            "12345",
                                            "1234567",
                                            "12345a",
                                            "123456\n",
                                            "AAAA-AAAA-AAAA-AAA",
                                            "AAAA-AAAA-AAAA-AAAAA",
                                            "AAAA-AAAA-AAAA-AAA!"};
    struct totp_input input;
    (void)state;
    for (size_t i = 0; i < sizeof malformed / sizeof *malformed; i++)
        assert_false(totp_input_parse(slice_str(malformed[i]), &input));
    assert_true(totp_input_parse(SLICE_LITERAL(" 050 471"), &input) && !input.is_recovery_code);
    assert_string_equal(input.text, "050471");
    assert_true(totp_input_parse(SLICE_LITERAL("k7qd-2MXA pl4rzb6n"), &input) && input.is_recovery_code);
    assert_string_equal(input.text, "K7QD2MXAPL4RZB6N");
}

static void drift_and_replay(void **state)
{
    struct totp_state s = {0};
    (void)state;
    assert_int_equal(attempt_skewed(&s, -2, NOW_MS), TOTP_WRONG);
    assert_int_equal(attempt_skewed(&s, 2, NOW_MS), TOTP_WRONG);
    assert_int_equal(attempt_skewed(&s, -1, NOW_MS), TOTP_ACCEPTED);
    assert_int_equal(attempt_skewed(&s, 1, NOW_MS), TOTP_ACCEPTED);
    assert_int_equal(attempt_skewed(&s, 1, NOW_MS), TOTP_REPLAYED);
    assert_int_equal(attempt_skewed(&s, 0, NOW_MS), TOTP_REPLAYED);
    assert_int_equal(attempt_skewed(&s, 0, NOW_MS + TOTP_STEP_MS), TOTP_REPLAYED);
    assert_int_equal(attempt_skewed(&s, 1, NOW_MS + TOTP_STEP_MS), TOTP_ACCEPTED);
    assert_int_equal(s.failures, 0);
}

static void wait_doubles_up_to_an_hour(void **state)
{
    static const int64_t waits_s[] = {0, 0, 0, 0, 30, 60, 120, 240, 480, 960, 1920, 3600, 3600};
    struct totp_state s = {0};
    int64_t now = NOW_MS;
    (void)state;
    for (size_t i = 0; i < sizeof waits_s / sizeof *waits_s; i++) {
        assert_int_equal(attempt_skewed(&s, 5, now), TOTP_WRONG);
        assert_int_equal(totp_wait_ms(&s, now), waits_s[i] * 1000);
        now += waits_s[i] * 1000;
        if (waits_s[i] > 0)
            assert_int_equal(attempt_skewed(&s, 0, now - 1), TOTP_THROTTLED);
        assert_int_equal(s.failures, i + 1);
    }
    assert_int_equal(totp_wait_ms(&s, s.failed_ms - TOTP_WAIT_MAX_MS - 1), 0);
    assert_int_equal(attempt_skewed(&s, 0, now), TOTP_ACCEPTED);
    assert_int_equal(s.failures, 0);
}

static void recovery_codes(void **state)
{
    char old[TOTP_RECOVERY_CODES][TOTP_RECOVERY_TEXT_SIZE];
    char codes[TOTP_RECOVERY_CODES][TOTP_RECOVERY_TEXT_SIZE];
    struct totp_state s = {0};
    (void)state;
    totp_recovery_generate(&s, old);
    totp_recovery_generate(&s, codes);
    for (unsigned i = 0; i < TOTP_RECOVERY_CODES; i++)
        assert_int_equal(attempt(&s, old[i], NOW_MS), i < TOTP_FAILURES_FREE ? TOTP_WRONG : TOTP_THROTTLED);
    for (unsigned i = 0; i < TOTP_RECOVERY_CODES; i++) {
        assert_int_equal(attempt(&s, codes[i], NOW_MS), TOTP_ACCEPTED);
        assert_int_equal(attempt(&s, codes[i], NOW_MS), TOTP_WRONG);
    }
    assert_int_equal(s.recovery_n, 0);
}

/* The hash is that of: printf 0123456789abcdefK7QD2MXAPL4RZB6N | sha256sum */
static void stored_form(void **state)
{
    static const char hex[] = "01"
                              "0100000053"
                              "020000005051"
                              "0300000000000000"
                              "0400000000000000"
                              "0500000000000000"
                              "0600000000000000"
                              "07000000"
                              "30313233343536373839616263646566"
                              "01"
                              "175cd885ee2a462b78a1e56b64cb132a534e247639a1b336a07021ccfe5f97f2";
    uint8_t golden[sizeof hex / 2];
    struct totp_state s;
    struct buf again = {0};
    (void)state;
    assert_int_equal(hex_decode(slice_str(hex), golden, sizeof golden), 0);
    for (size_t n = 1; n < sizeof golden; n++)
        assert_int_equal(totp_state_decode(slice_make(golden, n), &s), ERR_CORRUPT);
    assert_int_equal(totp_state_decode(SLICE_LITERAL("\2"), &s), ERR_VERSION);
    assert_int_equal(totp_state_decode(slice_make(golden, sizeof golden), &s), 0);
    assert_true(slice_eq(s.secret, SLICE_LITERAL("S")) && slice_eq(s.pending, SLICE_LITERAL("PQ")));
    assert_true(s.confirmed_ms == 3 && s.used_ms == 4 && s.failed_ms == 5 && s.last_step == 6 && s.failures == 7);
    totp_state_encode(&s, &again);
    assert_true(slice_eq(buf_slice(&again), slice_make(golden, sizeof golden)));
    assert_int_equal(attempt(&s, "K7QD-2MXA-PL4R-ZB6N", NOW_MS), TOTP_ACCEPTED);
    buf_close(&again);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rfc6238_vectors),
        cmocka_unit_test(base32_and_uri),
        cmocka_unit_test(typed_forms),
        cmocka_unit_test(drift_and_replay),
        cmocka_unit_test(wait_doubles_up_to_an_hour),
        cmocka_unit_test(recovery_codes),
        cmocka_unit_test(stored_form),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
