/* The fingerprint of a delivery: nodes must agree on it, however the message was split. */
#include "node/transport/delivery/fingerprint.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { SIZE = 1000 };

static struct slice message(void)
{
    static uint8_t bytes[SIZE];
    for (size_t i = 0; i < SIZE; i++)
        bytes[i] = (uint8_t)(i % 251);
    return slice_make(bytes, SIZE);
}

static struct body_hash digest(const uint8_t *key, size_t split)
{
    struct fingerprint f = {0};
    fingerprint_key_set(&f, key);
    fingerprint_feed(&f, slice_first(message(), split));
    fingerprint_feed(&f, slice_from(message(), split));
    return fingerprint_end(&f);
}

/* The tag is that of AESGCM in Python's cryptography package. */
static void it_is_gmac(void **state)
{
    (void)state;
    struct body_hash want = {0}, have;
    assert_int_equal(hex_decode(SLICE_LITERAL("bf2803815dc2ebd32db5fd480f0b2fbc"), want.b, 16), 0);
    for (size_t split = 0; split <= SIZE; split++) {
        have = digest(message().p, split);
        assert_true(body_hash_eq(&have, &want));
    }
    have = digest(message().p + 1, 0);
    assert_false(body_hash_eq(&have, &want));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_is_gmac),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
